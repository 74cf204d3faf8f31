"""The repeat without faults neither replaces a program's log nor changes the state of a class."""

import json
from pathlib import Path

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.repeats import follow_up_run
from protocol.robot.scenario import ScenarioError
from tests.commands import decmesh
from tests.decmesh.emulation import needs_linux
from tests.module_agent.step.projects import needs_compiler

pytestmark = pytest.mark.usefixtures("_in_empty_folder")
TICKS = 1000
PROGRAM = """
import json, sys

for line in sys.stdin:
    message, reply = json.loads(line), {}
    if message["type"] == "start":
        log = open(LOG, "w", buffering=BUFFERING)
        with open(STARTS[::-1], "a") as starts:
            print("start", file=starts)
    else:
        load, error_rad = message["supported"], message["error_rad"]
        print(error_rad, file=log)
        law_nm = 60 * error_rad + 20 * message["rate_rad_s"]
        reply["torque_nm"] = -load["mass_kg"] * 9.81 * load["x_m"] - law_nm
    print(json.dumps(reply), flush=True)
"""
LAW = """
import numpy

class Servo:
    def __init__(self, config):
        self.tick_s = config.tick_s

    def torque_nm(self, seen):
        state, load = {state}, seen.body.supported
        state["sum_nm"] = state.get("sum_nm", 0.0) + 100 * seen.error_rad * self.tick_s
        law_nm = 60 * seen.error_rad + 20 * seen.rate_rad_s + state["sum_nm"]
        return -load.mass_kg * 9.81 * load.x_m - law_nm
"""
C_LAW = r"""
#include <stdio.h>
#include "decmesh_servo.h"

float law(const decmesh_config *config, const decmesh_servo_input *seen) {
  static FILE *log;
  (void)config;
  if (!log) log = fopen(LOG, "w");
  fprintf(log, "%g\n", seen->error_rad);
  fflush(log);
  return -seen->gravity_nm_rad * seen->sway_rad - 60 * seen->error_rad - 20 * seen->rate_rad_s;
}
"""
IN_GLOBAL, IN_LIBRARY = "globals()", "vars(numpy)"
REQUIRED = "--require", "fell == 0"
UNPLUG = "event=[{at_s=0.29, do='unplug', joint='knee'}]"


def program(log: str = "hip.log", buffering: int = 1, joint: str = "hip") -> str:
    # A temporary path can be too long for a parameter. The file that counts the starts has a
    # computed path, because one that the code names is restored after each repeat.
    constants = log, str(Path("starts").absolute())[::-1], buffering
    Path("agent.py").write_text(f"LOG, STARTS, BUFFERING = {constants!r}{PROGRAM}")
    params = 'command = "{python} agent.py"'
    return f'board.{joint} = {{ controller = "program:Program", params = {{ {params} }} }}'


def law(state: str = IN_GLOBAL) -> str:
    Path("law.py").write_text(LAW.format(state=state))
    return 'board.hip.controller = "law:Servo"'


def c_law(log: str = "hip.log") -> str:
    Path("law.c").write_text(f"#define LOG {json.dumps(log)}{C_LAW}")
    return 'board.hip.controller = "law.c:law"'


def robot(*boards: str) -> str:
    lines = 'extends = "wireless"', "run.duration_s = 1", "link = [{ loss = 0.4 }]", *boards
    Path("robot.toml").write_text("\n".join(lines))
    return "robot.toml"


def status(file: str, *options: str) -> str:
    decmesh("run", file, "--twin", "--no-mcap", "--out", "judged", *options, cwd=Path.cwd())
    return json.loads(Path("judged/summary.json").read_text())["status"]


def test_only_a_robot_whose_laws_all_start_afresh_has_its_repeat_first():
    robots = [(), (program(),), (law(),), (law(), program(joint="knee"))]
    are_first = [follow_up_run._starts_afresh(load(robot(*each))) for each in robots]
    assert are_first == [False, True, False, False]


@pytest.mark.slow
@pytest.mark.parametrize(("is_absolute", "buffering"), [(True, 1), (True, 1 << 16), (False, 1)])
def test_the_log_of_a_program_begins_with_the_run(is_absolute, buffering):
    log = Path("hip.log").absolute() if is_absolute else Path("hip.log")
    file = robot(program(str(log), buffering))
    decmesh("run", file, "--twin", "--no-mcap", cwd=Path.cwd())
    own_lines = log.read_text().splitlines()
    Path("starts").unlink()
    assert status(file, *REQUIRED) == "pass"
    assert len(own_lines) >= TICKS
    assert log.read_text().splitlines()[:TICKS] == own_lines[:TICKS]
    assert len(Path("starts").read_text().splitlines()) == 3


@pytest.mark.slow
@pytest.mark.parametrize("code", [pytest.param(c_law, marks=needs_compiler), program])
@pytest.mark.parametrize("command", [("run", "--twin", "--no-mcap"), ("test", "--workers=1")])
def test_a_log_at_an_absolute_path_begins_with_the_run_of_the_command(code, command):
    log = Path("hip.log").absolute()
    file = robot(code(str(log)), "election.rounds = 3")
    decmesh("run", file, "--twin", "--no-mcap", cwd=Path.cwd())
    own_lines = log.read_text().splitlines()
    log.unlink()
    robot(code(str(log)), "election.rounds = 3", 'require = ["fell == 0"]')
    assert decmesh(*command, file, cwd=Path.cwd()).returncode == 0
    assert len(own_lines) >= TICKS
    assert log.read_text().splitlines()[:TICKS] == own_lines[:TICKS]


@pytest.mark.slow
@pytest.mark.parametrize("code", [law, program])
@pytest.mark.parametrize(("rounds", "expected"), [(2, "fail"), (3, "pass")])
def test_the_repeat_decides_for_a_robot_with_custom_code(code, rounds, expected):
    assert status(robot(code()), *REQUIRED, f"--set=election.rounds={rounds}") == expected


@pytest.mark.slow
@needs_linux("forks")
def test_a_class_that_keeps_its_state_in_a_library_passes():
    assert status(robot(law(IN_LIBRARY)), *REQUIRED, "--set=election.rounds=3") == "pass"


@pytest.mark.slow
@pytest.mark.parametrize(("events", "expected"), [([UNPLUG], "fail"), ([], "inconclusive")])
def test_an_error_of_the_first_repeat_hides_no_later_fall(events, expected, monkeypatch):
    def fail(*_arguments, **_options):
        raise ScenarioError("no such robot")

    monkeypatch.setattr(follow_up_run, "failures_without_faults", fail)
    monkeypatch.setattr(follow_up_run, "_starts_afresh", lambda _scenario: True)
    run = simulated(load("wireless", ["run.duration_s=0.3", "link.loss=0.6", *events]))
    analysis = RunAnalysis(run, follow_up=FollowUpPolicy.TEST)
    assert analysis.follow_up_plan().repeats_elections
    assert (analysis.status, analysis.follow_up.fell) == (expected, bool(events))
