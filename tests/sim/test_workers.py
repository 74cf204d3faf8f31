"""Tests of the simulator's command line."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.processes

AS_ON_MACOS = """
import multiprocessing, runpy
multiprocessing.set_start_method("spawn")
runpy.run_module("tests.sim", run_name="__main__", alter_sys=True)
"""


def test_simulator_works_with_the_spawn_start_method() -> None:
    command = [sys.executable, "-c", AS_ON_MACOS, "--seeds", "1", "--jobs", "1"]
    process = subprocess.run(command, capture_output=True, text=True, timeout=120, check=True)
    assert process.stdout.startswith("1 seeds, ")
