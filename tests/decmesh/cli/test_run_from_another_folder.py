"""The verdict and the hints of a run with custom code do not depend on the working folder."""

import json
import shlex

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

pytestmark = pytest.mark.slow

SERVO = """
class Servo:
    def __init__(self, config): ...
    def torque_nm(self, seen):
        mass, x, y, _, _ = seen.body.supported
        return -mass * ((x * x + y * y) * (40 * seen.error_rad + 12 * seen.rate_rad_s) + 9.81 * x)
"""
ROBOT = """
extends = "paper"
controller = { hip = "mine:Servo" }
run.duration_s = 1
event = [{ at_s = 0.6, do = "unplug", joint = "knee" }]
"""


def test_the_follow_up_and_explain_find_a_controller_beside_its_scenario(tmp_path):
    folder = tmp_path / "my robot"
    folder.mkdir()
    (folder / "mine.py").write_text(SERVO)
    (folder / "robot.toml").write_text(ROBOT)
    options = "--twin", "--strict", "--out", "out"
    run = decmesh("run", "my robot/robot.toml", *options, cwd=tmp_path)
    assert json.loads((tmp_path / "out/summary.json").read_text())["status"] == "fail"
    assert "after the end of the run" in " ".join(run.stdout.split())
    _, _, hint = run.stdout.partition("Find the decisive events with: decmesh ")
    explained = decmesh(*shlex.split(hint.splitlines()[0]), "--runs=2", cwd=tmp_path)
    assert explained.returncode == ExitCode.OK, explained.stderr
