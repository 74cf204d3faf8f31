"""A link schedule lies outside the digest, so it counts only if it gives the resolved events."""

import pytest
from msgspec.structs import replace

from decmesh.scenario.load import load
from plant_server.session.link_actions import link_actions
from protocol.robot.events import LinkChange, Push
from protocol.robot.link_stack import LinkSchedule, LinkStack, timed_fault
from protocol.robot.scenario import ScenarioEvent

CUT = LinkChange(((0, 1),), {"cut": 1.0})
START, END = timed_fault(CUT, 1)
ACTIONS = (5, START), (9, END)


@pytest.mark.parametrize(
    ("schedule", "is_used"),
    [
        (LinkSchedule((), ACTIONS), True),
        (LinkSchedule((LinkChange(((0, 2),), {"cut": 1.0}),), ACTIONS), False),
        (LinkSchedule((LinkChange(((1, 2),), {"cut": 1.0}),), ACTIONS), False),
        (LinkSchedule((), ACTIONS[:1]), False),
        (LinkSchedule((), ((5, START), (8, END))), False),
        (LinkSchedule((), (*ACTIONS, (12, CUT))), False),
    ],
    ids=["equal", "unknown link", "initial fault", "too few", "other tick", "too many"],
)
def test_a_schedule_must_give_exactly_the_resolved_events(schedule, is_used):
    scenario = load("paper")
    stack, push = LinkStack(scenario.adjacency, ()), (20, Push(0, 1.0, 1))
    plain = [(tick, command) for tick, action in ACTIONS for command in stack.apply(action)]
    events = tuple(ScenarioEvent(*event) for event in [*plain, push])
    scenario = replace(scenario, events=events, rig=replace(scenario.rig, link_schedule=schedule))
    assert link_actions(scenario) == ((), (*(ACTIONS if is_used else plain), push))
