"""Stored runs of custom code are reused only after one of them has given its result again."""

import json
from pathlib import Path

import pytest

from decmesh.sweep.journal import JOURNAL, Journal
from decmesh.sweep.runner import INPUTS, Experiment, Sweep
from tests.commands import decmesh

LAW = """
import os
from pathlib import Path

class Law:
    def __init__(self, config):
        self.kp = float(os.environ["GAIN"])
        with open(Path(__file__).with_name("starts.log"), "a") as log:
            print("start", file=log)
        {extra}

    def torque_nm(self, seen):
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + self.kp * seen.error_rad + 16 * seen.rate_rad_s)
"""
STATE = """
        for state in (Path("state"), Path(__file__).with_name("state")):
            state.write_text(str(int(state.read_text()) + 1))
            state.read_text()
"""
ROBOT = """
extends = "paper"
run = { duration_s = 0.5, tick_ms = 5 }
controller = { knee = "law:Law" }
"""


class Bench:
    """Cases `LAW NUMBER`, whose result is the number times a gain that no observer sees."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.gains = folder, {"a": 1, "b": 1}
        self.ran, self.notes = [], []
        self.experiment = Experiment(
            task=self.task,
            key=str,
            encode=lambda result: {"value": result},
            decode=lambda _case, entry: entry["value"],
            sources=lambda case: {case[0]: str(folder / f"code/{case[0]}.py")},
            is_at_rest=lambda entry: entry["value"] == 0,
        )
        (folder / JOURNAL).touch()

    def task(self, case: str) -> int:
        self.ran.append(case)
        return self.gains[case[0]] * int(case[1:])

    def run_tasks(self, tasks, on_result, *_):
        """Take all tasks at once, as a pool with many workers does."""
        for task in list(tasks):
            on_result(self.experiment.work(task))
        return [], True

    def run(self, cases: str, *, is_stopped: bool = False) -> list[int]:
        self.ran.clear()
        with Journal(self.folder) as journal:
            sweep = Sweep(self.experiment, journal, self, on_note=self.notes.append)
            if is_stopped:
                sweep.stop()
            results = sweep.run(cases.split(), lambda *_: None)
        assert sweep.complete != is_stopped
        return results


@pytest.fixture
def bench(tmp_path: Path) -> Bench:
    return Bench(tmp_path)


def test_one_run_is_repeated_without_a_trace(bench):
    bench.run("a1 a2 a3")
    journal = (bench.folder / JOURNAL).read_text()
    assert bench.run("a1 a2 a3") == [1, 2, 3]
    assert (bench.ran, bench.notes, (bench.folder / JOURNAL).read_text()) == (["a1"], [], journal)


def test_only_the_runs_of_the_changed_code_are_repeated(bench):
    bench.run("a1 a2 b1 b2")
    bench.gains["b"] = 10
    assert bench.run("a1 a2 b1 b2") == [1, 2, 10, 20]
    assert bench.ran == ["a1", "b1", "b1", "b2"]
    assert ["b.py" in note for note in bench.notes] == [True]


@pytest.mark.parametrize("between", ["a1", "a3"])
def test_a_newer_run_verifies_no_older_one(bench, between):
    bench.run("a1 a2")
    bench.gains["a"] = 10
    bench.run(between)
    assert bench.run(f"{between} a2")[1] == 20


def test_a_run_at_rest_verifies_none_that_moves(bench):
    bench.run("a0 a1")
    bench.gains["a"] = 10
    assert bench.run("a0 a1") == [0, 10]


def test_a_stopped_sweep_returns_no_unverified_run(bench):
    bench.run("a1")
    assert (bench.run("a1", is_stopped=True), bench.ran) == ([], [])


def journal_after(command: str, folder: Path, gain: int, monkeypatch) -> list[dict]:
    """Run a command. The environment stands for a file that native code reads."""
    monkeypatch.setenv("GAIN", str(gain))
    done = decmesh(*command.split(), "--out", "out", cwd=folder)
    assert (folder / "out" / JOURNAL).stat().st_size, done.stderr
    return list(map(json.loads, (folder / "out" / JOURNAL).read_text().splitlines()))


@pytest.mark.slow
def test_the_probe_of_a_study_keeps_the_log(tmp_path, monkeypatch):
    (tmp_path / "law.py").write_text(LAW.format(extra=""))
    (tmp_path / "robot.toml").write_text(ROBOT)
    command = "study robot.toml --vary run.seed=1,2,3 --workers 2 --no-follow-up"
    first = journal_after(command, tmp_path, 220, monkeypatch)
    log = (tmp_path / "starts.log").read_text()
    assert journal_after(command, tmp_path, 220, monkeypatch) == first
    assert (tmp_path / "starts.log").read_text() == log
    assert len(journal_after(command, tmp_path, 230, monkeypatch)) == 2 * len(first) == 6


@pytest.mark.slow
def test_trials_of_a_law_with_a_state_file_resume(tmp_path, monkeypatch):
    command = "stress robot.toml --workers 1 --runs 8 --only table --rows motor-off"
    (tmp_path / "law.py").write_text(LAW.format(extra=STATE.strip()))
    (tmp_path / "state").write_text("0")
    (tmp_path / "robot.toml").write_text(ROBOT)

    def trials(gain: int) -> list[dict]:
        entries = journal_after(command, tmp_path, gain, monkeypatch)
        return [entry for entry in entries if "load" in entry.get("numbers", ())]

    first = trials(220)
    inputs = {name for entry in first for name in entry[INPUTS] if not name.startswith("library:")}
    assert len(first) > 2
    assert inputs == {"law.py", "state"}
    assert trials(220) == first
    assert len(trials(230)) >= 2 * len(first) - 1
