"""Notes on rounded delays and on traces."""

from collections.abc import Iterator
from itertools import pairwise

from decmesh.scenario.finding import Finding
from protocol.process.streams import one_line
from protocol.robot.events import LinkChange
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario

SHORTER_BURSTS = "each change of a trace ends a loss burst on its links, so bursts are shorter"


def trace_advice(scenario: Scenario) -> Iterator[str]:
    """Yield a line for each log that should be recorded with another command."""
    if (schedule := scenario.rig.link_schedule) is not None:
        yield from map(one_line, schedule.advice)


def link_notes(scenario: Scenario) -> Iterator[str]:
    """Yield each difference between the links as they were given and as they are simulated."""
    if (schedule := scenario.rig.link_schedule) is None:
        return
    yield from map(one_line, schedule.notes)
    if not (ticks := [step.due_tick for step in LinkTraces(scenario).steps if step.due_tick]):
        return
    actions = *schedule.initial, *(action for _, action in schedule.events)
    if any(isinstance(each, LinkChange) and each.changes.get("burst_start") for each in actions):
        yield SHORTER_BURSTS
    period_ticks = max(board.ticks_per_period or 0 for board in scenario.boards)
    if any(later - earlier < period_ticks for earlier, later in pairwise(ticks)):
        yield (
            "a board applies one change per period, so it can lag behind the trace; increase the"
            " loop rate, or measure less often"
        )


def marked_link_notes(scenario: Scenario) -> Iterator[Finding]:
    """Yield the `link_notes`, with those on the replay of a trace marked as details."""
    schedule = scenario.rig.link_schedule
    details = set(map(one_line, schedule.details if schedule else ()))
    return (Finding(line, is_detail=line in details) for line in link_notes(scenario))
