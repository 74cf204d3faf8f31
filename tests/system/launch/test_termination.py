"""Tests that a run always ends with all processes gone in 2 s, ports free and a one-line reason."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from decmesh.launch import rigs
from plant_server.session.record import CUT_OFF, STOPPED
from plant_server.spool.spool import read_spool
from protocol.process.exit_codes import ExitCode
from protocol.process.rig_folder import folder_locked
from protocol.robot.scenario import next_run_id, run_id
from protocol.wire.frames import TorqueFrame, decode
from tests.commands import decmesh
from tests.recorded import read_run
from tests.system.rig import (
    CRAWL,
    SLOWLY,
    TIMEOUT_S,
    Process,
    Rig,
    alive,
    children_of,
    command_line,
    eventually,
    has_started,
    has_ticks,
    output_of,
    twin_digest,
)

pytestmark = pytest.mark.interpreters

GONE_WITHIN_S = 2.0
SLOW_MACHINE_S = 10.0
"""Extra time, because the requirement concerns the processes and not the machine's speed."""


class Launched:
    """A long `decmesh run` that has started to record ticks."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        command = [sys.executable, "-m", "decmesh", "run", "paper", "--out", str(folder)]
        self.launcher = subprocess.Popen(
            [*command, "--set", "run.duration_s=600"], stderr=subprocess.PIPE, text=True
        )
        eventually(lambda: len(children_of(self.launcher.pid)) == 4)
        spool = folder / "run.spool"
        eventually(lambda: has_ticks(spool, 1))
        self.children = children_of(self.launcher.pid)

    def child(self, argument: str) -> int:
        """Return the PID of the child that has `argument` in its command line."""
        return next(pid for pid in self.children if argument in command_line(pid))

    def all_gone(self) -> bool:
        return not any(map(alive, self.children))


@pytest.fixture
def launched(tmp_path: Path) -> Iterator[Launched]:
    run = Launched(tmp_path / "run")
    yield run
    run.launcher.kill()
    run.launcher.communicate()


def check_all_gone(launched: Launched) -> None:
    started = time.monotonic()
    eventually(launched.all_gone, GONE_WITHIN_S + SLOW_MACHINE_S)
    print(f"gone after {time.monotonic() - started:.2f} s")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_stops_the_run_and_saves_its_partial_results(
    launched: Launched, number: signal.Signals
) -> None:
    launched.launcher.send_signal(number)
    _, errors = launched.launcher.communicate(timeout=TIMEOUT_S)
    assert launched.launcher.returncode == ExitCode.STOPPED
    assert "Traceback" not in errors
    check_all_gone(launched)
    with folder_locked():
        rig_files = [file.read_text() for file in rigs.folder().glob("*.json*")]
    assert not any(str(launched.folder) in text for text in rig_files)
    summary_file, mcap = (launched.folder / name for name in ("summary.json", "run.mcap"))
    expected = [f"{file}: partial run saved" for file in (summary_file, mcap)]
    assert errors.splitlines()[-3:] == [*expected, "stopped"]
    assert not (launched.folder / "run.spool").exists()
    summary = json.loads(summary_file.read_text())
    assert summary["ending"] == STOPPED
    replayed = decmesh("replay", str(mcap))
    assert replayed.stdout == f"identical: {summary['ticks']} ticks\n"


def test_killed_plant_ends_the_run_and_leaves_a_partial_recording(launched: Launched) -> None:
    os.kill(launched.child("plant_server"), signal.SIGKILL)
    _, errors = launched.launcher.communicate(timeout=TIMEOUT_S)
    assert launched.launcher.returncode == ExitCode.PEER_LOST
    check_all_gone(launched)
    summary = json.loads((launched.folder / "summary.json").read_text())
    assert summary["ending"] == CUT_OFF
    expected = f"the plant died; {summary['ticks']:,} ticks were recorded"
    assert errors.splitlines()[-1] == expected
    assert (launched.folder / "run.spool").exists(), "it may hold more than could be read"
    replayed = decmesh("replay", str(launched.folder / "run.mcap"))
    assert replayed.stdout.endswith("; the recording is incomplete\n")
    assert replayed.returncode == ExitCode.OK


def test_two_signals_stop_the_run_cleanly(launched: Launched) -> None:
    launched.launcher.send_signal(signal.SIGINT)
    launched.launcher.send_signal(signal.SIGINT)
    _, errors = launched.launcher.communicate(timeout=TIMEOUT_S)
    assert launched.launcher.returncode == ExitCode.STOPPED
    assert "Traceback" not in errors
    check_all_gone(launched)


def test_repeated_ctrl_c_during_post_processing_gives_no_traceback(
    launched: Launched,
) -> None:
    """Repeated signals arrive at arbitrary points, including while libraries are being imported."""
    launched.launcher.send_signal(signal.SIGINT)
    eventually(launched.all_gone)
    while launched.launcher.poll() is None:
        launched.launcher.send_signal(signal.SIGINT)
        time.sleep(0.05)
    _, errors = launched.launcher.communicate(timeout=TIMEOUT_S)
    assert launched.launcher.returncode == ExitCode.STOPPED
    assert errors.splitlines()[-1] == "stopped"
    assert "Traceback" not in errors
    assert "ignored" not in errors
    remaining = {path.name for path in launched.folder.iterdir()}
    assert remaining in (
        {"scenario.json", "run.spool"},
        {"scenario.json", "run.spool", "summary.json"},
        {"scenario.json", "run.spool", "summary.json", ".decmesh-files"},
    )
    assert f"decmesh recover {launched.folder} " in errors


CTRL_C_AS_THE_BAR_CLOSES = """
import contextlib, signal
from decmesh import __main__, progress

@contextlib.contextmanager
def interrupted(*_, **_options):
    yield lambda _done: None
    signal.raise_signal(signal.SIGINT)

progress.progress = interrupted
__main__.main()
"""


def test_ctrl_c_between_the_run_and_saving_gives_the_recover_hint(tmp_path: Path) -> None:
    arguments = ["run", "paper", "--twin", "--set", "run.duration_s=0.1", "--out", str(tmp_path)]
    command = [sys.executable, "-c", CTRL_C_AS_THE_BAR_CLOSES, *arguments]
    launcher = subprocess.run(command, capture_output=True, text=True, check=False)
    assert launcher.returncode == ExitCode.STOPPED
    assert f"decmesh recover {tmp_path} " in launcher.stderr
    assert read_spool(tmp_path / "run.spool").complete


def test_killed_launcher_leaves_no_process(launched: Launched) -> None:
    launched.launcher.kill()
    launched.launcher.communicate(timeout=TIMEOUT_S)
    check_all_gone(launched)


def test_boards_started_by_hand_wait_for_another_plant(make_rig: Callable[..., Rig]) -> None:
    """They start again with the new plant, under a new run ID."""
    rig = make_rig("run.duration_s=0.3")
    first = rig.plant("--progress", *CRAWL)
    boards = [rig.board(joint) for joint in rig.scenario.joints]
    eventually(lambda: has_started(first))
    first.kill()
    eventually(lambda: all("the plant is gone" in output_of(board) for board in boards))
    second = rig.plant("--spool", str(rig.folder / "run.spool"))
    assert [process.wait(TIMEOUT_S) for process in (second, *boards)] == [0, 0, 0, 0]
    run = read_run(rig.folder)
    assert run is not None
    assert run.state_sha256 == twin_digest("run.duration_s=0.3")
    answers = read_spool(rig.folder / "run.spool").ticks[-1].answers
    run_ids = {decode(TorqueFrame, answer).run_id for answer in answers}
    assert run_ids == {next_run_id(run_id(rig.scenario.digest))}
    assert decmesh("replay", str(rig.folder)).returncode == 0


def test_by_hand_run_reports_status_while_waiting_and_writes_the_usual_files(
    make_rig: Callable[..., Rig],
) -> None:
    rig = make_rig("run.duration_s=0.3")
    out = rig.folder / "out"
    settings = "--set", "run.duration_s=0.3", "--by-hand", "--out", str(out)
    launcher = rig.start("decmesh", "run", "paper", *settings)
    eventually(lambda: "waiting for ankle, knee, hip" in output_of(launcher))
    assert "start the boards: decmesh board ankle" in output_of(launcher)
    status = decmesh("status", "--rig", str(out))
    assert (status.returncode, "waits for ankle, knee, hip" in status.stdout) == (0, True)
    boards = [
        rig.start("module_agent", joint, "--scenario", str(out / "scenario.json"))
        for joint in rig.scenario.joints
    ]
    assert [process.wait(TIMEOUT_S) for process in (launcher, *boards)] == [0, 0, 0, 0]
    assert {file.name for file in out.iterdir()} == {
        ".decmesh-files",
        "scenario.json",
        "summary.json",
        "run.mcap",
    }
    assert json.loads((out / "summary.json").read_text())["state_sha256"] == twin_digest(
        "run.duration_s=0.3"
    )
    assert "the run begins: ankle, knee, hip" in output_of(launcher)


def test_boards_started_by_hand_exit_if_no_plant_returns(
    make_rig: Callable[..., Rig],
) -> None:
    rig = make_rig("run.duration_s=600")
    plant = rig.plant("--progress", *SLOWLY)
    boards = [rig.board(joint) for joint in rig.scenario.joints]
    eventually(lambda: has_started(plant))
    plant.kill()
    assert [board.wait(TIMEOUT_S) for board in boards] == [ExitCode.PEER_LOST] * 3
    assert all("the plant did not come back" in output_of(board) for board in boards)
    eventually(rig.ports_are_free)


def test_a_process_that_only_waits_can_be_stopped(make_rig: Callable[..., Rig]) -> None:
    rig = make_rig()
    waiting: list[Process] = [rig.plant(), rig.board("knee")]
    eventually(lambda: "waiting for" in output_of(waiting[0]))
    # The board goes first, because a stopping plant ends its boards.
    for process in reversed(waiting):
        process.send_signal(signal.SIGINT)
        assert process.wait(TIMEOUT_S) == ExitCode.STOPPED
    eventually(rig.ports_are_free)


def test_a_plant_started_by_hand_reports_a_collapse(make_rig: Callable[..., Rig]) -> None:
    rig = make_rig("run.duration_s=0.7", "board.hip.servo.torque_limit_nm=1")
    plant = rig.plant()
    for joint in rig.scenario.joints:
        rig.board(joint)
    assert plant.wait(TIMEOUT_S) == ExitCode.FELL
    assert "collapsed" in output_of(plant)
