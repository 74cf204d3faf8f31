"""No child process executes an unrelated file of the working directory, whatever its name."""

import pkgutil
import subprocess
import sys

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

pytestmark = pytest.mark.processes

SERVO = """
import gains

class Servo:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        return gains.TORQUE_NM
"""
AGENT = """
import runpy
import gains

runpy.run_module("module_agent", run_name="__main__")
"""
STUDY = """
from decmesh.isolation.workers import LocalPool

with LocalPool(eval, import_main=False) as pool:
    print(pool.run_tasks(["__import__('os').environ.get('PYTHONSAFEPATH')"], repr))
"""
LOAD_MUJOCO = """
import os
import decmesh.bodies.robot_import.model, plant_server.body.biped_model

print(os.environ.get("PYTHONSAFEPATH"))
"""


@pytest.fixture
def folder(tmp_path):
    """Return a folder with a script for every importable name. Each one leaves a mark."""
    names = {module.name for module in pkgutil.iter_modules()} | sys.stdlib_module_names
    for name in names | {"protocol", "module_agent", "plant_server", "decmesh"}:
        mark = str(tmp_path / f"{name}.executed")
        (tmp_path / f"{name}.py").write_text(f"open({mark!r}, 'w').close()\n")
    yield tmp_path
    assert not list(tmp_path.glob("*.executed"))


def test_a_run_imports_only_the_controller_and_its_imports(folder):
    (folder / "servo.py").write_text(SERVO)
    (folder / "gains.py").write_text("TORQUE_NM = 0.0\n")
    controller = "board.hip.controller=servo:Servo"
    process = decmesh("run", "paper", "--duration", "0.05", "--set", controller, cwd=folder)
    # The follow-up imports the controller too, and finds that a hip without torque gives way.
    assert process.returncode == ExitCode.VIOLATED, process.stderr
    assert "after the end of the run" in process.stdout


def test_a_worker_imports_nothing_and_keeps_its_environment(folder):
    command = [sys.executable, "-P", "-c", STUDY]
    process = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=True)
    assert process.stdout == "([None], True)\n"


@pytest.mark.parametrize("start", ['"-m", "agent"', '"agent.py"'])
def test_an_external_program_imports_from_its_folder(tmp_path, start):
    (tmp_path / "agent.py").write_text(AGENT)
    (tmp_path / "gains.py").write_text("open('imported', 'w').close()\n")
    command = f'board.hip.command=["{{python}}", {start}, "hip", "--scenario", "{{scenario}}"]'
    process = decmesh("run", "paper", "--duration", "0.05", "--set", command, cwd=tmp_path)
    assert process.returncode == ExitCode.OK, process.stderr
    assert (tmp_path / "imported").exists()


def test_loading_mujoco_imports_nothing_and_keeps_the_environment(folder):
    pytest.importorskip("mujoco")
    command = [sys.executable, "-P", "-c", LOAD_MUJOCO]
    process = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=True)
    assert process.stdout == "None\n"
