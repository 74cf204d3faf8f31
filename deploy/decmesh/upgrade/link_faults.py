"""Upgrade of link faults that were recorded without `rig.link_schedule`, as two events each."""

from collections.abc import Callable, Iterable
from typing import Any

from protocol.robot.events import Command, LinkCommand, LinkRepair
from protocol.robot.scenario import Scenario

Table = dict[str, Any]
TimedCommand = tuple[int, Command]
EventTables = Callable[[list[TimedCommand], Scenario], Iterable[tuple[Table, Command]]]
"""Converts commands to `[[event]]` tables. That belongs to a higher layer."""


def with_link_durations(
    tables: list[Table], scenario: Scenario, event_tables: EventTables
) -> list[Table]:
    """Join each timed link fault among a recording's `[[event]]` tables with its end."""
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
