"""A harmless fault does not excuse an external program that is always enabled."""

import json

import pytest

import decmesh as api
from tests.commands import decmesh

pytestmark = [pytest.mark.processes, pytest.mark.slow]

PROGRAM = """
import os, runpy
os.environ["DECMESH_BOARDS"] = "python"
from module_agent.firmware.board import Board
Board.enabled = True
runpy.run_module("module_agent", run_name="__main__")
"""
ROBOT = ["run.duration_s=0.5", "run.tick_ms=5", "election.rounds=6"]
BRIDGED_CUT = ['network.spare_links=["ankle-hip"]', 'event=[{at_s=0,do="cut",link="ankle-hip"}]']


@pytest.mark.parametrize("fault", [["link.loss=0.001"], ["link.delay_ms=5"], BRIDGED_CUT])
def test_a_program_that_is_always_enabled_fails(tmp_path, fault):
    program, out = tmp_path / "always_enabled.py", tmp_path / "out"
    program.write_text(PROGRAM)
    command = ["{python}", str(program), "{joint}", "--scenario", "{scenario}"]
    settings = [*ROBOT, *fault, f"board.knee.command={json.dumps(command)}"]
    decmesh("run", "paper", "--out", str(out), *(f"--set={each}" for each in settings))
    result = api.load(out)
    (warning,) = (each for each in result.verdicts if each.kind == "failed-elections")
    assert result.status == "fail"
    assert "with several winners; the cause is unknown, check external boards" in warning.message
