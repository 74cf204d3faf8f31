"""Tests of realtime runs with real processes.

They assert nothing about performance, because a loaded machine may miss every deadline; the
statistics must still be consistent. The segments are so heavy that they barely move under any
torque, so no run ends early in a fall. Tests that are not about eviction use a long lease, because
a stall of the host would otherwise evict a board.
"""

import json
import multiprocessing
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from itertools import pairwise
from pathlib import Path
from statistics import median
from subprocess import PIPE

import pytest

from plant_server.session.pace import SLIP_S
from plant_server.spool.spool import PLANT, read_spool
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import Departure
from protocol.wire.datagrams import LEASE_MS
from protocol.wire.trace import TickTrace
from protocol.wire.wiring import LEASE_REALTIME_MS
from tests.commands import decmesh
from tests.decmesh.emulation import needs_mujoco
from tests.recorded import loop_iterations, read_run, read_spool_of, replay
from tests.system.lan import IMMOVABLE, OFF_REFERENCE
from tests.system.rig import (
    TIMEOUT_S,
    Launched,
    Rig,
    alive,
    children_of,
    command_line,
    eventually,
    has_started,
    output_of,
    status_of,
    twin_digest,
)
from tests.system.verdicts import assert_passed_unless_host_limited

SLOW = ["run.mode=realtime", "realtime.rate_hz=100", *IMMOVABLE]


def options(*settings: str) -> list[str]:
    return [word for setting in settings for word in ("--set", setting)]


def burn() -> None:
    while True:
        pass


@contextmanager
def hogs(count: int) -> Iterator[None]:
    """Run `count` processes that each keep a core busy."""
    processes = [multiprocessing.get_context("spawn").Process(target=burn) for _ in range(count)]
    for hog in processes:
        hog.start()
    try:
        yield
    finally:
        for hog in processes:
            hog.kill()
            hog.join()


def check_statistics(folder: Path, joints: tuple[str, ...] = ("ankle", "knee", "hip")) -> None:
    """Check that every deadline and epoch is accounted for, and that the run replays."""
    realtime = json.loads((folder / "summary.json").read_text())["realtime"]
    assert tuple(realtime["boards"]) == joints
    for board in realtime["boards"].values():
        assert board["in_time"] + board["late"] + board["skipped"] == board["periods"] > 0
        missed = (board["late"] + board["skipped"]) / board["periods"]
        assert board["missed_share"] == pytest.approx(missed)
        assert board["epochs_decided"] + board["epochs_missed"] == 20
        for key in ("period_ms", "wake_late_ms", "busy_ms", "observation_age_ms"):
            spread = board[key]
            assert 0.0 <= spread["p50"] <= spread["p99"] <= spread["max"]
    assert realtime["behind_ms_max"] >= 0.0
    assert (folder / "run.mcap").exists()
    assert not (folder / "run.spool").exists(), "it is deleted once run.mcap is complete"
    replay_result = replay(read_spool_of(folder))
    assert (replay_result.differences, replay_result.unreplayed) == ((), 0)
    assert replay_result.torques > 0


@pytest.mark.parametrize(
    ("missed", "busy"), [pytest.param("skip", 0, marks=pytest.mark.core), ("catch-up", 2)]
)
@pytest.mark.usefixtures("_long_lease")
def test_statistics_are_consistent_and_the_run_replays(
    tmp_path: Path, missed: str, busy: int
) -> None:
    settings = [*SLOW, "run.duration_s=2", OFF_REFERENCE, f"realtime.missed={missed}"]
    with hogs(busy):
        result = decmesh("run", "paper", *options(*settings), "--out", str(tmp_path / "run"))
    assert_passed_unless_host_limited(result, tmp_path / "run")
    assert "Traceback" not in result.stderr
    assert "median/p99/max" in result.stdout
    run = read_run(tmp_path / "run")
    assert run is not None
    assert (run.ticks, run.ending) == (2000, "complete")
    assert run.wall_s > 2.0 - SLIP_S - 0.01, "no faster than the wall clock"
    check_statistics(tmp_path / "run")
    replayed = decmesh("replay", str(tmp_path / "run"))
    assert replayed.stdout.startswith("identical: 2000 ticks, "), replayed.stdout


@pytest.mark.usefixtures("_long_lease")
def test_realtime_option_works_with_different_board_rates(tmp_path: Path) -> None:
    rates = ["board.0.rate_hz=50", "board.1.rate_hz=100", "board.2.rate_hz=200"]
    settings = [
        *IMMOVABLE,
        *rates,
        OFF_REFERENCE,
        "run.duration_s=2",
        "election.rounds=2",
        "election.period_s=0.2",
    ]
    folder = tmp_path / "run"
    result = decmesh(
        "run", "paper", "--realtime", *options(*settings), "--json", "--out", str(folder)
    )
    assert_passed_unless_host_limited(result, folder)
    boards = json.loads(result.stdout)["realtime"]["boards"]
    assert [board["rate_hz"] for board in boards.values()] == [50.0, 100.0, 200.0]
    replay_result = replay(read_spool_of(folder))
    assert (replay_result.differences, replay_result.unreplayed) == ((), 0)


@needs_mujoco
@pytest.mark.usefixtures("_long_lease")
def test_two_legs_run_with_a_cut_and_replay(tmp_path: Path) -> None:
    """The boards in C are compared with the Python firmware, at unequal rates."""
    cut = "event=[{at_s=0.2, do='cut', link='left_ankle-left_knee', duration_s=0.5}]"
    rates = "realtime.rate_hz=50", "board.left_hip.rate_hz=100", "election.period_s=0.2"
    settings = [*IMMOVABLE, *rates, cut, "body.others=rigid", "run.duration_s=1"]
    folder = tmp_path / "run"
    result = decmesh("run", "biped", "--realtime", *options(*settings), "--out", str(folder))
    assert "Traceback" not in result.stderr
    boards = json.loads((folder / "summary.json").read_text())["realtime"]["boards"]
    assert [board["rate_hz"] for board in boards.values()] == [50.0, 50.0, 100.0, *[50.0] * 3]
    replay_result = replay(read_spool_of(folder))
    assert replay_result.differences == ()
    assert replay_result.torques > 0


@pytest.mark.usefixtures("_long_lease")
def test_slow_host_reports_its_slip_and_finishes(tmp_path: Path) -> None:
    """The plant is suspended again and again, so it falls behind on a host of any speed."""
    settings = options(*SLOW, "run.duration_s=1")
    command = [
        sys.executable,
        "-m",
        "decmesh",
        "run",
        "paper",
        *settings,
        "--out",
        tmp_path / "run",
    ]
    with subprocess.Popen(command, stdout=PIPE, stderr=PIPE, text=True) as launcher:
        eventually((tmp_path / "run" / "run.spool").exists)
        (plant,) = (pid for pid in children_of(launcher.pid) if "plant_server" in command_line(pid))
        with suppress(ProcessLookupError):
            while alive(plant):
                os.kill(plant, signal.SIGSTOP)
                time.sleep(SLIP_S + 0.2)
                os.kill(plant, signal.SIGCONT)
                time.sleep(0.2)
        output, errors = launcher.communicate(timeout=TIMEOUT_S)
    result = subprocess.CompletedProcess(command, launcher.returncode, output, errors)
    assert_passed_unless_host_limited(result, tmp_path / "run")
    assert "plant: the run fell " in errors
    assert "did not hold" in " ".join(output.split())
    summary = json.loads((tmp_path / "run" / "summary.json").read_text())
    assert (summary["ending"], summary["ticks"]) == ("complete", 1000)
    assert summary["realtime"]["slipped_s"] > 0.1


@pytest.mark.usefixtures("_long_lease")
def test_processes_can_be_started_in_any_order(
    make_rig: Callable[..., Rig], tmp_path: Path
) -> None:
    """Every process takes the mode from the scenario."""
    rig = make_rig(*SLOW, "run.duration_s=0.5")
    hip = rig.board("hip")
    plant = rig.plant("--spool", str(tmp_path / "run.spool"))
    eventually(lambda: "waiting for ankle, knee" in output_of(plant))
    others = [rig.board("ankle"), rig.board("knee")]
    assert [process.wait(TIMEOUT_S) for process in (plant, *others, hip)] == [0, 0, 0, 0]
    spool = read_spool(tmp_path / "run.spool")
    assert {board for board, _ in spool.realtime} == {0, 1, 2, PLANT}
    assert replay(spool).differences == ()


@pytest.mark.usefixtures("_long_lease")
@pytest.mark.parametrize(
    ("transport", "usual_lease_ms"), [("stream", LEASE_REALTIME_MS), ("datagram", LEASE_MS)]
)
def test_a_stall_evicts_no_board_with_the_long_lease(
    make_rig: Callable[..., Rig], tmp_path: Path, transport: str, usual_lease_ms: int
) -> None:
    rig = make_rig(*SLOW, "run.duration_s=600", f"rig.transport={transport}")
    file = tmp_path / "run.spool"
    plant = rig.plant("--progress", "--spool", str(file))
    _ankle, knee, _hip = (rig.board(joint) for joint in rig.scenario.joints)
    eventually(lambda: has_started(plant))
    knee.send_signal(signal.SIGSTOP)
    time.sleep(1.5e-3 * usual_lease_ms)
    knee.send_signal(signal.SIGCONT)
    resumed = status_of(rig.address)["tick"]
    eventually(lambda: status_of(rig.address)["tick"] > resumed + 100)
    plant.send_signal(signal.SIGINT)
    plant.wait(TIMEOUT_S)
    spool = read_spool(file)
    assert len(spool.ticks) > resumed
    events = [event for record in spool.ticks for event in record.events]
    assert not [event for event in events if isinstance(event, Departure)]
    assert replay(spool).differences == ()


def due_times_us(iterations: list[TickTrace]) -> dict[int, int]:
    """Return the time at which each slot was due, on the board's own clock."""
    return {iteration.slot: iteration.woke_us - iteration.late_us for iteration in iterations}


@pytest.mark.usefixtures("_long_lease")
def test_clock_skew_changes_the_loop_period(tmp_path: Path) -> None:
    """Both loops keep the nominal period on their own clocks, which run 2 % apart."""
    folder = tmp_path / "run"
    skews = ["board.0.clock.skew_ppm=10000", "board.2.clock.skew_ppm=-10000"]
    settings = [*SLOW, "run.duration_s=3", OFF_REFERENCE, *skews]
    result = decmesh("run", "paper", *options(*settings), "--out", str(folder))
    assert_passed_unless_host_limited(result, folder)
    spool = read_spool_of(folder)
    ankle, _knee, hip = (due_times_us(iterations) for (iterations,) in loop_iterations(spool))
    for board in (ankle, hip):
        periods_us = [later - earlier for earlier, later in pairwise(board.values())]
        assert median(min(period % 10_000, -period % 10_000) for period in periods_us) <= 2
    ratios = [ankle[slot] / hip[slot] for slot in ankle.keys() & hip.keys()]
    assert median(ratios) == pytest.approx(1.01 / 0.99, abs=0.002)
    assert replay(spool).differences == ()


@pytest.fixture
def launched(tmp_path: Path) -> Iterator[Launched]:
    run = Launched(tmp_path / "run", *options(*SLOW))
    yield run
    run.kill()


def driving(run: Launched, joint: str, incarnation: int) -> bool:
    board = run.board(joint)
    return board.incarnation >= incarnation and board.state not in ("absent", "syncing")


def test_commands_deaths_and_a_frozen_board(launched: Launched) -> None:
    """All of this happens during the run, which then replays bit for bit."""
    run = launched
    eventually(lambda: all(board.periods for board in run.status().realtime))
    assert "torque age" in run.command("status").stdout
    assert run.command("cut", "ankle-knee").returncode == ExitCode.OK
    eventually(lambda: run.board("ankle").state in ("reckoning", "safe"))
    assert run.command("heal").returncode == ExitCode.OK
    assert run.command("push", "5N", "--for", "20ms").returncode == ExitCode.OK
    os.kill(run.pid("knee"), signal.SIGKILL)
    eventually(lambda: run.board("knee").state == "absent")
    assert run.command("plug", "knee").returncode == ExitCode.OK
    eventually(lambda: driving(run, "knee", 2))
    # On a busy machine, a board may have exceeded its lease and be enrolling again.
    eventually(lambda: run.command("unplug", "hip").returncode == ExitCode.OK)
    eventually(lambda: run.board("hip").state == "absent")
    frozen = run.pid("ankle")
    os.kill(frozen, signal.SIGSTOP)
    eventually(lambda: run.board("ankle").state == "absent")
    tick = run.status().tick
    eventually(lambda: run.status().tick > tick + 100)
    os.kill(frozen, signal.SIGCONT)
    eventually(lambda: driving(run, "ankle", 2))
    run.launcher.send_signal(signal.SIGINT)
    _, errors = run.launcher.communicate(timeout=TIMEOUT_S)
    assert run.launcher.returncode == ExitCode.STOPPED
    assert "Traceback" not in errors
    assert "run.mcap: partial run" in errors
    spool = read_spool_of(run.folder)
    gone = [
        event.board
        for record in spool.ticks
        for event in record.events
        if isinstance(event, Departure)
    ]
    assert {0, 1, 2} <= set(gone)
    assert replay(spool).differences == ()


@pytest.mark.parametrize("pace", ["1", "0.5"])
def test_a_pace_changes_nothing_but_the_wall_time(tmp_path: Path, pace: str) -> None:
    settings = ("run.duration_s=0.4",)
    folder = tmp_path / "run"
    result = decmesh("run", "paper", *options(*settings), "--pace", pace, "--out", str(folder))
    assert result.returncode == ExitCode.OK, result.stderr
    run = read_run(folder)
    assert run is not None
    assert run.wall_s > 0.4 / float(pace) - SLIP_S - 0.01, "it may have been late for tick 0"
    assert run.state_sha256 == twin_digest(*settings)


def test_a_scenario_may_have_a_pace(make_rig: Callable[..., Rig]) -> None:
    rig = make_rig("run.duration_s=0.2", "run.pace=0.5")
    plant = rig.plant("--progress", "--spool", str(rig.folder / "run.spool"))
    boards = [rig.board(joint) for joint in rig.scenario.joints]
    assert [process.wait(TIMEOUT_S) for process in (plant, *boards)] == [0, 0, 0, 0]
    run = read_run(rig.folder)
    assert run is not None
    assert run.wall_s > 0.4 - SLIP_S - 0.01
    assert run.state_sha256 == twin_digest("run.duration_s=0.2")


@pytest.mark.parametrize(
    "argv", [["--realtime", "--twin"], ["--realtime", "--pace", "1"], ["--twin", "--pace", "1"]]
)
def test_conflicting_timing_options_are_rejected(tmp_path: Path, argv: list[str]) -> None:
    result = decmesh("run", "paper", *argv, "--out", str(tmp_path / "run"))
    assert result.returncode == ExitCode.BAD_INPUT
    assert not (tmp_path / "run").exists()
