"""The timeouts of a lockstep plant stop while its launcher is suspended."""

import os
import signal
import subprocess
import sys
import time

import pytest

from decmesh.metrics.injected.fault_log import FaultLog
from decmesh.metrics.injected.obstacles import Obstacle
from tests.recorded import read_run
from tests.system.rig import TIMEOUT_S, alive, children_of, eventually, status_of

LAUNCHER = """
import os, signal, subprocess, sys
plant = subprocess.Popen([sys.executable, "-m", *sys.argv[1:]], stdin=subprocess.PIPE)
os.kill(os.getpid(), signal.SIGSTOP)
plant.wait()
"""
"""It is suspended before the run begins and serves no request, so no test races a timeout."""
LONGER_S = 0.5
"""Several times the timeouts of these tests."""


@pytest.fixture
def suspended(make_rig):
    launchers = []

    def start(option, *settings):
        rig = make_rig("unattended.how=braked", *settings)
        log = rig.folder / "plant.log"
        argv = "plant_server", "--scenario", rig.file, "--progress", "--lifeline", *option.split()
        argv += "--spool", rig.folder / "run.spool"
        with log.open("w") as file:
            launcher = subprocess.Popen(
                [sys.executable, "-c", LAUNCHER, *argv], stdout=file, stderr=file
            )
        launchers.append(launcher)
        os.waitpid(launcher.pid, os.WUNTRACED)
        return rig, launcher, {joint: rig.board(joint) for joint in rig.scenario.joints}, log

    yield start
    for launcher in launchers:
        launcher.kill()
        launcher.wait()


@pytest.mark.parametrize("ending", [signal.SIGCONT, signal.SIGKILL])
def test_a_hot_plug_waits_until_the_launcher_resumes_or_dies(suspended, ending):
    event = 'event=[{at_s=0.01, do="unplug", joint="hip", duration_s=0.01}]'
    rig, launcher, boards, log = suspended("--plug-within=100ms", "run.duration_s=0.05", event)
    (plant,) = children_of(launcher.pid)
    eventually(lambda: "waiting for hip to be unplugged" in log.read_text())
    boards["hip"].kill()
    eventually(lambda: "waiting for hip to be plugged in" in log.read_text())
    assert "could not be" not in log.read_text()
    launcher.send_signal(ending)
    eventually(lambda: not alive(plant))
    if ending == signal.SIGCONT:
        assert "hip could not be plugged in" in log.read_text()
        assert boards["knee"].wait(TIMEOUT_S) == 0
        lost = FaultLog(read_run(rig.folder)).lost
        assert (Obstacle.NEVER_JOINED, "hip") in [(each.obstacle, each.joint) for each in lost]


def test_a_blocked_board_is_evicted_only_after_the_launcher_resumes(suspended):
    rig, launcher, boards, log = suspended("--patience=100ms --pace=0.1", "run.duration_s=600")
    eventually(lambda: any(line[:1].isdigit() for line in log.read_text().splitlines()))
    boards["hip"].send_signal(signal.SIGSTOP)
    eventually(lambda: "hip" in status_of(rig.address)["late"])
    time.sleep(LONGER_S)
    assert "silent" not in log.read_text()
    launcher.send_signal(signal.SIGCONT)
    eventually(lambda: "hip was silent" in log.read_text())
    boards["hip"].kill()
