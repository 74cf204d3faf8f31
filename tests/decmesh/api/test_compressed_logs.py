"""A compressed log that a law never closes is complete after the run."""

import bz2
import gzip
import lzma
from compression import zstd
from pathlib import Path

import pytest

import decmesh
from tests import commands

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]

FORMATS = gzip, bz2, lzma, zstd
ROBOT = """
extends = "paper"
run = { duration_s = 0.5, tick_ms = 5 }
board.hip.controller = "laws:Law"
"""
UNPLUG = """
event = [{ at_s = 0.2, do = "unplug", joint = "hip", duration_s = 0.1 }]
unattended.how = "braked"
"""
LAWS = """
import bz2, gzip, lzma
from compression import zstd

FORMATS = gzip, bz2, lzma, zstd
LOGS = []


class Law:
    def __init__(self, config):
        LOGS.extend(each.open(f"module.{each.__name__}", "at") for each in FORMATS)
        self.cycle = self
        self.logs = [each.open(f"instance.{each.__name__}", "ab") for each in FORMATS]

    def torque_nm(self, seen):
        for text, binary in zip(LOGS, self.logs):
            print(seen.tick, file=text)
            binary.write(b"%d " % seen.tick)
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s)
"""
TICKS = list(range(100))


def write_project(robot=ROBOT):
    Path("laws.py").write_text(LAWS)
    Path("robot.toml").write_text(robot)


def logged_ticks():
    (content,) = {
        tuple(each.decompress(Path(f"{owner}.{each.__name__}").read_bytes()).split())
        for each in FORMATS
        for owner in ("module", "instance")
    }
    return list(map(int, content))


@pytest.mark.parametrize(
    "command",
    [
        pytest.param("run --no-mcap", marks=pytest.mark.processes),
        "run --no-mcap --twin",
        "test --workers 1",
        "study --seeds 1 --workers 1",
    ],
)
def test_a_command_leaves_complete_logs(command):
    write_project()
    name, *options = command.split()
    done = commands.decmesh(name, "robot.toml", *options, cwd=Path.cwd())
    assert (done.returncode, "cannot write" in done.stderr) == (0, False), done.stderr
    assert logged_ticks() == TICKS


def test_a_script_reads_the_logs_and_keeps_its_own_file_open():
    write_project()
    with gzip.open("own.gz", "wt") as own:
        result = decmesh.run("robot.toml", follow_up=False)
        assert not own.closed
    assert logged_ticks() == TICKS
    assert result.ticks.ticks == len(TICKS)


def test_a_replaced_board_ends_its_logs_before_its_successor_appends():
    write_project(ROBOT + UNPLUG)
    decmesh.run("robot.toml", follow_up=False)
    ticks = logged_ticks()
    assert (ticks[:40], ticks[-1]) == (TICKS[:40], 99)
