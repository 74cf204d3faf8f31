"""Upgrade of timed link faults that were stored without their stated durations."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from protocol.robot.events import Command, LinkCommand, LinkRepair, MidwayUnplug
from protocol.robot.link_stack import TraceStep
from protocol.robot.scenario import Scenario

Table = dict[str, Any]
TimedCommand = tuple[int, Command]
EventTables = Callable[[list[TimedCommand], Scenario], Iterable[tuple[Table, Command]]]
"""Converts commands to `[[event]]` tables. That belongs to a higher layer."""


def with_link_durations(
    tables: list[Table], scenario: Scenario, event_tables: EventTables
) -> list[Table]:
    """Join each timed link fault with its end, in the tables of a run without a link schedule."""
    own: list[TimedCommand] = [
        (event.tick, event.command)
        for event in scenario.events
        if isinstance(event.command, LinkCommand)
    ]
    has_heal = any(isinstance(command, LinkRepair) for _, command in own)
    if scenario.rig.link_schedule is not None or has_heal:
        return tables
    apart = [table for entry in own for table, _ in event_tables([entry], scenario)]
    if not all(table in tables for table in apart):
        return tables
    joined = [table for table, _ in event_tables(own, scenario)]
    return [*joined, *(table for table in tables if table not in apart)]


def inferred_durations(schedule: Sequence[TimedCommand]) -> Callable[[int, int], int]:
    """Map the indices of a start and its end to a duration with which the end keeps its tick."""
    turns, free_tick = {}, 0
    for index, (tick, action) in enumerate(schedule):
        if not isinstance(action, TraceStep):
            turns[index] = max(tick, free_tick - isinstance(action, MidwayUnplug))
            free_tick = turns[index] + 1

    def between(start: int, end: int) -> int:
        ticks = schedule[end][0] - schedule[start][0]
        is_full = turns[end] - turns[start] >= ticks
        return ticks if is_full else max(schedule[end][0] - turns[start], 1)

    return between
