"""Tests with real board processes that die, freeze, or are unplugged and plugged in again."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from decmesh.launch.control_client import ControlClient
from decmesh.recording.trajectory import Trajectory
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import (
    Admission,
    LinkChange,
    LinkRepair,
    MidwayDeparture,
    Plug,
    Push,
    Sides,
    Unplug,
    tag_of,
)
from protocol.robot.states import State
from protocol.wire.control_requests import RESUME, PaceOrder
from protocol.wire.wiring import rig_of
from tests.commands import ANY_SOLE, decmesh
from tests.decmesh.emulation import needs_linux
from tests.recorded import read_run
from tests.system.rig import (
    CRAWL,
    SLOWLY,
    TIMEOUT_S,
    Launched,
    Process,
    Rig,
    eventually,
    full_speed,
    has_started,
    output_of,
    status_of,
    twin_digest,
)

SHORT = {
    "hotplug": ("event.0.at_s=0.2", "event.1.at_s=0.35", "run.duration_s=0.6"),
    "knee-out": ("event.0.at_s=0.2", "event.1.at_s=0.35", "run.duration_s=0.6"),
    "storm": (
        "event.0.at_s=0.05",
        "event.1.at_s=0.1",
        "event.2.at_s=0.2",
        "event.3.at_s=0.3",
        "event.4.at_s=0.4",
        "event.5.at_s=0.5",
        "run.duration_s=0.8",
    ),
}


@pytest.mark.parametrize(
    "scenario",
    [pytest.param("hotplug", marks=pytest.mark.core), *sorted(SHORT.keys() - {"hotplug"})],
)
def test_scheduled_deaths_of_real_processes_equal_the_twin(tmp_path: Path, scenario: str) -> None:
    """The process is actually killed and restarted, in the same ticks as in-process."""
    options = [word for setting in SHORT[scenario] for word in ("--set", setting)]
    result = decmesh("run", scenario, *ANY_SOLE, *options, "--out", str(tmp_path / "run"))
    assert result.returncode == ExitCode.OK, result.stderr
    run = read_run(tmp_path / "run")
    assert run is not None
    assert {"unplug", "plug", "gone", "admitted"} <= {tag_of(event) for _, event in run.events}
    assert run.state_sha256 == twin_digest(*SHORT[scenario], source=scenario)


def stop_run(run: Launched) -> tuple[Trajectory, str]:
    """Stop the run; return its trajectory and its standard error."""
    run.launcher.send_signal(signal.SIGINT)
    _, errors = run.launcher.communicate(timeout=TIMEOUT_S)
    assert "Traceback" not in errors
    recorded = read_run(run.folder)
    assert recorded is not None
    return recorded, errors


@pytest.fixture
def launch(tmp_path: Path) -> Iterator[Callable[..., Launched]]:
    launched: list[Launched] = []

    def make(*options: str) -> Launched:
        launched.append(Launched(tmp_path / "run", *SLOWLY, *options))
        return launched[-1]

    yield make
    for run in launched:
        run.kill()


def events_tagged(run: Trajectory, tag: str) -> list[tuple[int, Any]]:
    return [(tick, event) for tick, event in run.events if tag_of(event) == tag]


@pytest.mark.interpreters
def test_killed_board_is_named_and_the_run_continues(launch: Callable[..., Launched]) -> None:
    run = launch()
    os.kill(run.pid("knee"), signal.SIGKILL)
    eventually(lambda: run.board("knee").state == "absent")
    tick = run.status().tick
    eventually(lambda: run.status().tick > tick + 100)
    recorded, errors = stop_run(run)
    ((died, event),) = events_tagged(recorded, "gone") + events_tagged(recorded, "gone_midway")
    assert (event.board, event.why) == (1, "died")
    assert "knee died at tick" in errors
    assert not recorded.state[died + 1 :, 1].any(), "no board drives the knee any more"
    assert events_tagged(recorded, "sides")[0][1] == Sides(((0,), (2,)))


@pytest.mark.core
def test_boards_are_unplugged_and_plugged_in_by_command(launch: Callable[..., Launched]) -> None:
    run = launch()
    assert run.command("unplug", "hip").returncode == ExitCode.OK
    eventually(lambda: run.board("hip").state == "absent")
    again = run.command("unplug", "hip")
    assert again.returncode == ExitCode.REJECTED
    assert again.stderr == "hip is not plugged in\n"
    assert run.command("plug", "hip").returncode == ExitCode.OK
    eventually(lambda: run.board("hip").state == "running")
    recorded, _ = stop_run(run)
    assert [event for _, event in events_tagged(recorded, "admitted")][-1] == Admission(2, 2)


@pytest.mark.interpreters
def test_a_board_started_by_hand_takes_the_place_of_a_dead_one(
    launch: Callable[..., Launched],
) -> None:
    run = launch()
    os.kill(run.pid("knee"), signal.SIGKILL)
    eventually(lambda: run.board("knee").state == "absent")
    scenario = str(run.folder / "scenario.json")
    command = [sys.executable, "-m", "module_agent", "knee", "--scenario", scenario]
    board = subprocess.Popen(command, stderr=subprocess.PIPE, text=True)
    eventually(lambda: run.board("knee").state == "running")
    stop_run(run)
    _, errors = board.communicate(timeout=TIMEOUT_S)
    assert board.returncode == ExitCode.OK
    assert "Traceback" not in errors


@pytest.mark.core
def test_links_are_cut_and_healed_by_command(launch: Callable[..., Launched]) -> None:
    run = launch()
    assert run.command("cut", "ankle-knee").returncode == ExitCode.OK
    eventually(lambda: run.board("ankle").state == "reckoning")
    assert run.command("heal").returncode == ExitCode.OK
    eventually(lambda: run.board("ankle").state == "running")
    assert run.command("cut", "--one-way", "knee-ankle").returncode == ExitCode.OK

    def one_way_links() -> list[tuple[str, str]]:
        return [(link.sender, link.receiver) for link in run.status().links if link.one_way]

    eventually(lambda: one_way_links() == [("knee", "ankle")])
    assert run.command("loss", "0.2", "knee-hip").returncode == ExitCode.OK
    assert run.command("delay", "3ms", "knee-hip").returncode == ExitCode.OK
    pushed = json.loads(run.command("push", "5N", "--for", "20ms", "--json").stdout)
    assert set(pushed) == {"tick", "at_s"}
    assert run.command("reference", "hip", "1deg").returncode == ExitCode.OK
    assert run.command("cut", "ankle-hip").returncode == ExitCode.BAD_INPUT
    recorded, _ = stop_run(run)
    commands = [
        event for _, event in recorded.events if isinstance(event, LinkChange | LinkRepair | Push)
    ]
    assert commands[0] == LinkChange(((0, 1), (1, 0)), {"cut": 1.0})
    ((tick, _),) = events_tagged(recorded, "push")
    assert tick >= pushed["tick"] == round(pushed["at_s"] * 1000)
    assert events_tagged(recorded, "sides")[0][1] == Sides(((0,), (1, 2)))


def test_a_frozen_board_is_waited_for_by_name(make_rig: Callable[..., Rig]) -> None:
    rig = make_rig("run.duration_s=0.4")
    spool = rig.folder / "run.spool"
    plant = rig.plant("--progress", *CRAWL, "--spool", str(spool))
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    eventually(lambda: has_started(plant))
    boards["knee"].send_signal(signal.SIGSTOP)
    eventually(lambda: "waits for knee" in output_of(plant))
    boards["knee"].send_signal(signal.SIGCONT)
    full_speed(rig.address, plant)
    processes: list[Process] = [plant, *boards.values()]
    assert [process.wait(TIMEOUT_S) for process in processes] == [0, 0, 0, 0]
    run = read_run(rig.folder)
    assert run is not None
    assert run.state_sha256 == twin_digest("run.duration_s=0.4"), "waiting changes nothing"


def test_a_plant_that_is_paused_in_a_debugger_is_waited_for(make_rig: Callable[..., Rig]) -> None:
    """Wall-clock time neither ends nor changes a lockstep run."""
    rig = make_rig("run.duration_s=0.4")
    spool = rig.folder / "run.spool"
    plant = rig.plant("--progress", *CRAWL, "--spool", str(spool))
    boards = [rig.board(joint) for joint in rig.scenario.joints]
    eventually(lambda: has_started(plant))
    plant.send_signal(signal.SIGSTOP)
    time.sleep(2.0)
    assert all(board.poll() is None for board in boards)
    plant.send_signal(signal.SIGCONT)
    full_speed(rig.address, plant)
    assert [process.wait(TIMEOUT_S) for process in (plant, *boards)] == [0, 0, 0, 0]
    run = read_run(rig.folder)
    assert run is not None
    assert run.state_sha256 == twin_digest("run.duration_s=0.4")


def test_with_a_timeout_a_frozen_board_is_evicted_and_enrols_again(
    make_rig: Callable[..., Rig],
) -> None:
    rig = make_rig("run.duration_s=600", "unattended.how=braked")
    plant = rig.plant("--progress", *SLOWLY, "--patience", "200ms")
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    eventually(lambda: has_started(plant))
    boards["knee"].send_signal(signal.SIGSTOP)
    eventually(lambda: "knee was silent for too long; continuing without it" in output_of(plant))
    lines = len(output_of(plant).splitlines())
    eventually(lambda: len(output_of(plant).splitlines()) > lines)
    time.sleep(0.2)
    boards["knee"].send_signal(signal.SIGCONT)
    eventually(lambda: "enrolling again" in output_of(boards["knee"]))
    eventually(lambda: status_of(rig.address)["boards"][1]["state"] == State.RUNNING.name.lower())
    plant.send_signal(signal.SIGINT)
    assert [board.wait(TIMEOUT_S) for board in boards.values()] == [ExitCode.OK] * 3


def test_processes_equal_the_twin_on_hardware_that_fails(tmp_path: Path) -> None:
    """Covers noise, quantisation, lags, overruns, a foot, start-up time and sensor faults."""
    events = (
        "event=[{at_s=0.05, do='sensor', joint='knee', fault='stuck', duration_s=0.05},"
        "{at_s=0.1, do='sensor', joint='hip', sensor='imu', fault='garbage', duration_s=0.03},"
        "{at_s=0.15, do='sensor', joint='ankle', sensor='all', fault='intermittent'},"
        "{at_s=0.2, do='unplug', joint='hip'}, {at_s=0.25, do='plug', joint='hip'}]"
    )
    late = "board.1.clock.overrun_at_s=[0.1, 0.101, 0.102]"
    settings = (events, late, "run.duration_s=0.6", "unattended.how=braked", "run.seed=7")
    options = [word for setting in settings for word in ("--set", setting)]
    result = decmesh("run", "hardware", *ANY_SOLE, *options, "--out", str(tmp_path / "run"))
    assert result.returncode == ExitCode.OK, result.stderr
    run = read_run(tmp_path / "run")
    assert run is not None
    assert {"sensor", "ready", "admitted"} <= {tag_of(event) for _, event in run.events}
    assert run.state_sha256 == twin_digest(*settings, source="hardware")


def test_constant_status_queries_do_not_postpone_an_eviction(make_rig: Callable[..., Rig]) -> None:
    """The status also keeps naming the board that the plant waits for."""
    rig = make_rig("run.duration_s=600", "unattended.how=braked")
    plant = rig.plant("--progress", *SLOWLY, "--patience", "1500ms")
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    eventually(lambda: has_started(plant))
    with ControlClient(rig_of(rig.scenario)) as client:
        boards["knee"].send_signal(signal.SIGSTOP)
        waits = []

        def evicted() -> bool:
            waits.extend(client.status().waits_for)
            return "knee was silent for too long" in output_of(plant)

        eventually(evicted)
    assert "knee" in waits
    assert "waits for knee" in output_of(plant)


@needs_linux("the supervision of connections")
def test_a_stopped_and_evicted_board_does_not_block_its_neighbour(
    make_rig: Callable[..., Rig],
) -> None:
    """The knee's frames of 40,000 ticks exceed the kernel's buffers of a connection."""
    rig = make_rig("run.duration_s=600", "unattended.how=braked")
    plant = rig.plant("--progress", "--patience", "3s")
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    eventually(lambda: has_started(plant))
    with ControlClient(rig_of(rig.scenario)) as client:
        boards["hip"].send_signal(signal.SIGSTOP)
        first = client.status().tick
        for ticks in range(4000, 40_001, 4000):
            eventually(lambda last=first + ticks: client.status().tick > last)
        assert [board.incarnation for board in client.status().boards] == [1, 1, 0]
        boards["hip"].send_signal(signal.SIGCONT)
        eventually(lambda: client.status().boards[2].state == "running")
        returned = client.status().tick
        eventually(lambda: client.status().tick > returned + 500)
        assert [board.incarnation for board in client.status().boards] == [1, 1, 2]


@pytest.mark.interpreters
def test_failed_plug_is_reported_and_the_run_continues(tmp_path: Path) -> None:
    """The scenario file is missing. Both the plug command and the status report the failure."""
    run = Launched(tmp_path / "run", *SLOWLY)
    try:
        assert run.command("unplug", "knee").returncode == ExitCode.OK
        file = run.folder / "scenario.json"
        content = file.read_bytes()
        file.unlink()
        result = run.command("plug", "knee")
        assert result.returncode == ExitCode.REJECTED
        start = "knee could not be plugged in: its process ended with code 2: "
        assert result.stderr.startswith(start)
        tick = run.status().tick
        eventually(lambda: run.status().tick > tick)
        assert run.board("knee").plug_failure is not None
        file.write_bytes(content)
        os.kill(run.pid("hip"), signal.SIGSTOP)
        eventually(lambda: run.status().waits_for == ["hip"])
        os.kill(run.pid("hip"), signal.SIGCONT)
        assert run.command("plug", "knee").returncode == ExitCode.OK
        assert run.board("knee").plug_failure is None
    finally:
        run.kill()


@pytest.mark.interpreters
def test_frozen_board_can_be_unplugged_and_delayed_commands_name_it(
    tmp_path: Path,
) -> None:
    """A `plug` while another process is frozen returns in bounded time and names the cause."""
    run = Launched(tmp_path / "run", *SLOWLY)
    try:
        assert run.command("unplug", "hip").returncode == ExitCode.OK
        eventually(lambda: run.board("hip").state == "absent")
        os.kill(run.pid("knee"), signal.SIGSTOP)
        eventually(lambda: run.status().late == ["knee"])
        tick = run.status().tick
        result = run.command("push", "5N")
        assert result.stdout.endswith(f"; tick {tick} waits for knee\n")
        result = run.command("plug", "knee")
        rejection = "knee is plugged in already, but is not responding; unplug it first\n"
        assert (result.returncode, result.stderr) == (ExitCode.REJECTED, rejection)
        result = run.command("plug", "hip")
        waits = f"hip will be plugged in when the run continues: tick {tick} waits for knee\n"
        assert (result.returncode, result.stderr) == (ExitCode.REJECTED, waits)
        assert run.command("unplug", "knee").returncode == ExitCode.OK
        eventually(lambda: run.status().tick > tick)
        assert run.command("plug", "knee").returncode == ExitCode.OK
        assert run.board("knee").incarnation == run.board("hip").incarnation == 2
        recorded, errors = stop_run(run)
        assert (tick, MidwayDeparture(1, "unplugged")) in recorded.events
        assert recorded.lost.deaths == []
        assert f"knee was unplugged in tick {tick} " in errors
    finally:
        run.kill()
    replayed = decmesh("replay", str(run.folder))
    assert replayed.stdout.startswith("identical: ")


def test_manual_plug_and_unplug_give_instructions_and_time_out(
    make_rig: Callable[..., Rig],
) -> None:
    rig = make_rig("run.duration_s=600", "unattended.how=braked")
    plant = rig.plant(*SLOWLY, "--plug-within", "1s", "--spool", str(rig.folder / "run.spool"))
    boards = {joint: rig.board(joint) for joint in rig.scenario.joints}
    eventually(lambda: "the run begins" in output_of(plant))
    start = f"start knee within 1 s: decmesh board knee --scenario {rig.file}"
    with ControlClient(rig_of(rig.scenario)) as client:

        def wait_for_next_tick() -> None:
            tick = client.status().tick
            eventually(lambda: client.status().tick > tick)

        client.set_pace(PaceOrder(hold_after_ticks=0))
        eventually(lambda: (status := client.status()).paused and not status.waits_for)
        tick = client.command(Unplug(1))["tick"]
        client.set_pace(PaceOrder(hold_after_ticks=tick - client.status().tick))
        eventually(lambda: client.status().tick == tick)
        boards["knee"].send_signal(signal.SIGSTOP)
        client.set_pace(PaceOrder(hold_after_ticks=RESUME))
        eventually(lambda: client.status().boards[1].unplug_failure is not None)
        unplug_failure = "knee could not be unplugged: its process has not ended within 1 s"
        assert f"{unplug_failure}; continuing with it" in output_of(plant)
        eventually(lambda: client.status().late == ["knee"])
        boards["knee"].kill()
        eventually(lambda: client.status().boards[1].state == "absent")
        reply = client.command(Plug(1))
        assert reply["to_do"] == start
        eventually(lambda: client.status().boards[1].plug_failure is not None)
        assert f"tick {reply['tick']}: {start}" in output_of(plant)
        plug_failure = "knee could not be plugged in: it has not enrolled within 1 s"
        assert f"{plug_failure}; continuing without it" in output_of(plant)
        wait_for_next_tick()
        boards["again"] = rig.board("knee")
        eventually(lambda: client.status().boards[1].state == "running")
    plant.send_signal(signal.SIGINT)
    assert plant.wait(TIMEOUT_S) == ExitCode.STOPPED
    assert decmesh("recover", str(rig.folder)).returncode == ExitCode.OK
    assert decmesh("replay", str(rig.folder)).stdout.startswith("identical: ")
