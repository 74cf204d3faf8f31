"""Boards whose hosts lose power, stop, or are far away. Each case runs on a private network."""

import signal
import socket
import time
from pathlib import Path

import pytest

from protocol.process.connections import SILENT_S
from protocol.process.exit_codes import rejection_code
from protocol.wire.enrolment import EnrolmentVerdict
from tests.network_soak import soak
from tests.system.lan import COARSE_REALTIME, JOINTS, LOCKSTEP, Lan, isolated, unavailable
from tests.system.rig import TIMEOUT_S, eventually, output_of

pytestmark = pytest.mark.skipif(unavailable() is not None, reason=str(unavailable()))


def check(case, folder, *arguments):
    with isolated(
        "tests.system.hosts.test_rejoin", case.__name__, str(folder), *arguments
    ) as process:
        try:
            output, _ = process.communicate(timeout=3 * TIMEOUT_S)
        finally:
            process.kill()
    assert process.returncode == 0, output


def reboot_before_the_run(folder):
    with Lan(Path(folder), *LOCKSTEP).running() as lan:
        lan.start_plant()
        lan.power_on("knee")
        lan.boot("knee")
        eventually(lambda: "waiting for ankle, hip" in output_of(lan.plant_process))
        lan.power_off("knee")
        for joint in JOINTS:
            lan.power_on(joint)
            lan.boot(joint)
        lan.wait_until_healthy()
        assert lan.incarnation("knee") == 2


def test_a_host_reboots_before_the_run(tmp_path):
    check(reboot_before_the_run, tmp_path)


def spare_host(folder, security):
    with Lan(Path(folder), *LOCKSTEP, security=security).running() as lan:
        lan.start_all()
        lan.power_on("spare")
        lan.boards["hip"].send_signal(signal.SIGSTOP)
        lan.cable("ankle", plugged=False)
        time.sleep(SILENT_S + 1.0)
        assert lan.boot("spare", "hip").wait(TIMEOUT_S) == rejection_code(
            EnrolmentVerdict.JOINT_TAKEN
        )
        assert lan.incarnation("hip") == 1
        lan.power_off("hip")
        spare = lan.boot("spare", "hip")
        eventually(lambda: "hip died" in output_of(lan.plant_process) or spare.poll() is not None)
        lan.cable("ankle", plugged=True)
        lan.wait_until_healthy()
        assert [lan.incarnation(joint) for joint in JOINTS] == [1, 1, 2]
        lan.stop_and_replay()


@pytest.mark.parametrize("security", ["mtls", "open"])
def test_a_spare_replaces_a_dead_host_but_not_a_stopped_board(tmp_path, security):
    """The ankle is unreachable too, but no board claims its joint, so it keeps it."""
    check(spare_host, tmp_path, security)


def far_host(folder):
    with Lan(Path(folder), *LOCKSTEP).running() as lan:
        lan.start_plant()
        eventually(lambda: "waiting for" in output_of(lan.plant_process))
        silent = [socket.create_connection(("10.0.0.1", 17700)) for _ in range(300)]
        for joint in JOINTS:
            lan.power_on(joint, delay_s=0.3 if joint == "knee" else 0.0)
            lan.boot(joint)
        eventually(lambda: "the run begins" in output_of(lan.plant_process))
        eventually(lambda: (status := lan.status()) and status.boards[1].answered_tick is not None)
        assert [lan.incarnation(joint) for joint in JOINTS] == [1, 1, 1]
        for connection in silent:
            connection.close()


@pytest.mark.skipif(not Path("/dev/net/tun").exists(), reason="needs tap devices")
def test_mutual_tls_at_600_ms_round_trip_among_silent_connections(tmp_path):
    check(far_host, tmp_path)


def long_outage(folder):
    with Lan(Path(folder), *COARSE_REALTIME).running() as lan:
        lan.start_all()
        lan.cable("knee", plugged=False)
        eventually(lambda: "unreachable" in output_of(lan.boards["knee"]))
        lan.cable("knee", plugged=True)
        lan.wait_until_healthy()
        assert lan.incarnation("knee") > 1


def test_a_realtime_board_outlasts_a_long_outage(tmp_path):
    check(long_outage, tmp_path)


def test_every_board_rejoins_after_random_faults():
    assert soak([1, 5, 6], jobs=1) == 3
