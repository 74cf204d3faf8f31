"""A logout and a host that is switched off are no faults of the robot."""

import json
import os
import subprocess
import sys

import pytest

from tests.commands import ANY_SOLE, decmesh
from tests.system.rig import TIMEOUT_S

LOGOUT = """
import os, shutil

class Law:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        if seen.tick == 5:
            shutil.rmtree(os.environ["XDG_RUNTIME_DIR"])
        return 0.0
"""
SILENT_HOST = """
import os, runpy, socket, time

def create_connection(*arguments, **options):
    time.sleep(3)
    os._exit(0)

socket.create_connection = create_connection
runpy.run_module("module_agent", run_name="__main__")
"""
"""A board whose first probe outlasts the watchdog's timeout, and then ends the process."""


def unusual_port():
    """These processes do not see the claims of other tests."""
    return f"--set=rig.base_port={20_000 + 8 * (os.getpid() % 1500)}"


@pytest.mark.interpreters
def test_a_replug_survives_the_removal_of_the_runtime_folder(tmp_path):
    (tmp_path / "law.py").write_text(LOGOUT)
    (runtime := tmp_path / "session").mkdir(0o700)
    replug = 'event=[{at_s=0.02, do="unplug", joint="hip", duration_s=0.01}]'
    options = "--duration=0.06", "--set=controller.knee=law:Law", f"--set={replug}", unusual_port()
    environment = os.environ | {"XDG_RUNTIME_DIR": str(runtime)}
    command = "run", "paper", "--no-mcap", "--json", *ANY_SOLE, *options
    done = decmesh(*command, cwd=tmp_path, env=environment)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["plugs"][0]["first_torque_s"] is not None
    assert not list(tmp_path.rglob("*.secret"))


@pytest.mark.parametrize("mode", ["lockstep", "realtime"])
def test_a_board_that_probes_a_silent_host_reports_no_hang(mode):
    options = "--scenario=paper", "--set=rig.security=open", f"--set=run.mode={mode}"
    command = [sys.executable, "-c", SILENT_HOST, "ankle", *options, unusual_port()]
    done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=True)
    assert "create_connection" not in done.stderr
