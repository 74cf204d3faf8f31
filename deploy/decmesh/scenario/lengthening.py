"""A resolved scenario with another duration."""

from operator import attrgetter

from msgspec.structs import replace

from protocol.robot.scenario import ConflictError, Scenario


def lengthened(scenario: Scenario, ticks: int) -> Scenario:
    """Return a scenario that lasts `ticks` in total, in which each timed fault still ends on time.

    Replacing `run.ticks` alone would make an outage permanent that ends at or after the former end.
    Raises `ConflictError` if the scenario cannot last so long.
    """
    plugs = scenario.rig.late_plugs
    events = (*scenario.events, *(plug for plug in plugs if plug.tick < ticks))
    return replace(
        scenario,
        run=replace(scenario.run, ticks=ticks),
        rig=replace(scenario.rig, late_plugs=tuple(plug for plug in plugs if plug.tick >= ticks)),
        events=tuple(sorted(events, key=attrgetter("tick"))),
    )


def is_lengthened(longer: Scenario, scenario: Scenario) -> bool:
    """Return whether a run of a scenario can continue as `longer`.

    With an event for the leader, the plant postpones the plugs that it has queued from the start.
    """
    if scenario.rig.late_plugs and scenario.leader_events:
        return False
    try:
        return longer == lengthened(scenario, longer.run.ticks)
    except ConflictError:
        return False


def can_last(scenario: Scenario, ticks: int) -> bool:
    """Return whether a scenario is valid with this duration."""
    try:
        lengthened(scenario, ticks)
    except ConflictError:
        return False
    return True
