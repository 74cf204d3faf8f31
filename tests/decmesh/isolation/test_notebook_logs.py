"""In a notebook, a follow-up has the state of a control law, and adds nothing to its log."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

TICKS = 200
NOTEBOOK = """
import os
import threading

import decmesh

threading.Thread(target=threading.Event().wait, daemon=True).start()  # As in a Jupyter kernel.
CALLS = []
LOG = os.path.abspath("hip.csv")


class Law:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        CALLS.append(seen.tick)
        with open(LOG, "a") as file:
            print(seen.tick, file=file)
        load = seen.body.supported
        feedback_nm = stiffness() * seen.controlled.rad + 20.0 * seen.rate_rad_s
        return -(load.mass_kg * 9.81 * load.x_m + feedback_nm)


settings = {
    "board.hip.controller": Law,
    "run.duration_s": 1,
    "run.tick_ms": 5,
    "require": ["fell == 0"],
    "event": [{"at_s": 0.9, "do": "loss", "loss": 0.1}],
}
print(decmesh.run("paper", set=settings).status, len(CALLS))
"""
CACHE_AND_IPYTHON = """
import functools, io, sys, types

shell = sys.modules["IPython.core.interactiveshell"] = types.ModuleType("interactiveshell")
shell.io_open = io.open


def open(*arguments):
    return shell.io_open(*arguments)


@functools.cache
def stiffness():
    return 60.0
"""
"""A cell's `open` calls IPython's reference to `io.open`. The cache cannot be sent to a worker."""
CELL_OPEN = """
import io

io_open = io.open


def open(*arguments):
    return io_open(*arguments)


def stiffness():
    return 60.0
"""
"""A cell's `open` is sent to the worker by value, with its reference to `io.open`."""
POOLED_LIBRARY = """
from concurrent.futures import ThreadPoolExecutor

POOL = ThreadPoolExecutor(1)


def stiffness():
    return POOL.submit(float, 60).result()
"""


def run_notebook(folder, first_cell):
    """Return the status, the calls of the law in the kernel, and the rows of its log."""
    (project := folder / "project").mkdir()
    (project / "cells.py").write_text(first_cell + NOTEBOOK)
    environment = os.environ | {"PYTHONPATH": str(folder / "site-packages")}
    command = [sys.executable, "cells.py"]
    status, calls = subprocess.check_output(
        command, cwd=project, env=environment, text=True
    ).split()
    return status, int(calls), len((project / "hip.csv").read_text().splitlines())


def test_a_follow_up_in_the_kernel_does_not_extend_the_log(tmp_path):
    status, calls, rows = run_notebook(tmp_path, CACHE_AND_IPYTHON)
    assert calls > TICKS
    assert (status, rows) == ("pass", TICKS)


def test_the_open_of_a_cell_is_protected_outside_the_kernel(tmp_path):
    assert run_notebook(tmp_path, CELL_OPEN) == ("pass", TICKS, TICKS)


def test_a_library_with_a_thread_pool_is_followed_up_outside_the_kernel(tmp_path):
    (tmp_path / "site-packages").mkdir()
    (tmp_path / "site-packages/pooled.py").write_text(POOLED_LIBRARY)
    assert run_notebook(tmp_path, "from pooled import stiffness") == ("pass", TICKS, TICKS)


LIMP_LATER = """
import threading

import decmesh
import numpy as np

threading.Thread(target=threading.Event().wait, daemon=True).start()
{assignment}
TABLE = np.ones(2)
VIEW = TABLE[1:]


class Law:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        TABLE[1] = seen.tick <= 300
        load, scale = seen.body.supported, {scale} if seen.tick > 300 else 1.0
        gravity_nm = load.mass_kg * 9.81 * load.x_m
        return -scale * (gravity_nm + 60 * seen.error_rad + 20 * seen.rate_rad_s)


keys = {{"board.hip.controller": Law, "run.duration_s": 1, "run.tick_ms": 5}}
print(decmesh.run("paper", set=keys, follow_up={follow_up}).status)
"""


@pytest.mark.parametrize(
    ("assignment", "scale", "follow_up", "status"),
    [
        ("np.LATER = 0.0", "getattr(np, 'LATER', 1.0)", True, "fail"),
        ("np.LATER = 0.0", "getattr(np, 'LATER', 1.0)", None, "inconclusive"),
        ("SCALE = 0.0", "globals().get('SCALE', 1.0)", True, "fail"),
        ("", "float(VIEW[0])", None, "fail"),
    ],
)
def test_a_notebook_does_not_pass_a_hip_that_goes_limp(
    tmp_path, assignment, scale, follow_up, status
):
    cell = LIMP_LATER.format(assignment=assignment, scale=scale, follow_up=follow_up)
    output = subprocess.check_output([sys.executable, "-c", cell], cwd=tmp_path, text=True)
    assert output.strip() == status
