"""The time column of a table: numbers, dates or times of day."""

import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime
from itertools import accumulate, pairwise
from math import inf

from decmesh.scenario.traces.csv_losses import sequence_numbers
from decmesh.scenario.traces.requests import interpolated
from decmesh.scenario.traces.samples import median_low
from decmesh.scenario.traces.timestamps import on_closest_day, parse_number, spread_times
from decmesh.tabular.number_table import NumberTable
from decmesh.tabular.table_rows import TableError

UNITS_S = {"s": 1.0, "sec": 1.0, "seconds": 1.0, "ms": 1e-3, "msec": 1e-3, "ns": 1e-9}
UNITS_S |= dict.fromkeys(("us", "usec", "µs", "μs"), 1e-6)
UNIX_TIME_S_MIN, UNIX_TIME_S_MAX, UNIX_STEP_S_MAX = 1e9, 4e9, 600.0
"""An uptime in microseconds or nanoseconds can look like Unix time, but its steps are longer."""
TIME_S_MAX = 1e9
SERIAL_DAYS_MIN, SERIAL_DAYS_MAX, SERIAL_STEP_DAYS_MAX = 36_526.0, 73_051.0, 9e-4
"""A spreadsheet's dates from 2000 to 2099. Read as seconds, their rate would be above 1 kHz."""
_MINUTES = re.compile(r"(\d{1,6}):([0-5]\d)([.,]\d+)?")
_SHORT_HOUR = re.compile(r"(?<![^ T])(?=\d:)")


def row_times_s(
    table: NumberTable, column: int, unit_s: float | None, notes: list[str]
) -> tuple[list[float], bool]:
    """Return increasing times from 0, and whether the file has whole seconds.

    A row without cells lies evenly between its neighbours. Raises `TableError`.
    """
    places = [i for i, row in enumerate(table.rows) if row.cells]
    timed = replace(table, rows=[table.rows[i] for i in places])
    if len(places) < min(len(table.rows), 2):
        raise TableError("fewer than two rows have a time; add one to each row")
    times_s = _times_s(timed, column, unit_s)
    is_whole = all(map(float.is_integer, times_s))
    steps_s = [later - earlier for earlier, later in pairwise(times_s)]
    if 0.0 in steps_s:
        numbers = max((sequence_numbers(timed, i) for i in range(len(table.names))), key=len)
        resolution_s = min(filter(None, steps_s), default=inf)
        if resolution_s > 1.0 or not (is_whole or numbers):
            problem = "is also the time of the previous row; save finer times, or remove the row"
            raise timed.error(steps_s.index(0.0) + 1, column, problem)
        counts = accumulate((max(b - a, 1) for a, b in pairwise(numbers or places)), initial=0)
        times_s = [*spread_times(dict(zip(counts, times_s, strict=True)), resolution_s).values()]
        notes.append(f"rows with the same time are spread over {resolution_s:.4g} s")
    if len(places) < len(table.rows):
        times_s = interpolated(dict(zip(places, times_s, strict=True)), range(len(table.rows)))
    return [time_s - times_s[0] for time_s in times_s], is_whole


def _times_s(table: NumberTable, column: int, unit_s: float | None) -> list[float]:
    if ":" in table.rows[0].cell(column):
        times, unit_s = list[float](), 1.0
        for row in range(len(table.rows)):
            times.append(_date_s(table, row, column, times[-1] if times else None))
    else:
        (times,) = table.numbers([column])
    unit_s = unit_s or _time_unit_s(table.names[column], times)
    times_s = [(time - times[0]) * unit_s for time in times]
    for row in range(1, len(times)):
        if times_s[row] < times_s[row - 1]:
            raise table.error(row, column, "is before the previous row; time must increase")
        if times_s[row] > TIME_S_MAX:
            raise table.error(row, column, "is decades after the first row; check the unit")
    return times_s


def _time_unit_s(name: str, times: Sequence[float]) -> float:
    """Return the unit of times whose name has none, if only one gives an ordinary measurement."""
    step = median_low([b - a for a, b in pairwise(times) if b != a] or [0.0])
    for unit_s in UNITS_S.values():
        if (
            UNIX_TIME_S_MIN <= times[0] * unit_s < UNIX_TIME_S_MAX
            and step * unit_s <= UNIX_STEP_S_MAX
        ):
            return unit_s
    if SERIAL_DAYS_MIN <= times[0] < SERIAL_DAYS_MAX and 0.0 < step < SERIAL_STEP_DAYS_MAX:
        raise TableError(
            f"{name!r} seems to have a spreadsheet's days, such as {times[0]:.10g}; format it as"
            " yyyy-mm-dd hh:mm:ss.000, or name it time_s"
        )
    # In milliseconds, the rate would be above 1 kHz, or near it for less than a second.
    step_ms_min = 2.0 if times[-1] - times[0] < 1 / UNITS_S["ms"] else 0.9
    if step >= step_ms_min:
        raise TableError(f"the unit of {name!r} is ambiguous; name it time_s, time_ms or time_us")
    return 1.0


def _date_s(table: NumberTable, row: int, column: int, previous_s: float | None) -> float:
    text = table.rows[row].cell(column)
    if clock := _MINUTES.fullmatch(text):
        if not clock[3]:
            raise table.error(row, column, "can be mm:ss or hh:mm; use seconds, or hh:mm:ss")
        return 60 * int(clock[1]) + parse_number(clock[2] + clock[3])
    text = _SHORT_HOUR.sub("0", text)
    is_time_of_day = text[2:3] == ":"
    try:
        date = datetime.fromisoformat(f"2000-01-01 {text}" if is_time_of_day else text)
    except ValueError as error:
        problem = "is not a valid time; use seconds, or 24 hours as in 2025-01-31 12:00:00.25"
        raise table.error(row, column, problem) from error
    time_s = date.replace(tzinfo=date.tzinfo or UTC).timestamp()
    is_next_day = is_time_of_day and previous_s is not None and time_s < previous_s
    return on_closest_day(time_s, previous_s) if is_next_day else time_s
