"""Realtime over datagrams: real processes, real packet loss, commands and replay."""

import json
import shutil
import signal
import subprocess
import sys
from unittest.mock import MagicMock, Mock

import pytest

from decmesh.launch.processes import Processes
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode
from protocol.wire.wiring import RUNTIME_THREADS
from tests.commands import decmesh
from tests.system.hosts.test_namespaces import rig, running, tick  # noqa: F401 - rig is a fixture
from tests.system.lan import IMMOVABLE, REALTIME
from tests.system.rig import TIMEOUT_S, eventually, has_started, output_of

SETTINGS = (*REALTIME, *IMMOVABLE, "rig.transport=datagram", "run.tick_ms=2")
START_S_MAX = 3 * TIMEOUT_S
"""Each interrupted handshake can block a listener for 30 s."""
STUCK_ONCE = """
import runpy, threading
from pathlib import Path
from module_agent.process.network import BoardNetwork

attach, marker = BoardNetwork.attach_plant, Path(__file__).with_suffix(".stuck")

def attach_or_hang(network, session):
    if hasattr(network, "session") and not marker.exists():
        marker.touch()
        threading.Event().wait()
    attach(network, session)

BoardNetwork.attach_plant = attach_or_hang
runpy.run_module("module_agent", run_name="__main__")
"""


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
        *options("run.duration_s=600"),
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


@pytest.mark.usefixtures("_long_lease")
def test_processes_started_by_hand_complete_a_run(make_rig):
    robot = make_rig(*SETTINGS, "run.duration_s=0.5")
    boards = [robot.board(joint) for joint in reversed(robot.scenario.joints)]
    processes = [*boards, robot.plant()]
    assert [process.wait(TIMEOUT_S) for process in processes] == [0, 0, 0, 0]


@pytest.mark.usefixtures("_long_lease")
def test_the_launchers_report_of_an_exit_is_a_death_without_waiting_for_the_lease(make_rig):
    """The board is left running, so that its lease does not expire."""
    robot = make_rig(*SETTINGS, "run.duration_s=600")
    flags = "--scenario", str(robot.file), "--progress", "--lifeline"
    plant = robot.start("plant_server", *flags, stdin=subprocess.PIPE)
    for joint in robot.scenario.joints:
        robot.board(joint)
    eventually(lambda: has_started(plant))
    with plant.stdin as launcher:
        print("ended knee 0 its process ended with code -9", file=launcher, flush=True)
        eventually(lambda: "knee died at tick" in output_of(plant))


@pytest.mark.parametrize(
    ("transport", "threads"), [("datagram", None), ("stream", RUNTIME_THREADS)]
)
def test_a_launcher_limits_zenohs_threads_only_for_streams(
    transport, threads, tmp_path, monkeypatch
):
    monkeypatch.delenv("ZENOH_RUNTIME", raising=False)
    monkeypatch.setattr("decmesh.launch.processes.pin_to_core", Mock())
    launcher = Processes(load("paper", [*REALTIME, f"rig.transport={transport}"]), tmp_path, Mock())
    launcher.children = MagicMock()
    with launcher:
        environments = [call.args[2] for call in launcher.children.start.call_args_list]
    assert [each.get("ZENOH_RUNTIME") for each in environments] == 4 * [threads]


def test_a_board_restarts_if_the_declarations_on_a_dialled_session_deadlock(make_rig, tmp_path):
    robot = make_rig(*SETTINGS, "run.duration_s=0.2")
    script = tmp_path / "stuck_once.py"
    script.write_text(STUCK_ONCE)
    others = [robot.plant(), robot.board("ankle"), robot.board("knee")]
    command = [sys.executable, script, "hip", "--scenario", robot.file]
    hip = subprocess.run(command, capture_output=True, text=True, check=False, timeout=START_S_MAX)
    assert "timed out while joining the network; restarting" in hip.stderr
    assert [hip.returncode, *(each.wait(TIMEOUT_S) for each in others)] == [0, 0, 0, 0]


@pytest.mark.parametrize("setting", ["run.mode=lockstep", 'board.knee.command=["true"]'])
def test_datagrams_need_realtime_and_built_in_boards(setting):
    result = decmesh("run", "paper", *options(setting))
    assert result.returncode == ExitCode.BAD_INPUT
    assert "rig.transport" in result.stderr


def test_cable_loss_needs_namespaces():
    result = decmesh("run", "paper", "--cable-loss", "5%")
    assert result.returncode == ExitCode.BAD_INPUT
    assert "--namespaces" in result.stderr
