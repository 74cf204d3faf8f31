"""The sideways test of two legs with custom code."""

import pytest

import decmesh
from tests.commands import decmesh as command

pytest.importorskip("mujoco")


class FailingRule:
    def __init__(self, config):
        pass

    def vote(self, _now):
        raise RuntimeError("this rule fails")


@pytest.mark.slow
def test_the_sideways_test_runs_a_custom_rule():
    robot = decmesh.Scenario("biped", {"election": "hysteresis:Hysteresis", "event": []})
    assert robot.check().stable is True
    assert robot.changed({"election": {"rule": FailingRule}}).check().sideways.stable is False


@pytest.mark.slow
def test_no_import_skips_the_sideways_test_of_custom_code():
    done = command(
        "check",
        "biped",
        "--set",
        "election.protocol=hysteresis:Hysteresis",
        "--no-import",
        "--json",
    )
    assert "--no-import" in done.stdout


@pytest.mark.slow
def test_the_built_in_board_stands_in_for_a_program_in_the_sideways_test():
    robot = decmesh.Scenario("biped", {"body.board.left_knee.command": ["true"], "run.tick_ms": 5})
    with pytest.warns(UserWarning, match="left_knee"):
        assert robot.check().stable is True
