"""Expansion of an event with `every_s` and `count` into its occurrences.

    [[event]]                       [[event]]                       [[event]]
    at_s = 1.0                      at_s = 1.0                      at_s = 1.5
    do = "cut"                 =    do = "cut"                      do = "cut"
    link = "ankle-knee"             link = "ankle-knee"             link = "ankle-knee"
    duration_s = 0.1                duration_s = 0.1                duration_s = 0.1
    every_s = 0.5
    count = 2

The occurrences take the place of the series in the list of events. The resolved scenario is thus
that of the tables on the right, and no later stage knows of a series.
"""

from collections.abc import Iterable, Iterator

from decmesh.scenario.schema.event_commands import EventContext
from decmesh.scenario.schema.event_tables import (
    SERIES_EVENTS_MAX,
    SERIES_KEYS,
    AnyEvent,
    PlugTable,
    SeriesTable,
)
from decmesh.scenario.schema.units import Table, duration
from decmesh.scenario.ticks import ResolutionError, require_whole_ticks


def occurrences(event: AnyEvent) -> Iterator[AnyEvent]:
    """Yield the plain events that a validated table stands for."""
    if not isinstance(event, SeriesTable) or event.every_s is None or event.count is None:
        yield event
        return
    for at_s in _starts_s(event.at_s, event.every_s, event.count):
        yield event.model_copy(update=dict.fromkeys(SERIES_KEYS) | {"at_s": at_s})


def written_occurrences(table: Table) -> list[Table]:
    """Return the `occurrences` of a valid table with the keys that the user wrote."""
    if table.get("count") is None:
        return [table]
    plain = {key: value for key, value in table.items() if key not in SERIES_KEYS}
    starts_s = _starts_s(table["at_s"], table["every_s"], table["count"])
    return [plain | {"at_s": at_s} for at_s in starts_s]


def _starts_s(at_s: float, every_s: float, count: int) -> Iterator[float]:
    """Compute each start from the first, so that rounding errors do not add up."""
    return (duration(at_s + index * every_s, 1.0) for index in range(count))


def check_series(event: AnyEvent, context: EventContext) -> None:
    """Raise `ResolutionError` unless all occurrences are valid, given that the first one is."""
    if not isinstance(event, SeriesTable) or event.every_s is None or event.count is None:
        return
    tick_ms, tick_s = context.tick_ms, context.tick_ms / 1e3
    assert event.duration_s is not None  # The table has checked it.
    if not event.duration_s:
        raise ResolutionError(
            f"duration_s: 0 s is too short for a series; use at least one tick, {tick_s:g} s"
        )
    start = require_whole_ticks(event.at_s * 1e3, tick_ms, "at_s")
    length = require_whole_ticks(event.duration_s * 1e3, tick_ms, "duration_s")
    if round(event.every_s / tick_s, 6) <= length:
        raise ResolutionError(
            f"every_s: {event.every_s:.10g} s is not longer than duration_s"
            f" ({event.duration_s:.10g} s); it counts from start to start, so use at least"
            f" {(length + 1) * tick_s:.10g} s"
        )
    period = require_whole_ticks(event.every_s * 1e3, tick_ms, "every_s")
    last = start + (event.count - 1) * period
    if last >= context.ticks:
        raise ResolutionError(
            f"count: the last of {event.count:,} occurrences starts at {last * tick_s:.10g} s,"
            f" which is not before the end of the run ({context.ticks * tick_s:.10g} s); use a"
            f" count of at most {len(range(start, context.ticks, period))}, or increase"
            f" run.duration_s to more than {(last + length) * tick_s:.10g} s"
        )


def size_conflicts(events: Iterable[AnyEvent], context: EventContext) -> Iterator[str]:
    """Yield an error if all series together are too long. Nothing is expanded for this."""
    series = [event for event in events if isinstance(event, SeriesTable) and event.count]
    total = sum((event.count or 0) * _targets(event, context) for event in series)
    if total > SERIES_EVENTS_MAX:
        per_board = any(_targets(event, context) > 1 for event in series)
        reason = " (unplug all counts once per board)" if per_board else ""
        yield (
            f"event: the series expand to {total:,} events{reason}, above the limit of"
            f" {SERIES_EVENTS_MAX:,} for a scenario; reduce count"
        )


def _targets(event: SeriesTable, context: EventContext) -> int:
    """Return the number of events that one occurrence stands for."""
    is_all = isinstance(event, PlugTable) and event.joint == "all" and "all" not in context.joints
    boards = sum(board not in context.sockets for board in range(len(context.joints)))
    return boards if is_all else 1
