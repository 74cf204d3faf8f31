"""A user's log and state file survive wherever custom code starts again without a run of its own.

Each law rewrites `log` and counts its starts in `state`, as a law that learns does. It also creates
an entry outside the working folder, which shows how often it has really started.

The perturbed repeats are a part of the follow-up. Only a study's runs compute `astray_deg`.
"""

import json
from collections.abc import Callable
from importlib.util import find_spec
from pathlib import Path
from typing import NamedTuple

import pytest

import decmesh as api
from decmesh.cli.command_table import ENTRIES
from tests.commands import decmesh
from tests.module_agent.step.projects import needs_compiler

PYTHON = """
import os
import subprocess
from pathlib import Path

from decmesh.scenarios.hysteresis import Hysteresis

Path("imports").write_text(Path("imports").read_text() + "+")

class Law:
    def __init__(self, config):
        Path("log").write_text("today")
        Path("state").write_text(str(int(Path("state").read_text()) + 1))
        os.mkdir(Path(STARTS, os.urandom(8).hex()))

    def torque_nm(self, seen):
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s)

class WithProgram(Law):
    def __init__(self, config):
        super().__init__(config)
        subprocess.check_output("echo today > log", shell=True)

class Rule(Hysteresis):
    def __init__(self, config):
        super().__init__(config)
        self.law = Law(config)
"""
C_FILES = r"""
#define _XOPEN_SOURCE 700
#include <stdio.h>
#include <stdlib.h>

static int logged(int tick) {
  static FILE *log;
  static int starts;
  if (!log) {
    char mark[] = STARTS "/XXXXXX";
    FILE *state = fopen("state", "r");
    if (fscanf(state, "%d", &starts) != 1 || !mkdtemp(mark)) abort();
    state = freopen("state", "w", state);
    fprintf(state, "%d", starts + 1);
    fclose(state);
    log = fopen("log", "w");
  }
  fprintf(log, "%d\n", tick);
  fflush(log);
  return starts;
}
"""
C_LAW = """
#include "decmesh_servo.h"

float law(const decmesh_config *config, const decmesh_servo_input *seen) {
  int starts = logged((int)seen->tick);
  float kp = 60.0f + (LEARNS && starts > 0);
  (void)config;
  return -seen->gravity_nm_rad * seen->sway_rad - kp * seen->error_rad - 20 * seen->rate_rad_s;
}
"""
STEP = """
#include "decmesh.h"

void decmesh_step(const decmesh_config *config, const decmesh_inputs *in, decmesh_outputs *out) {
  (void)in, (void)out;
  if (config->board == 0) logged(0);
}
"""
CODE = {
    "python": 'board.{hip}.controller = "law:Law"',
    "program": 'board.{hip}.controller = "law:WithProgram"',
    "rule": 'election.protocol = "law:Rule"',
    "c": 'board.{hip}.controller = "law.c:law"',
    "learning": 'board.{hip}.controller = "learning.c:law"',
    "step": 'board = {{ ankle.source = "step.c", knee.source = "step.c", hip.source = "step.c" }}',
}
SHORT = 'extends = "paper"\nrun = { duration_s = 1, tick_ms = 5 }'
REQUIRED = 'require = ["fell == 0"]'
LATE_LOSS = f'{SHORT}\n{REQUIRED}\nevent = [{{ at_s = 0.9, do = "loss", loss = 0.1 }}]'
LOSSY = f'extends = "wireless"\nrun.duration_s = 0.5\nlink = [{{ loss = 0.4 }}]\n{REQUIRED}'
FALL = (
    'extends = "paper"\nrun = { duration_s = 3, tick_ms = 5 }\n'
    'event = [{ at_s = 0.01, do = "unplug", joint = "knee" }]'
)
BIPED = 'extends = "biped"'
STRESS = "stress robot.toml --workers 1 --runs 6 --only table --rows motor-off"
RUN = "run robot.toml --twin --no-mcap --out first"


class Place(NamedTuple):
    """A command line or a call, and the robot with which it starts custom code again."""

    action: str | Callable[[], object]
    robot: str = SHORT
    code: str = "c"
    has_run: bool = False
    """Whether the action includes one real run."""
    needs_recording: bool = False
    exit_code: int = 0


def check_from_python():
    assert api.Scenario("robot.toml").check().sideways.stable


def run_from_python():
    assert api.run("robot.toml").status == "pass"


PLACES = {
    "follow-up": Place(RUN, LATE_LOSS, has_run=True),
    "repeat without faults": Place(f"{RUN} --set election.rounds=3", LOSSY, has_run=True),
    "repeatability": Place("test robot.toml --workers 1", has_run=True),
    "follow-up with learnt state": Place(RUN, LATE_LOSS, "learning", has_run=True, exit_code=25),
    "explain": Place("explain first --controllers . --runs 2", FALL, needs_recording=True),
    "explain with learnt state": Place(
        "explain first --controllers . --runs 2", FALL, "learning", needs_recording=True
    ),
    "replay": Place("replay first --controllers .", needs_recording=True),
    "replay with learnt state": Place(
        "replay first --controllers .", code="learning", needs_recording=True, exit_code=1
    ),
    "stress": Place(STRESS),
    "stress of a Python law": Place(STRESS, code="python"),
    "tune": Place("tune robot.toml --gains damping", code="python"),
    "first ticks": Place("check robot.toml", code="step"),
    "sideways test": Place("check robot.toml", BIPED),
    "tests of a law": Place("new --tests robot.toml", code="python"),
    "tests of a rule": Place("new --tests robot.toml", code="rule"),
    "decmesh.run": Place(run_from_python, LATE_LOSS, has_run=True),
    "Scenario.check": Place(check_from_python, BIPED, "python"),
    "Scenario.check of a program": Place(check_from_python, BIPED, "program"),
    "Scenario.check of a C law": Place(check_from_python, BIPED),
}
WITHOUT_START = {
    "brake hint": Place(RUN, FALL, has_run=True, exit_code=3),
    "trial runs of check": Place("check robot.toml", code="python"),
    "save": Place("save first", code="python", needs_recording=True),
    "report": Place("report first", FALL, "python", needs_recording=True),
    "deploy": Place("deploy robot.toml --to hosts", code="python"),
}
"""These simulate or import, but construct no custom law beyond that of their run."""
OWN_RUNS = {"board", "plant", "paper", "measure", "study", "conform"}
"""The user asks these commands for runs, each of which writes its files, as `Robot.fork` does."""
NO_RESTART = {
    *("status", "pause", "resume", "step", "pace", "stop", "cut", "heal", "loss", "delay"),
    *("cable-loss", "unplug", "plug", "sensor", "motor", "push", "reference", "tilt", "translate"),
    *("wrench", "load", "unload", "swap", "scenarios", "import", "firmware", "log", "live", "top"),
    *("export", "recover", "doctor", "keys", "help"),
}


def write_project(place, starts):
    starts.mkdir()
    name = json.dumps(str(starts))
    c_files = f"#define STARTS {name}{C_FILES}"
    code = CODE[place.code].format(hip="left_hip" if place.robot == BIPED else "hip")
    files = {
        "law.py": f"STARTS = {name}{PYTHON}",
        "law.c": f"#define LEARNS 0\n{c_files}{C_LAW}",
        "learning.c": f"#define LEARNS 1\n{c_files}{C_LAW}",
        "step.c": f"{c_files}{STEP}",
        "robot.toml": f"{place.robot}\n{code}\n",
        "log": "yesterday",
        "state": "0",
        "imports": "",
    }
    for file, text in files.items():
        Path(file).write_text(text)


def user_files():
    return {name: Path(name).read_text() for name in ("log", "state", "imports")}


def command(line):
    return decmesh(*line.split(), cwd=Path.cwd())


def cases():
    for name, place in (PLACES | WITHOUT_START).items():
        marks = [] if place.code in {"python", "program", "rule"} else [needs_compiler]
        if place.robot == BIPED:
            marks.append(pytest.mark.skipif(not find_spec("mujoco"), reason="needs MuJoCo"))
        yield pytest.param(place, name in PLACES, id=name, marks=marks)


def test_every_command_is_tested_or_declared():
    lines = (place.action for place in (PLACES | WITHOUT_START).values())
    tested = {line.split()[0] for line in lines if isinstance(line, str)}
    assert sorted([*tested, *OWN_RUNS, *NO_RESTART]) == sorted(ENTRIES)


@pytest.mark.slow
@pytest.mark.parametrize(("place", "starts_again"), list(cases()))
def test_the_log_and_the_state_file_survive(place, starts_again, tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    write_project(place, starts := tmp_path / "starts")
    if place.needs_recording:
        command(RUN)
    expected, earlier_starts = user_files(), len([*starts.iterdir()])

    if callable(place.action):
        place.action()
    else:
        result = command(place.action)
        assert result.returncode == place.exit_code, result.stdout + result.stderr

    repeats = len([*starts.iterdir()]) - earlier_starts - place.has_run
    assert (repeats > 0) == starts_again
    if place.has_run:
        found = user_files()
        Path("state").write_text("0")
        Path("robot.toml").write_text(Path("robot.toml").read_text().replace(REQUIRED, ""))
        command("run robot.toml --twin --no-mcap")
        assert found == user_files()
        assert found["state"] == "1"
    else:
        assert user_files() == expected
