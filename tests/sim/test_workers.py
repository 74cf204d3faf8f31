"""A hunt as it is typed."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.processes

AS_ON_MACOS = """
import multiprocessing, runpy
multiprocessing.set_start_method("spawn")
runpy.run_module("tests.sim", run_name="__main__", alter_sys=True)
"""


def test_a_hunt_needs_no_fork() -> None:
    command = [sys.executable, "-c", AS_ON_MACOS, "--seeds", "1", "--jobs", "1"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=True)
    assert done.stdout.startswith("1 seeds, ")
