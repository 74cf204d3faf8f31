"""Without a robot, `decmesh live` offers to start one, but only in a terminal."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from decmesh.cli.endless_run import DAY_S, HOUR_S, run_limit
from decmesh.launch import rigs
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode
from protocol.wire.wiring import rig_of
from tests.commands import decmesh
from tests.ports import in_rig_folder_only
from tests.screen import TIMEOUT_S, decmesh_screen
from tests.system.rig import eventually, has_ticks

QUESTION = r"No robot is running\. .*\[Y/n\]"
DEFAULT = rig_of(load("paper"))


@pytest.fixture(autouse=True)
def reserved_port(tmp_path_factory, monkeypatch):
    """Reserve ports above the default ones, then hide all robots and the browser."""
    folder = tmp_path_factory.mktemp("xdg")
    above = DEFAULT._replace(base_port=DEFAULT.base_port + rigs.PORT_STRIDE)
    claim = rigs.claim_ports(above, folder, name="live")
    with in_rig_folder_only(claim) as port, monkeypatch.context() as patch:
        patch.setenv("XDG_RUNTIME_DIR", str(folder))
        patch.setenv("BROWSER", "true")
        yield port


def ports_taken_below(port, folder):
    """Lead the next robot to `port`. On lower ports, it would race with the hidden robots."""
    lower = DEFAULT._replace(boards=port - DEFAULT.base_port - 1)
    return rigs.claim_ports(lower, folder, name="hidden robots", here=[])


@pytest.mark.parametrize(
    ("keys", "code"),
    [
        (b"n\n", ExitCode.BAD_INPUT),
        (b"\x04", ExitCode.BAD_INPUT),
        (b"\x03", ExitCode.STOPPED),
    ],
    ids=["no", "ctrl-d", "ctrl-c"],
)
def test_declining_starts_nothing(tmp_path, keys, code):
    with decmesh_screen("live", columns=80, cwd=tmp_path) as screen:
        screen.wait_for(QUESTION)
        screen.press(keys)
        assert screen.finish() == code
    assert not list(tmp_path.iterdir())


def test_a_script_is_not_asked(tmp_path):
    command = [sys.executable, "-m", "decmesh", "live"]
    result = subprocess.run(
        command, input="y\n", text=True, capture_output=True, cwd=tmp_path, check=False
    )
    assert result.returncode == ExitCode.BAD_INPUT
    assert result.stderr.startswith("no robot")


def test_the_robot_runs_until_ctrl_c_and_leaves_no_process(tmp_path, reserved_port):
    with decmesh_screen("live", columns=80, cwd=tmp_path) as screen:
        screen.wait_for(QUESTION)
        with ports_taken_below(reserved_port, tmp_path):
            screen.press(b"\n")
            screen.wait_for(r"GB per simulated hour.*http://127\.0\.0\.1.*hip \(pid \d+\)")
        assert [entry["base_port"] for entry in rigs.running()] == [reserved_port]
        pids = re.findall(r"\(pid (\d+)\)", screen.text)
        (folder,) = (tmp_path / "runs").glob("paper-*")
        decmesh("resume", "--rig", folder)
        screen.wait_until(lambda: has_ticks(folder / "run.spool", 201))
        screen.press_ctrl_c()
        assert screen.finish() == ExitCode.STOPPED
    assert json.loads((folder / "summary.json").read_text())["ticks"] > 0
    eventually(lambda: not any(Path("/proc", pid).exists() for pid in pids), TIMEOUT_S)


@pytest.mark.parametrize("free", [10**9, 10**11, 10**13])
def test_the_run_fills_at_most_half_of_the_free_space(free):
    limit = run_limit(free)
    assert 0 < limit.duration_s <= DAY_S
    assert limit.hourly_bytes * limit.duration_s / HOUR_S <= free / 2
