"""A control law in C in real processes, from the command line."""

import json
import os

import pytest

from protocol.process.cache_folder import CACHE
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.bodies.robot_import.models import WALKER, path_of
from tests.module_agent.step.projects import needs_compiler

pytest.importorskip("mujoco")
pytestmark = [pytest.mark.processes, needs_compiler]

ROBOT = """\
extends = "../walker.toml"
controller = { leg_joint = "servo.c:torque_nm" }

[[link]]
link = "all"
loss = 0.1
"""
PRINTING_LAW = """\
#include "decmesh_servo.h"
#include <stdio.h>

float law(const decmesh_config *config, const decmesh_servo_input *seen) {
  static int calls;
  if (calls++ == 0)
    puts("first call");
  return -config->torque_limit_nm * seen->error_rad;
}
"""
GAIN = "= seen->kp_nm_rad"
INTEGRAL = "seen->ki_nm_rad_s * integral;"


def test_an_imported_robot_passes_with_its_law_and_fails_with_a_flipped_gain(tmp_path):
    def command(line, *more):
        environment = os.environ | {CACHE: str(tmp_path / "cache")}
        return decmesh(*line.split(), *more, cwd=tmp_path, env=environment)

    def state_sha256(name, *options):
        result = command(f"run knee/robot.toml --duration 1 --out {name}", *options)
        assert result.returncode == ExitCode.OK, result.stderr
        assert "stuck" not in result.stderr
        return json.loads((tmp_path / name / "summary.json").read_text())["state_sha256"]

    assert command("import --out walker.toml", path_of(WALKER)).returncode == ExitCode.OK
    assert command("firmware knee --template servo").returncode == ExitCode.OK
    (tmp_path / "knee/robot.toml").write_text(ROBOT)

    assert state_sha256("processes") == state_sha256("twin", "--twin", "--no-mcap")
    assert command("replay processes --controllers knee").returncode == ExitCode.OK
    passed = command("test knee/robot.toml")
    assert passed.returncode == ExitCode.OK, passed.stdout

    law = tmp_path / "knee/servo.c"
    source = law.read_text()
    assert GAIN in source
    law.write_text(source.replace(GAIN, "= -seen->kp_nm_rad"))
    failed = command("test knee/robot.toml")
    assert failed.returncode == ExitCode.VIOLATED, failed.stdout
    assert "[fall]" in failed.stdout

    assert INTEGRAL in source  # With this factor, the sway stays below 2° in the follow-up.
    law.write_text(source.replace(INTEGRAL, f"-0.8f * {INTEGRAL}"))
    slowly_unstable = command("test knee/robot.toml")
    assert slowly_unstable.returncode == ExitCode.VIOLATED, slowly_unstable.stdout
    assert "growing-sway" in slowly_unstable.stdout


@pytest.mark.parametrize("options", [[], ["--twin"], ["--rate", "200"]], ids=str)
def test_the_output_of_a_law_is_recorded(tmp_path, options):
    (tmp_path / "law.c").write_text(PRINTING_LAW)
    settings = "--duration", "0.2", "--set", "board.knee.controller=law.c:law"
    decmesh("run", "paper", *settings, *options, "--out", "run", cwd=tmp_path)
    lines = json.loads(decmesh("log", tmp_path / "run", "--json").stdout)["lines"]
    assert {(line["joint"], line["text"]) for line in lines} == {("knee", "first call")}
