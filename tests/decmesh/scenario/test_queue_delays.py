"""Faults keep their durations when the commands of a group delay their starts."""

import pytest

import decmesh
from protocol.robot.events import Plug, Unplug

CUT = {"at_s": 0.01, "do": "cut", "link": "knee", "duration_s": 0.02}
SHORT = {"run.duration_s": 0.1}


def outages(robot):
    """Return the ticks from each board's unplug to its plug."""
    robot.step(100)
    events = robot.result()._analysis.trajectory.events
    starts = {event.board: tick for tick, event in events if isinstance(event, Unplug)}
    return [tick - starts[event.board] for tick, event in events if isinstance(event, Plug)]


@pytest.mark.parametrize(("joint", "boards"), [("hip", 1), ("all", 3)])
def test_an_outage_that_waits_for_a_cut_is_not_shortened(joint, boards):
    unplug = {"at_s": 0.01, "do": "unplug", "joint": joint, "duration_s": 0.005}
    assert outages(decmesh.Robot("paper", set=SHORT | {"event": [CUT, unplug]})) == [5] * boards


def test_the_same_holds_for_all_boards_in_a_script():
    robot = decmesh.Robot("paper", set=SHORT)
    robot.step(10)
    robot.do("cut", link="knee", duration_s=0.02)
    robot.unplug("all", duration_s=0.005)
    assert outages(robot) == [5, 5, 5]
