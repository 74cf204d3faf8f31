"""The printed compiler command stops a write beyond an array, and the failure names its line."""

import re
import shlex
import shutil

import pytest

from decmesh.generated_tests.sanitizer import REQUIRED, sanitizing_compiler
from protocol.process.exit_codes import ExitCode
from tests.decmesh.generated_tests.projects import run_tests

pytestmark = pytest.mark.slow

ROBOT = """extends = "chain"
body.modules = 1
socket = []
controller = { j1 = "servo.c:torque_nm" }
"""
SERVO = """#include "decmesh_servo.h"
enum { TAPS = 4 };
typedef struct { int next; float rates[TAPS]; } Average;
static Average filters[2];
static float rates[TAPS];

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  (void)config;
  Average *filter = &filters[0];
  ARRAY[filter->next] = seen->rate_rad_s;
  filter->next = filter->next >= LAST ? 0 : filter->next + 1;
  float sum = 0;
  for (int i = 0; i < TAPS; i++)
    sum += filter->rates[i] + rates[i];
  int milli = (int)(1000 * seen->error_rad);
  float spring_nm = seen->gravity_nm_rad * seen->sway_rad + seen->kp_nm_rad * 0.001f * milli;
  return -(spring_nm + seen->kd_nm_s_rad * sum / TAPS);
}
"""
WRITE_LINE = "10"


@pytest.fixture(params=["gcc", "clang"])
def compiler(request, monkeypatch):
    """Set CC as the printed command does."""
    if not shutil.which(request.param):
        pytest.skip(f"needs {request.param}")
    monkeypatch.setenv("CC", request.param)
    command = sanitizing_compiler()
    monkeypatch.setenv("CC", command)
    return command


def run_servo(folder, array, last):
    (folder / "robot.toml").write_text(ROBOT)
    (folder / "servo.c").write_text(SERVO.replace("ARRAY", array).replace("LAST", last))
    return run_tests(folder, "robot.toml")


@pytest.mark.parametrize("array", ["rates", "filter->rates"])
def test_a_write_beyond_an_array_fails_in_its_line(tmp_path, compiler, array):
    result = run_servo(tmp_path, array, "TAPS")
    assert result.returncode == ExitCode.VIOLATED, result.stdout
    if compiler.startswith("gcc") or "-fno-sanitize-merge" in compiler:
        assert re.findall(r"servo\.c:(\d+)", result.stdout)[0] == WRITE_LINE


@pytest.mark.usefixtures("compiler")
def test_correct_code_passes_without_a_compiler_warning(tmp_path):
    result = run_servo(tmp_path, "filter->rates", "TAPS - 1")
    assert result.returncode == ExitCode.OK, result.stdout
    assert "warning" not in result.stderr


def test_no_flag_is_added_twice(compiler):
    assert sanitizing_compiler() == compiler


@pytest.mark.parametrize(("rejected", "flags"), [("-fno-*|*strict*", REQUIRED), ("-fsan*", None)])
def test_only_accepted_flags_are_added(tmp_path, monkeypatch, rejected, flags):
    script = tmp_path / "old compiler"
    script.write_text(f"for flag; do case $flag in {rejected}) exit 1; esac; done")
    monkeypatch.setenv("CC", shlex.join(["sh", str(script)]))
    assert sanitizing_compiler() == (flags and shlex.join(["sh", str(script), *flags]))
