"""The log of a Python law has each tick once, however the law and its file reach the run."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.commands import decmesh

pytestmark = pytest.mark.slow

ROBOT = 'extends = "paper"\nrun = { duration_s = 0.5, tick_ms = 5 }\n'
LAWS = """
import csv

LOG = open("module.csv", "a")


class Law:
    def __init__(self, config):
        self.cycle = self
        self.rows = csv.writer(open("instance.csv", "a"))

    def torque_nm(self, seen):
        print(seen.tick, file=LOG)
        self.rows.writerow([seen.tick])
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s)
"""
SCRIPT = """
import os
import decmesh
{law}

if __name__ == "__main__":
    hip = {{"board.hip.controller": Law}}
    {call}
    os._exit(0)  # The logs must be complete without Python's shutdown.
"""
UNPLUG = """
event = [
    { at_s = 0.2, do = "unplug", joint = "hip" },
    { at_s = 0.3, do = "plug", joint = "hip" },
]
unattended.how = "braked"
"""
NAMED = 'board.hip.controller = "laws:Law"\n'
TICKS = list(range(100))
CALLS = {
    "run": 'decmesh.run("robot.toml", set=hip, follow_up=False)',
    "verdict": 'decmesh.run("robot.toml", set=hip).status',
    "follow-up": 'decmesh.run("robot.toml", set=hip, follow_up=True).status',
    "steps": 'robot = decmesh.Robot("robot.toml", set=hip); robot.step(40); robot.step(60)',
    "study": 'decmesh.study("robot.toml", set=hip, seeds=1, workers=1)',
    "named": 'decmesh.run("named.toml", follow_up=True)',
}


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("laws.py").write_text(LAWS)
    Path("robot.toml").write_text(ROBOT)
    Path("named.toml").write_text(ROBOT + NAMED)


def run_script(call, law="from laws import Law"):
    Path("script.py").write_text(SCRIPT.format(law=law, call=call))
    done = subprocess.run(
        [sys.executable, "script.py"], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    assert "Warning" not in done.stderr


def logged_ticks():
    first, second = (Path(name).read_text().split() for name in ("module.csv", "instance.csv"))
    assert first == second
    return list(map(int, first))


@pytest.mark.parametrize("name", CALLS)
def test_the_logs_of_an_imported_class_are_complete(name):
    run_script(CALLS[name])
    assert logged_ticks() == TICKS


@pytest.mark.parametrize("name", ["verdict", "follow-up", "steps"])
def test_the_logs_of_the_scripts_own_class_are_complete(name):
    run_script(CALLS[name], LAWS)
    assert logged_ticks() == TICKS


@pytest.mark.parametrize("name", ["follow-up", "study"])
def test_no_fork_repeats_a_header_that_the_script_has_buffered(name):
    run_script(f"import laws; print(-1, file=laws.LOG); {CALLS[name]}; laws.LOG.close()")
    assert sorted(map(int, Path("module.csv").read_text().split())) == [-1, *TICKS]


def test_the_logs_of_a_replaced_class_object_are_complete():
    Path("robot.toml").write_text(ROBOT + UNPLUG)
    run_script(CALLS["run"])
    ticks = logged_ticks()
    assert (ticks[:40], ticks[-1]) == (TICKS[:40], 99)


def test_the_logs_of_a_test_are_complete():
    assert decmesh("test", "named.toml", "--workers", "1", cwd=Path.cwd()).returncode == 0
    assert logged_ticks() == TICKS


@pytest.mark.parametrize("options", [[], ["--twin"]])
def test_an_unplug_loses_no_line(options):
    Path("named.toml").write_text(ROBOT + NAMED + UNPLUG)
    decmesh("run", "named.toml", "--no-follow-up", "--no-mcap", *options, cwd=Path.cwd())
    ticks = logged_ticks()
    assert (ticks[:40], ticks[-1]) == (TICKS[:40], 99)
