"""A deployed robot to which another host attaches modules. Each case runs on a private network."""

import json
import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import pytest

from decmesh.hosts.parts import parts
from decmesh.launch.control_client import ControlClient, LiveError
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode
from protocol.process.start_hints import BOARD_COMMAND
from protocol.wire.wiring import LEASE_LOCKSTEP_MS, rig_of
from tests.commands import decmesh
from tests.system.lan import IMMOVABLE, JOINTS, LOCKSTEP, ip, isolated, unavailable
from tests.system.rig import TIMEOUT_S, eventually

pytestmark = pytest.mark.skipif(unavailable() is not None, reason=str(unavailable()))

LONG_TICKS = "run.tick_ms=10", "run.substeps=4", "board.*.lumped_delay_ms=50"
"""These keep the recording short, however long the processes take to start."""
LOW_RATE = "realtime.rate_hz=25", "realtime.age_max_ms=200", "election.period_s=0.5"
"""Every iteration of a board is recorded and replayed."""
MODES = {
    "lockstep": LOCKSTEP,
    "stream": ("run.mode=realtime", *LOW_RATE, *LONG_TICKS),
    "datagram": ("run.mode=realtime", *LOW_RATE, *LONG_TICKS, "rig.transport=datagram"),
}
NETWORK = "rig.host=10.0.0.1", "rig.board_host=10.0.{n}.1", "rig.security=mtls"
NECK = len(JOINTS)
UNSUITABLE_MODULE = 17
MAST = """\
controls = "joint-angle"
link = { name = "mast", mass_kg = 2.0, length_m = 0.4, com_m = 0.3 }
"""


def settings_of(folder, mode):
    endless = "event=[]", "run.duration_s=600"
    return [*endless, *IMMOVABLE, *MODES[mode], *NETWORK, f"rig.keys={folder / 'keys'}"]


def deploy(folder, mode):
    options = [word for setting in settings_of(folder, mode) for word in ("--set", setting)]
    assert decmesh("keys", "add-module", "--to", folder / "keys", *options).returncode == 0
    deployed = decmesh("deploy", "add-module", "--to", folder / "robot", *options)
    assert deployed.returncode == 0, deployed.stderr


class DeployedRobot:
    """The folders of `decmesh deploy`. Each board runs in its own network namespace."""

    def __init__(self, folder, mode):
        self.folder = folder / "robot"
        scenario = load("add-module", settings_of(folder, mode))
        self._commands = {part.name: part.command.split() for part in parts(scenario, {})}
        self.client = ControlClient(rig_of(scenario)._replace(lease_ms=LEASE_LOCKSTEP_MS))

    def power_on(self, host, number):
        ip(f"netns add {host}", f"link add {host} type veth peer name eth0 netns {host}")
        ip(f"link set {host} master switch up")
        ip(f"address add 10.0.{number}.1/16 dev eth0", "link set eth0 up", host=host)
        ip("link set lo up", host=host)

    def start(self, name, *options):
        host = [] if name == "plant" else ["ip", "netns", "exec", name]
        command = [*host, sys.executable, *self._commands[name], *options]
        environment = os.environ | {BOARD_COMMAND: "./start"}  # As the plant's ./start sets it.
        return subprocess.Popen(command, cwd=self.folder / name, env=environment)

    def command(self, *argv):
        keys = self.folder / "plant" / "keys"
        return subprocess.Popen([sys.executable, "-m", "decmesh", *argv, "--rig", str(keys)])

    def wait_for(self, condition):
        def holds():
            time.sleep(0.1)
            with suppress(LiveError):
                return condition(self.client.status())
            return False

        eventually(holds)

    def wait_for_module(self, name):
        """Wait until the module's board and the hip have consumed more frames of each other."""

        def consumed(status):
            return [
                link.consumed for link in status.links if "neck" in (link.sender, link.receiver)
            ]

        before = []

        def exchanging(status):
            board = status.boards[NECK]
            if board.module != name or not board.incarnation:
                return False
            before[:] = before or consumed(status)
            return all(new >= old + 5 for new, old in zip(consumed(status), before, strict=True))

        self.wait_for(exchanging)


def attach_kill_and_replace(folder, mode):
    robot = DeployedRobot(Path(folder), mode)
    plant = robot.start("plant")
    for number, joint in enumerate(JOINTS, start=1):
        robot.power_on(joint, number)
        robot.start(joint)
    robot.wait_for(lambda status: status.begun and (mode == "lockstep" or status.tick > 0))

    robot.power_on("neck", 1 + NECK)
    (robot.folder / "neck" / "module.toml").write_text(MAST)
    module = robot.start("neck")
    robot.wait_for_module("mast")
    assert robot.command("unplug", "neck").wait(TIMEOUT_S) == 0
    assert robot.command("plug", "neck").wait(TIMEOUT_S) == 0
    robot.wait_for_module("mast")
    module.kill()
    robot.wait_for(lambda status: not status.boards[NECK].incarnation)
    assert robot.client.status().boards[NECK].module == "mast"
    module = robot.start("neck")
    robot.wait_for_module("mast")

    unplug = robot.command("unplug", "neck")
    assert unplug.wait(TIMEOUT_S) == 0
    robot.wait_for(lambda status: status.boards[NECK].module is None)
    assert module.poll() is None, "it stands by, because a service would restart it"
    plug = robot.command("plug", "neck", "--module", "head")
    assert module.wait(TIMEOUT_S) == UNSUITABLE_MODULE, "the mast's board must not drive the head"
    robot.start("neck", "--module", "head")
    assert plug.wait(TIMEOUT_S) == 0
    robot.wait_for_module("head")

    plant.send_signal(signal.SIGINT)
    plant.wait(TIMEOUT_S)
    robot.client.session.close()


def check_recording(runs, *, realtime):
    (summary,) = runs.glob("*/summary.json")
    plugs = json.loads(summary.read_bytes())["plugs"]
    modules = [plug["module"] for plug in plugs if plug["joint"] == "neck"]
    assert (modules[:2], modules[-1]) == (["mast", "mast"], "head")
    result = decmesh("replay", summary.parent)
    # In realtime, a board that an overloaded host disconnects loses its last inputs.
    partly = realtime and result.returncode == ExitCode.PARTLY_PROVED
    assert result.returncode == 0 or partly, result.stdout + result.stderr


@pytest.mark.parametrize("mode", MODES)
def test_another_host_attaches_a_module_restarts_it_and_replaces_it(tmp_path, mode):
    deploy(tmp_path, mode)  # On the private network, commands would need a second fork server.
    case = attach_kill_and_replace.__name__
    with isolated("tests.system.hosts.test_module_hosts", case, str(tmp_path), mode) as process:
        try:
            output, _ = process.communicate(timeout=3 * TIMEOUT_S)
        finally:
            process.kill()
    assert process.returncode == 0, output
    check_recording(tmp_path / "robot" / "plant" / "runs", realtime=mode != "lockstep")
