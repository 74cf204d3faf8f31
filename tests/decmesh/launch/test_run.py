"""Tests that a run gets its own folder and leaves its recording there."""

import resource
import time
from pathlib import Path

import pytest

from decmesh.launch.folders import new_folder, release_claims
from decmesh.launch.processes import SPOOL, RunFailedError
from decmesh.launch.twin_process import run_to_spool
from decmesh.scenario.load import load
from plant_server.process.console import Console
from plant_server.session.record import COMPLETE, STOPPED
from plant_server.spool.spool import Spool, read_spool
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import stop_on_signals
from tests.module_agent.custom_parts import servo


def test_runs_started_in_the_same_second_get_distinct_folders(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(time, "strftime", lambda _format: "20260101-120000")
    names = [new_folder(None, "paper").name for _ in range(3)]
    first = "paper-20260101-120000"
    assert names == [first, f"{first}-2", f"{first}-3"]


def test_named_folder_may_exist_but_must_be_empty(tmp_path: Path) -> None:
    assert new_folder(tmp_path, "paper") == tmp_path
    (tmp_path / "mine").touch()
    with pytest.raises(RunFailedError, match="not empty"):
        new_folder(tmp_path, "paper")


def test_folder_can_be_claimed_only_once(tmp_path: Path) -> None:
    """The claim holds while the folder is still empty, and releasing it leaves no file."""
    folder = new_folder(tmp_path / "both", "paper")
    with pytest.raises(RunFailedError, match="not empty") as rejected:
        new_folder(tmp_path / "both", "paper")
    assert rejected.value.code == ExitCode.NO_OUTPUT
    release_claims()
    assert not list(folder.iterdir())
    assert new_folder(folder, "paper") == folder


def in_twin(folder: Path, lines: list[str]) -> Spool:
    scenario = load("paper", ["run.duration_s=0.05"])
    code = run_to_spool(scenario, folder / SPOOL, Console(None), lines.append)
    assert code == ExitCode.OK
    return read_spool(folder / SPOOL)


def test_twin_records_ticks_but_no_wall_times(tmp_path: Path) -> None:
    spool = in_twin(tmp_path, [])
    assert [record.tick for record in spool.ticks] == list(range(-10, 50))
    assert set(spool.walls) == {None}
    assert spool.timings == []
    assert spool.facts["mode"] == "twin"
    assert spool.outcome is not None
    assert (spool.outcome.ending, spool.complete) == (COMPLETE, True)


HANGING_CONTROLLER = "import os, signal, time"
HANGING_CONTROLLER += "; seen.tick == 20 and (os.kill(os.getpid(), signal.SIGINT), time.sleep(10))"
HANGING_CONTROLLER += "; return 0.0"
"""Controller code that sends SIGINT to its own process and then hangs."""


@pytest.mark.slow
def test_ctrl_c_stops_a_twin_whose_controller_hangs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The interrupted tick is not recorded."""
    monkeypatch.chdir(tmp_path)
    servo(tmp_path, HANGING_CONTROLLER)
    scenario = load("paper", ["board.1.controller=my_servo:Mine"])
    stop_on_signals()
    code = run_to_spool(scenario, tmp_path / SPOOL, Console(None), lambda _line: None)
    spool = read_spool(tmp_path / SPOOL)
    assert code == ExitCode.STOPPED
    assert spool.ticks[-1].tick == 19
    assert spool.outcome is not None
    assert spool.outcome.ending == STOPPED


def test_full_disk_is_reported_and_the_twin_continues(tmp_path: Path) -> None:
    lines: list[str] = []
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1000, before[1]))
    try:
        with pytest.raises(ValueError, match="complete first chunk"):
            in_twin(tmp_path, lines)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)
    (line,) = lines
    assert line.startswith("recording ")
    assert "File too large" in line
