"""The note on custom code that gives other outputs in a second run."""

import json
import shutil
from dataclasses import replace

import numpy as np
import pytest

import decmesh
from decmesh.evaluation.repeat_case import RepeatCase, difference_of
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.repeats.repeatability import NOT_REPEATABLE, first_difference
from tests.commands import decmesh as command

pytestmark = pytest.mark.slow
SERVO = """
import os, random, time
import numpy as np

class Servo:
    def __init__(self, config):
        self.seeded = random.Random(1)
        os.mkdir(f"{{os.path.dirname(__file__)}}/started-{{time.monotonic_ns()}}")

    def torque_nm(self, seen):
        load, error = seen.body.supported, seen.error_rad
        law_nm = -(load.mass_kg * 9.81 * load.x_m + 60 * error + 20 * seen.rate_rad_s)
        return law_nm + 1e-6 * ({extra})
"""
C_SERVO = """
#include <stdlib.h>
#include <time.h>
#include "decmesh_servo.h"
float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  static int seeded;
  if (!seeded++) srand(%s);
  return -60 * seen->error_rad - 20 * seen->rate_rad_s + 1e-3f * (rand() %% 1000);
}
"""
FALL = 'event = [{at_s = 0.01, do = "unplug", joint = "knee"}]\nrun.duration_s = 2'


def robot(folder, extra, keys="run.duration_s = 0.3"):
    module = f"servo_{folder.name}"
    (folder / f"{module}.py").write_text(SERVO.format(extra=extra))
    file = folder / "robot.toml"
    file.write_text(f'extends = "paper"\ncontroller.hip = "{module}:Servo"\n{keys}\n')
    return file


def test_the_first_changed_output_is_found():
    run, random = simulated(load("paper", ["run.duration_s=0.1"])), np.random.default_rng(0)
    run.asked_nm[0] = np.nan
    assert first_difference(run, run.rows(slice(0, 50))) is None
    for name in ("asked_nm", "urgency", "enabled") * 5:
        tick, board = random.integers(1, 100), random.integers(3)
        changed = getattr(run, name).copy()
        changed[tick, board] += 1
        changed[tick + 1 :] += 1
        assert first_difference(run, replace(run, **{name: changed})) == (run.joints[board], tick)


@pytest.mark.parametrize("source", ["time.monotonic() % 1", "random.random()", "np.random.rand()"])
def test_a_late_difference_has_its_board_and_tick(tmp_path, source):
    scenario = load(str(robot(tmp_path, f"{source} if seen.tick >= 250 else 0")))
    assert difference_of(RepeatCase(scenario).evaluate()) == ("hip", 250)


@pytest.mark.skipif(not shutil.which("cc"), reason="needs a C compiler")
@pytest.mark.parametrize(("seed", "differs"), [("time(NULL)", True), ("1", False)])
def test_a_seed_from_whole_seconds_is_found(tmp_path, seed, differs):
    (tmp_path / "servo.c").write_text(C_SERVO % seed)
    settings = ["run.duration_s=0.05", f"board.hip.controller={tmp_path}/servo.c:torque_nm"]
    judged = RepeatCase(load("paper", settings)).evaluate()
    assert (judged.error, difference_of(judged) is not None) == (None, differs)


def test_a_python_law_that_reads_whole_seconds_is_found(tmp_path):
    scenario = load(str(robot(tmp_path, "int(time.time()) % 1000", "run.duration_s = 0.01")))
    assert difference_of(RepeatCase(scenario).evaluate()) is not None


@pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")
def test_repeatable_code_gets_no_note_and_no_further_run(tmp_path):
    result = decmesh.test(robot(tmp_path, "self.seeded.random()"), out=tmp_path / "out", workers=1)
    assert NOT_REPEATABLE not in str(result)
    assert len([*tmp_path.glob("started-*")]) == 2  # The run and its follow-up.


def test_the_note_keeps_the_verdict_and_returns_when_a_test_resumes(tmp_path):
    robot(tmp_path, "random.random() if seen.tick >= 250 else 0")
    options = "test", "robot.toml", "--out", "out", "--json", "--junit", "junit.xml", "--workers=1"
    first = command(*options, cwd=tmp_path)
    starts = {*tmp_path.glob("started-*")}
    second = command(*options, cwd=tmp_path)
    assert {*tmp_path.glob("started-*")} > starts
    for done in (first, second):
        (note,) = (note for note in json.loads(done.stdout)["notes"] if NOT_REPEATABLE in note)
        assert (done.returncode, "hip first differs in tick 250" in note) == (0, True)
    assert note in (tmp_path / "junit.xml").read_text()


@pytest.mark.usefixtures("_in_empty_folder")
def test_a_fall_that_did_not_repeat_says_so(tmp_path):
    file = robot(tmp_path, "np.random.rand()", FALL)
    result = decmesh.test(file, out=tmp_path / "test", workers=1)
    assert "did not repeat" in result.checks[0].reasons[-1]
    stress = decmesh.stress(file, out=tmp_path / "stress", workers=1)
    assert stress.notes[0].startswith(NOT_REPEATABLE)
    assert "did not repeat" in stress.baseline.messages[-1]
    assert "did not repeat" in stress.baseline.scenario.read_text()
    done = command("explain", "robot.toml", "--runs", "2", "--json", cwd=tmp_path)
    assert json.loads(done.stdout)["notes"][0].startswith(NOT_REPEATABLE)


def test_explain_compares_the_repeat_of_a_recording(tmp_path):
    robot(tmp_path, "random.random()", FALL)
    command("run", "robot.toml", "--twin", "--out", "run", cwd=tmp_path)
    done = command("explain", "run", "--controllers", ".", "--runs", "2", cwd=tmp_path)
    assert (done.returncode, f"Note: {NOT_REPEATABLE}" in done.stdout) == (0, True)
