"""The conditions that a scenario's links have in addition to their traces."""

from protocol.robot.link_stack import LinkSchedule, LinkStack, TraceStep
from protocol.robot.scenario import Scenario


def constant_links(scenario: Scenario) -> LinkStack:
    """Return the initial links of a scenario with traces, without their first samples."""
    initial = (scenario.rig.link_schedule or LinkSchedule()).initial
    return LinkStack(scenario.adjacency, (e for e in initial if not isinstance(e, TraceStep)))
