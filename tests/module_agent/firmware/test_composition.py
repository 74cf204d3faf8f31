"""A board runs the code of a feature only if its scenario selects that feature."""

import pytest

from decmesh.scenario.load import load
from module_agent.assembly import assemble
from module_agent.firmware.config import board_config

PAPER = {"JointSensors", "BodyRouter", "DelayLine", "PlainVoter", "ErrorSwitch", "Servo"}
SUPERVISED = {"SupervisedDelayLine", "SupervisedVoter", "SupervisedError", "SupervisedServo"}


def outer_parts(name, joint, *settings):
    board = assemble(board_config(load(name, settings), joint), run_id=2**31, incarnation=1)
    parts = [board.delay_line, board.voter, board.error_source, board.servo]
    parts += [*board.sensors, *board.inbox.listeners, *board.output_filters]
    return {type(part).__name__ for part in parts}


@pytest.mark.parametrize("joint", ["ankle", "knee", "hip"])
def test_a_board_of_the_paper_has_only_the_parts_of_the_paper(joint):
    assert outer_parts("paper", joint) == PAPER


def test_the_fail_operational_mode_adds_only_its_own_parts():
    added = outer_parts("survivor", "knee") - PAPER
    assert added == {*SUPERVISED, "PresenceSensor"}


def test_spare_links_add_only_their_own_part():
    assert outer_parts("paper", "knee", 'network.spare_links=["ankle-hip"]') - PAPER == {"Detours"}
