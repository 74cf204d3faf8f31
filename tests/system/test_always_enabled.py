"""A harmless fault does not excuse an external program that is always enabled."""

import pytest

import decmesh

pytestmark = [pytest.mark.processes, pytest.mark.slow]

PROGRAM = """
import os, runpy
os.environ["DECMESH_BOARDS"] = "python"
from module_agent.firmware.board import Board
Board.enabled = True
runpy.run_module("module_agent", run_name="__main__")
"""
BRIDGED_CUT = {
    "network.spare_links": ["ankle-hip"],
    "event": [{"at_s": 0, "do": "cut", "link": "ankle-hip"}],
}


@pytest.mark.parametrize("fault", [{"link.loss": 0.001}, {"link.delay_ms": 5}, BRIDGED_CUT])
def test_a_program_that_is_always_enabled_fails(tmp_path, fault):
    program = tmp_path / "always_enabled.py"
    program.write_text(PROGRAM)
    settings = {
        "run.duration_s": 0.5,
        "run.tick_ms": 5,
        "election.rounds": 6,
        "board.knee.command": ["{python}", str(program), "{joint}", "--scenario", "{scenario}"],
    }
    check = decmesh.test("paper", set=settings | fault, out=tmp_path / "out").checks[0]
    assert check.status == "fail"
    assert "with several winners; the cause is unknown, check external boards" in check.message
