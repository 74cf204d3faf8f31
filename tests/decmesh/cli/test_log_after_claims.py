"""After `test`, a log of custom code is that of the own run, although claims start it too."""

import json

import pytest

from tests.commands import decmesh
from tests.module_agent.step.projects import needs_compiler

pytestmark = pytest.mark.slow

PYTHON = """
class Law:
    def __init__(self, config):
        self.log = open(LOG, "a")

    def torque_nm(self, seen):
        print(seen.error_rad, file=self.log)
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60 * seen.error_rad + 20 * seen.rate_rad_s)
"""
C = r"""
#include <stdio.h>
#include "decmesh_servo.h"

float law(const decmesh_config *config, const decmesh_servo_input *seen) {
  static FILE *log;
  (void)config;
  if (!log) log = fopen(LOG, "a");
  fprintf(log, "%.9g\n", seen->error_rad);
  fflush(log);
  return -seen->gravity_nm_rad * seen->sway_rad - 60 * seen->error_rad - 20 * seen->rate_rad_s;
}
"""
ROBOT = """
extends = "paper"
run = {{ duration_s = 0.05, tick_ms = 5 }}
board.ankle.initial_deg = -0.5
board.knee.initial_deg = -1
board.hip = {{ controller = "{law}", initial_deg = 4 }}
tolerate."motor-off hip" = "5ms"
"""
"""The claim must hold: the search of a false one can end with a run without faults."""
TICKS = 10
"""The claim has a trial with a follow-up for nearly every tick."""


@pytest.mark.parametrize(
    ("law", "is_absolute"),
    [("law:Law", False), pytest.param("law.c:law", True, marks=needs_compiler)],
)
def test_the_log_has_only_the_own_run(law, is_absolute, tmp_path):
    (project := tmp_path / "project").mkdir()
    log = (tmp_path if is_absolute else project) / "log"
    name = json.dumps(str(log) if is_absolute else log.name)
    (project / "law.py").write_text(f"LOG = {name}{PYTHON}")
    (project / "law.c").write_text(f"#define LOG {name}{C}")
    (project / "robot.toml").write_text(ROBOT.format(law=law))
    decmesh("run", "robot.toml", "--twin", "--no-mcap", cwd=project)
    expected = log.read_text().splitlines()
    assert len(expected) == TICKS
    log.unlink()

    done = decmesh("test", "robot.toml", "--workers", "1", "--json", cwd=project)

    statuses = [check["status"] for check in json.loads(done.stdout)["checks"]]
    assert statuses == ["pass", "pass"], done.stdout
    assert log.read_text().splitlines() == expected
