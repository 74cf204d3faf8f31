"""Tests that multi-process consensus measurements match in-process ones and leave no process."""

import csv
import json
import os
import re
import signal
import socket
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import psutil
import pytest

from decmesh.launch.processes import RunFailedError
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.graph_files.arc_file import GraphFileOptions
from decmesh.studies.consensus.network import EpochBatch
from decmesh.studies.consensus.network import run_batch as play_in_twin
from decmesh.studies.consensus.processes import boards_max, run_processes
from decmesh.studies.consensus.run import grid
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.emulation import needs_linux
from tests.decmesh.studies.consensus.test_request import PROGRAM
from tests.interruptions import interrupting
from tests.system.rig import TIMEOUT_S, alive, children_of, command_line, eventually

EPOCHS = 60
ELECTOR = "module_agent.process.elector_runtime"


def case(graph: str, boards: int, loss: float, *, rounds: int | None = None) -> ConsensusCase:
    (single,) = grid(
        graphs=[graph],
        boards=[boards],
        losses=[loss],
        rounds=rounds,
        epochs=EPOCHS,
        seed=11,
        files=GraphFileOptions(edges="directed"),
    )
    return single


@pytest.mark.parametrize(
    ("graph", "boards", "loss", "rounds"),
    [
        pytest.param("line", 3, 0.3, 2, marks=pytest.mark.core),
        ("random", 5, 0.0, 1),
        ("switching", 4, 0.1, None),
    ],
)
def test_processes_count_the_same_rounds_as_the_twin(
    graph: str, boards: int, loss: float, rounds: int | None, tmp_path: Path
) -> None:
    """They agree in every epoch, also with lost frames, late agreement and several winners."""
    if graph == "switching":
        graph = str(tmp_path / "switching")
        Path(graph).write_text("a b\nb c 1,3\nc d 2\nd a\nc a 1\n", encoding="utf-8")
    selected = case(graph, boards, loss, rounds=rounds)
    with closing(run_processes(selected)) as epochs:
        measured = list(epochs)
    twin = play_in_twin(EpochBatch(selected, 0, EPOCHS))
    assert [epoch._replace(wall_ms=None) for epoch in measured] == twin.epochs
    times_ms = [epoch.wall_ms for epoch in measured]
    assert times_ms[0] is None, "boards were still arriving"
    assert all(time_ms is not None and time_ms >= 0.0 for time_ms in times_ms[1:])


PRINTED = "[not a report]\n"
OBSERVER = """
from decmesh import Candidate, Vote

class Observer:
    'Its votes depend on everything that a rule is given.'

    def __init__(self, config, weights, fails=False):
        print("[not a report]")
        self.board, self.fails = config.index, fails
        self.x = hash((config.neighbours, config.seed, config.election.rounds, weights)) % 97

    def vote(self, now):
        if self.fails and now.epoch == 2 and now.number >= 3 - self.board:
            raise RuntimeError(f"board {self.board} gives up")
        seen = tuple((m.sender, m.best, m.payload) for m in now.messages)
        self.x = hash((self.x, now.tick, now.urgency, now.complete, now.enabled, seen)) % 97
        payload, best = (self.x / 7,) * (self.x % 5), Candidate(now.urgency, self.board)
        return Vote(best, self.x < 40, self.x % 4 > 0, payload, estimate=self.x, tolerance=60)
"""


def measured_both_ways(protocols: str, folder: Path) -> list[subprocess.CompletedProcess[str]]:
    (folder / "mine.py").write_text(OBSERVER, encoding="utf-8")
    (folder / "rule.sh").write_text(PROGRAM, encoding="utf-8")
    (folder / "graph").write_text("a b\nb c 1,3\nc a\nc b 2\n", encoding="utf-8")
    options = "--graph", "graph", "--loss", "0.2", "--rounds", "6", "--epochs", "20", "--json"
    return [
        decmesh("measure", "consensus", *options, "--protocol", protocols, "--out", out, way)
        for out, way in (("simulated", "--workers=1"), ("processes", "--processes"))
    ]


def test_every_kind_of_rule_has_the_same_simulated_figures_in_processes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    rules = "mine:Observer/weights=[1,2.5],program:Program/command=sh rule.sh"
    results = measured_both_ways(f"max-consensus,quorum,{rules}", tmp_path)
    assert [result.returncode for result in results] == [ExitCode.OK] * 2
    assert results[1].stderr.count(PRINTED) == 3
    simulated, timed = (json.loads(each.stdout.replace(PRINTED, ""))["cases"] for each in results)
    assert len(timed) == 4
    for expected, found in zip(simulated, timed, strict=True):
        differing = {key for key in expected if expected[key] != found[key]}
        assert {key for key in differing if "wall_ms" not in key} == {"timed_epochs", "cores"}
        assert found["agreed_epochs"] - found["timed_epochs"] in (0, 1)
        assert found["wall_ms"]["p50"] >= 0.0


def test_a_rule_that_raises_in_a_process_fails_as_it_does_in_process(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    results = measured_both_ways("mine:Observer/weights=1/fails=true", tmp_path)
    assert [result.returncode for result in results] == [ExitCode.FAULTED] * 2
    expected, found = (result.stderr.splitlines()[-1] for result in results)
    assert found == expected
    assert "epoch 2, round 1: RuntimeError: board 2 gives up; mine.py:14" in found


def test_dead_board_is_named_and_ends_the_measurement_and_all_processes() -> None:
    selected = case("line", 3, 0.0)._replace(epochs=10**6)
    with closing(run_processes(selected)) as epochs:
        next(epochs)
        children = [pid for pid in children_of(os.getpid()) if ELECTOR in command_line(pid)]
        assert len(children) == 3
        victim = next(pid for pid in children if _option(pid, "--board") == "1")
        os.kill(victim, signal.SIGKILL)
        with pytest.raises(RunFailedError, match=r"board1 .*code -9") as caught:
            list(epochs)
    assert caught.value.code == ExitCode.PEER_LOST
    eventually(lambda: not any(map(alive, children)))


def _option(pid: int, name: str) -> str:
    argv = command_line(pid)
    return argv[argv.index(name) + 1]


def test_ctrl_c_keeps_finished_epochs_and_leaves_no_process(tmp_path: Path) -> None:
    options = ("--boards", "3", "--graph", "line,ring", "--loss", "0", "--epochs", "100000")
    command = [sys.executable, "-m", "decmesh", "measure", "consensus", "--processes", "--json"]
    launcher = subprocess.Popen(
        [*command, *options, "--out", str(tmp_path)],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    eventually(lambda: len(children_of(launcher.pid)) == 3)
    boards = children_of(launcher.pid)
    eventually(lambda: any(_cpu_s(pid) > 0.5 for pid in boards))
    os.killpg(launcher.pid, signal.SIGINT)
    out, err = launcher.communicate(timeout=TIMEOUT_S)
    assert launcher.returncode == ExitCode.STOPPED
    assert not any(map(alive, boards))
    assert re.fullmatch(r"\d+ of 200000 elections completed\nstopped\n", err)
    if out:  # There is no output if it was stopped before the first epoch.
        summary = json.loads(out)
        assert summary["complete"] is False
        assert 0 < sum(case["epochs"] for case in summary["cases"]) < 200_000
        assert (tmp_path / "consensus.csv").exists()


def _cpu_s(pid: int) -> float:
    """Return the CPU time that a process has used."""
    used = psutil.Process(pid).cpu_times()
    return used.user + used.system


def test_case_too_large_for_the_machine_is_skipped_and_reported(tmp_path: Path) -> None:
    small = ("--graph", "line", "--loss", "0", "--epochs", "5", "--out", str(tmp_path), "--json")
    too_many = boards_max() + 1
    result = decmesh("measure", "consensus", "--processes", "--boards", f"2,{too_many}", *small)
    assert result.returncode == ExitCode.OK
    assert re.match(rf"{too_many} boards are too many .* limit is \d+ .*skipping", result.stderr)
    assert [case["boards"] for case in json.loads(result.stdout)["cases"]] == [2]


def test_port_in_use_is_reported_in_one_line() -> None:
    identity = ("--board", "0", "--neighbours", "1", "--boards", "2", "--rounds", "1")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        address = ("--base-port", str(port - 1))
        board = subprocess.run(
            [sys.executable, "-m", "module_agent.process.elector_runtime", *identity, *address],
            capture_output=True,
            text=True,
            check=False,
            timeout=TIMEOUT_S,
        )
    assert board.returncode == ExitCode.NO_NETWORK
    assert re.match(rf"board0: 127\.0\.0\.1:{port} is in use, ", board.stderr)
    assert len(board.stderr.splitlines()) == 1


MEASURE = "measure consensus --processes --graph line --loss 0 --epochs 20 --out out"
DYING_RULE = """
import os
from decmesh import Candidate, Vote

class Rule:
    def __init__(self, config):
        self.board = config.index

    def vote(self, now):
        if (self.board, now.epoch) == (2, 10):
            os.kill(os.getpid(), 9)
        return Vote(Candidate(1.0, 0), enabled=self.board == 0)
"""


def saved_cases(folder):
    lines = (line for file in folder.glob("out/*.csv") for line in file.read_text().splitlines())
    return [(row["boards"], row["epochs"]) for row in csv.DictReader(lines)]


@pytest.mark.parametrize(("boards", "saved"), [("2,3", [("2", "20")]), ("3", [])])
def test_a_dead_board_loses_only_its_own_case(boards, saved, tmp_path):
    (tmp_path / "rule.py").write_text(DYING_RULE)
    done = decmesh(*MEASURE.split(), "--boards", boards, "--protocol", "rule:Rule", cwd=tmp_path)
    assert (done.returncode, saved_cases(tmp_path), bool(done.stdout)) == (5, saved, bool(saved))
    assert "board2" in done.stderr


@needs_linux("the fork server")
def test_a_stop_after_the_last_election_keeps_the_results(tmp_path):
    stop = interrupting("decmesh.cli.measure_consensus._print_results", 1)
    done = decmesh(*MEASURE.split(), "--boards", "2", cwd=tmp_path, env=stop)
    assert (done.returncode, saved_cases(tmp_path)) == (ExitCode.STOPPED, [("2", "20")])
