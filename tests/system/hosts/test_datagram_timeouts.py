"""Start-up over datagrams. These tests are mostly idle, because they wait for real timeouts."""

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
from tests.system.handshake_relay import relayed
from tests.system.hosts.test_datagrams import SETTINGS, START_S_MAX
from tests.system.rig import TIMEOUT_S, eventually, output_of

FRONT, HIDDEN = "127.0.0.1", "127.0.0.2"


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
