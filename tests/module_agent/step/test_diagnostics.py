"""Errors in a step board's code are reported before they reach a real bus."""

import pytest
import typer

import decmesh
from decmesh.cli.check import check
from decmesh.cli.conform import conform
from decmesh.recording.as_scenario import _needs
from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError
from tests.module_agent.step.projects import needs_compiler, project  # noqa: F401

# ruff: noqa: F811 - the fixture is imported

SOURCE = """#include "decmesh.h"
void decmesh_step(const decmesh_config *config, const decmesh_inputs *in, decmesh_outputs *out) {
  int unused, data[7] = {config->board};
  decmesh_send(out, 0x123, data, sizeof data);
  decmesh_send(out, 0x124, "same", 4);
  decmesh_send(out, 0x200 + config->board, data, 4);
  for (uint32_t i = 0; i < in->frame_count; i++)
    if (in->frames[i].id == 0x123 && (in->frames[i].size != 32 || in->frames[i].data[31]))
      __builtin_trap();
}
"""


@pytest.mark.slow
@needs_compiler
def test_frames_are_padded_and_a_run_prints_warnings(project, capsys):
    (project / "board.c").write_text(SOURCE)
    result = decmesh.run(str(project / "robot.toml"), set={"run.duration_s": 0.01})
    assert "controller-fault" not in {verdict.kind for verdict in result.verdicts}
    (shared,) = (verdict for verdict in result.verdicts if verdict.kind == "shared-identifier")
    assert shared.message.startswith("ankle, knee, hip sent the identifier 0x123 ")
    assert capsys.readouterr().err.count("warning: unused variable") == 1


@pytest.mark.slow
@needs_compiler
def test_check_reports_a_fault_of_the_first_step(project):
    with pytest.raises(ScenarioError, match=r"board\.knee: faults in tick .* has 32 bytes"):
        check(str(project / "robot.toml"), ["bus.kind=can"])


def test_conform_rejects_a_source(project):
    with pytest.raises(typer.BadParameter, match="is a C source"):
        conform(str(project / "board.c"), "knee")


def test_a_saved_scenario_names_shared_firmware_once(project):
    (line,) = _needs(load(str(project / "robot.toml"), []))
    assert line.startswith("ankle, knee, hip need the firmware ")
