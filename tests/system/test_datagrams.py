"""Realtime over datagrams: real processes, real packet loss, commands and replay."""

import json
import shutil
import signal
import subprocess
import sys
import time

import pytest
from msgspec import structs

from module_agent.firmware.enrolment import REPLY_TIMEOUT_S
from module_agent.process.membership import PLANT_BACK_WITHIN_S
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import canonical
from protocol.robot.settings import BoardAddress
from protocol.wire.datagrams import HANDSHAKE_MS
from tests.commands import decmesh
from tests.system.handshake_relay import relayed
from tests.system.rig import TIMEOUT_S, eventually, has_started, output_of
from tests.system.test_namespaces import rig, running, tick  # noqa: F401 - rig is a fixture
from tests.system.test_realtime import HEAVY

SETTINGS = ("run.mode=realtime", "rig.transport=datagram", "run.tick_ms=2", "realtime.rate_hz=100")
FRONT, HIDDEN = "127.0.0.1", "127.0.0.2"
START_S_MAX = 3 * TIMEOUT_S
"""Each interrupted handshake can block a listener for 30 s."""


def options(*settings):
    return [f"--set={setting}" for setting in (*SETTINGS, *settings)]


def wait_ticks(folder, ticks):
    until = tick(folder) + ticks
    eventually(lambda: tick(folder) > until)


@pytest.mark.skipif(shutil.which("nft") is None, reason="needs nftables")
def test_a_lossy_robot_starts_takes_commands_reports_an_outage_and_replays(tmp_path, rig):  # noqa: F811
    folder = tmp_path / "run"
    with running(
        folder,
        rig,
        *options(*HEAVY, "run.duration_s=600"),
        "--cable-loss",
        "20%",
        timeout_s=START_S_MAX,
    ) as launcher:
        for degrees in range(8):  # If commands were datagrams, five runs in six would lose one.
            assert decmesh("reference", "hip", f"0.{degrees}deg", "--rig", folder).returncode == 0
        assert decmesh("cable-loss", "100%", "knee-ankle", "--rig", folder).returncode == 0
        wait_ticks(folder, 500)
        assert decmesh("cable-loss", "0", "--rig", folder).returncode == 0
        assert launcher.stderr is not None
        assert any("ankle-knee recovered" in line for line in launcher.stderr)
        wait_ticks(folder, 100)
        launcher.send_signal(signal.SIGINT)
        launcher.communicate(timeout=TIMEOUT_S)
    summary = json.loads((folder / "summary.json").read_bytes())
    outages = summary["realtime"]["silent_links"]
    assert any(outage["link"] == "ankle-knee" and outage["recovered"] for outage in outages)
    assert "silent-link" in [verdict["kind"] for verdict in summary["verdicts"]]
    assert decmesh("replay", folder).stdout.startswith(
        ("identical", "partly verified, no mismatch")
    )


def test_processes_started_by_hand_complete_a_run(make_rig):
    robot = make_rig(*SETTINGS, "run.duration_s=0.5")
    boards = [robot.board(joint) for joint in reversed(robot.scenario.joints)]
    processes = [*boards, robot.plant()]
    assert [process.wait(TIMEOUT_S) for process in processes] == [0, 0, 0, 0]


def test_the_launchers_report_of_an_exit_is_a_death_without_waiting_for_the_lease(make_rig):
    """The board is left running, so that its lease does not expire."""
    robot = make_rig(*SETTINGS, *HEAVY, "run.duration_s=600")
    flags = "--scenario", str(robot.file), "--progress", "--lifeline"
    plant = robot.start("plant_server", *flags, stdin=subprocess.PIPE)
    for joint in robot.scenario.joints:
        robot.board(joint)
    eventually(lambda: has_started(plant))
    with plant.stdin as launcher:
        print("ended knee 0 its process ended with code -9", file=launcher, flush=True)
        eventually(lambda: "knee died at tick" in output_of(plant))


def test_boards_join_a_plant_that_starts_after_their_reply_timeout(make_rig):
    robot = make_rig(*SETTINGS, "run.duration_s=0.2")
    boards = [robot.board(joint) for joint in robot.scenario.joints]
    eventually(lambda: all("waiting for the plant" in output_of(board) for board in boards))
    time.sleep(REPLY_TIMEOUT_S + 1e-3 * HANDSHAKE_MS)
    for process in (robot.plant(), *boards):
        assert process.wait(TIMEOUT_S) == 0, output_of(process)


def test_a_board_waits_for_a_plant_as_long_as_its_port_is_open(make_rig):
    robot = make_rig(*SETTINGS, "run.duration_s=0.2")
    plant, ankle = robot.plant(), robot.board("ankle")
    eventually(lambda: "enrolled" in output_of(ankle))
    plant.send_signal(signal.SIGSTOP)
    eventually(lambda: "the plant is gone" in output_of(ankle))
    with pytest.raises(subprocess.TimeoutExpired):
        ankle.wait(2.5 * PLANT_BACK_WITHIN_S)
    plant.kill()
    assert ankle.wait(TIMEOUT_S) == ExitCode.PEER_LOST


@pytest.mark.skipif(sys.platform != "linux", reason="needs a second loopback address")
@pytest.mark.parametrize(("process", "name"), [(0, "the plant"), (1, "ankle")])
def test_a_robot_starts_although_abandoned_handshakes_block_a_listener(make_rig, process, name):
    """Boards reopen their sessions meanwhile, and QUIC releases a port only after draining."""
    robot = make_rig(*SETTINGS, "run.duration_s=0.2")
    hosts = [HIDDEN if index == process else FRONT for index in range(4)]
    addresses = {
        joint: BoardAddress(listen=host)
        for joint, host in zip(robot.scenario.joints, hosts[1:], strict=True)
    }
    network = structs.replace(robot.scenario.rig, listen=hosts[0], addresses=addresses)
    robot.file.write_bytes(canonical(structs.replace(robot.scenario, rig=network)))
    first = robot.plant(), robot.board("ankle")
    eventually(lambda: "waiting for" in output_of(first[process]))
    port = network.base_port + process
    with relayed((FRONT, port), (HIDDEN, port)):
        knee, hip = robot.board("knee"), robot.board("hip")
        for each in (*first, knee, hip):
            assert each.wait(START_S_MAX) == 0, output_of(each)
    assert f"knee: {name} accepts no connection" in output_of(knee)


@pytest.mark.parametrize("setting", ["run.mode=lockstep", 'board.knee.command=["true"]'])
def test_datagrams_need_realtime_and_built_in_boards(setting):
    result = decmesh("run", "paper", *options(setting))
    assert result.returncode == ExitCode.BAD_INPUT
    assert "rig.transport" in result.stderr


def test_cable_loss_needs_namespaces():
    result = decmesh("run", "paper", "--cable-loss", "5%")
    assert result.returncode == ExitCode.BAD_INPUT
    assert "--namespaces" in result.stderr
