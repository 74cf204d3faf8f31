"""Read a trace from a table with time, delay and optionally loss.

time_s,delay_ms,loss
0.00,1.2,0
0.01,,1
"""

import re
from collections.abc import Container, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from itertools import pairwise
from math import inf
from typing import NamedTuple

from decmesh.scenario.traces.advice import IN_ENGLISH
from decmesh.scenario.traces.csv_losses import check_one_host, failed_rows, with_missing_numbers
from decmesh.scenario.traces.gaps import INTERVALS_MIN, gap_notes, with_missing_rows
from decmesh.scenario.traces.samples import SAMPLES_MAX, Sample, Trace, median_low, repeating
from decmesh.scenario.traces.timestamps import parse_number
from decmesh.tabular.number_table import NumberTable, cell_value, is_number, parse_named_table
from decmesh.tabular.table_rows import TableError, TableRow, column_key, leading, lines_of

UNITS_S = {"s": 1.0, "sec": 1.0, "seconds": 1.0, "ms": 1e-3, "msec": 1e-3, "ns": 1e-9}
UNITS_S |= dict.fromkeys(("us", "usec", "µs", "μs"), 1e-6)
ROUND_TRIPS = ("rtt", "round_trip", "ping")
NO_REPLY = frozenset({"", "nan", "na", "n/a", "#n/a", "null", "none", "timeout", "lost", "-"})
FLAGS = {"": "0", "false": "0", "no": "0", "true": "1", "yes": "1"}
UNIX_TIME_S_MIN, UNIX_TIME_S_MAX, UNIX_STEP_S_MAX = 1e9, 4e9, 600.0
"""An uptime in microseconds or nanoseconds can look like Unix time, but its steps are longer."""
WHOLE_ROUND_TRIP_MIN = 10
"""Among whole numbers from this one on, 0 is not a rounded round trip."""
TIME_S_MAX = 1e9
_LOSS = re.compile("loss|lost|drop")
_MINUS_ONE = re.compile(r"\(1(?:[.,]0*)?\)|1(?:[.,]0*)?-|[-\u2212]1(?:[.,]0*)? ?[mun\u00b5]?s")
"""The spellings that are not plain numbers: (1), 1- and -1 ms."""
_ADDRESS = re.compile(r"\(\d{1,3}(?:\.\d{1,3}){3}\)|\d\(\d+\)")
"""As in the header of ping, in any language."""
_DELIMITER = "[,;|\t]"
_ROUND_TRIP = re.compile("rtt|round_?trip|ping")
_ONE_WAY = re.compile("delay|latency|owd|one_?way")
_PROBABILITY = re.compile("^loss$|prob|fraction|ratio")
_MINUTES = re.compile(r"(\d{1,6}):([0-5]\d)([.,]\d+)?")
_PERCENT = re.compile("%|percent|pct", re.IGNORECASE)


def _with_units(*names: str) -> dict[str, float | None]:
    """Return the keys of a column, each with its unit in seconds."""
    suffixes = {f"{gap}{unit}": size for unit, size in UNITS_S.items() for gap in ("_", "")}
    units = {name + suffix: size for name in names for suffix, size in suffixes.items()}
    return {**units, **dict.fromkeys(names)}


TIMES = _with_units("time", "timestamp", "t", "ts", "elapsed", "datetime")
DELAYS = _with_units("delay", "latency", "one_way_delay", "owd", *ROUND_TRIPS)


class DelayColumn(NamedTuple):
    """The user's choices, which take priority over the header."""

    name: str | None = None
    unit: str | None = None
    is_round_trip: bool | None = None


def parse_csv_table(text: str, choice: DelayColumn) -> Trace:
    """Convert a table with a header. Raises `TableError`."""
    delay_keys = DELAYS if choice.name is None else _with_units(column_key(choice.name))
    table = parse_named_table(text, delay_keys, SAMPLES_MAX, has_gaps=True)
    if table is None:
        raise _unknown_header(text, choice)
    table = _with_unit_row(table)
    if not table.rows:
        raise TableError("the table has no rows; add one per sample")
    notes: list[str] = []
    keys = list(map(column_key, table.names))
    if choice.name is not None and column_key(choice.name) in keys:
        delay_keys = {column_key(choice.name): None}
    delay = _column(table, delay_keys, "delay_ms", "choose it with trace_column")
    time = _column(table, TIMES.keys() - {keys[delay]}, "time_s", "rename the columns")
    unused = set(range(len(keys))) - {time, delay}
    check_one_host(table, unused)
    times_s = _times_s(table, time)
    loss, other_columns = None, len(unused)
    if loss_keys := set(filter(_LOSS.search, keys)) - {keys[delay]}:
        unused.discard(loss := _column(table, loss_keys, "loss", "rename the others"))
    failed = failed_rows(table, delay, unused, notes)
    is_marked = len(unused) < other_columns
    delays_ms = _delays_ms(table, delay, choice, failed, notes, is_marked=is_marked)
    losses = [0.0] * len(times_s) if loss is None else _losses(table, loss, delays_ms)
    samples = [
        Sample(time_s, delay_ms or 0.0, 1.0 if delay_ms is None else probability)
        for time_s, delay_ms, probability in zip(times_s, delays_ms, losses, strict=True)
    ]
    numbered = with_missing_numbers(table, samples, unused, notes)
    samples = with_missing_rows(numbered or samples, notes, is_numbered=numbered is not None)
    if names := [repr(table.names[i][:40] or i + 1) for i in sorted(unused)]:
        notes.append(f"unused column{'s' * (len(names) > 1)}: {', '.join(names)}")
    return repeating(samples, [*notes, *gap_notes(samples)])


def _unknown_header(text: str, choice: DelayColumn) -> TableError:
    lines = [line for line in leading(lines_of(text, SAMPLES_MAX)) if not line.is_comment]
    expected = "the output of ping, fping or z_ping, or CSV with a header like time_s,delay_ms"
    if not lines:
        return TableError(f"the file is empty; expected {expected}")
    is_table = re.search(_DELIMITER, lines[0].text)
    if not is_table and any(_ADDRESS.search(line.text[:200]) for line in lines):
        expected += IN_ENGLISH
    timed = (
        line for line in lines if TIMES.keys() & map(column_key, re.split(_DELIMITER, line.text))
    )
    header = repr(next(timed, lines[0]).text.strip()[:200])
    if choice.name is not None:
        return TableError(
            f"the header {header} has no column {choice.name!r}; correct trace_column"
        )
    return TableError(
        f"the header {header} has no known delay column; set trace_column to its name, or rename"
        f" it rtt_ms for a round trip or delay_ms for one way; expected {expected}"
    )


def _with_unit_row(table: NumberTable) -> NumberTable:
    """Move a row of units into the names that have none."""
    if not table.rows or UNITS_S.keys().isdisjoint(map(column_key, table.rows[0].cells)):
        return table
    if any(map(is_number, table.rows[0].cells)):
        return table
    units = map(table.rows[0].cell, range(len(table.names)))
    names = [
        name if column_key(name).endswith(f"_{column_key(unit)}") else f"{name} {unit}".strip()
        for name, unit in zip(table.names, units, strict=True)
    ]
    return replace(table, names=names, rows=table.rows[1:])


def _column(table: NumberTable, keys: Container[str], example: str, fix: str) -> int:
    found = [index for index, name in enumerate(table.names) if column_key(name) in keys]
    if len(found) != 1:
        raise TableError(
            f"the header {','.join(table.names)[:80]!r} has {len(found)} columns like {example};"
            f" expected one, so {fix}"
        )
    return found[0]


def _times_s(table: NumberTable, column: int) -> list[float]:
    unit_s = TIMES[column_key(table.names[column])]
    if ":" in table.rows[0].cell(column):
        times, unit_s = [_date_s(table, row, column) for row in range(len(table.rows))], 1.0
    else:
        (times,) = table.numbers([column])
    unit_s = unit_s or _time_unit_s(table.names[column], times)
    times_s = [(time - times[0]) * unit_s for time in times]
    for row in range(1, len(times)):
        if times_s[row] <= times_s[row - 1]:
            raise table.error(row, column, "is not after the previous row; time must increase")
        if times_s[row] > TIME_S_MAX:
            raise table.error(row, column, "is decades after the first row; check the unit")
    return times_s


def _time_unit_s(name: str, times: Sequence[float]) -> float:
    """Return the unit of times whose name has none, if only one gives an ordinary measurement."""
    step = median_low([later - earlier for earlier, later in pairwise(times)] or [0.0])
    for unit_s in UNITS_S.values():
        if (
            UNIX_TIME_S_MIN <= times[0] * unit_s < UNIX_TIME_S_MAX
            and step * unit_s <= UNIX_STEP_S_MAX
        ):
            return unit_s
    # In milliseconds, the rate would be above 1 kHz, or near it for less than a second.
    step_ms_min = 2.0 if times[-1] - times[0] < 1 / UNITS_S["ms"] else 0.9
    if step >= step_ms_min:
        raise TableError(f"the unit of {name!r} is ambiguous; name it time_s, time_ms or time_us")
    return 1.0


def _date_s(table: NumberTable, row: int, column: int) -> float:
    text = table.rows[row].cell(column)
    if clock := _MINUTES.fullmatch(text):
        if not clock[3]:
            raise table.error(row, column, "can be mm:ss or hh:mm; use seconds, or hh:mm:ss")
        return 60 * int(clock[1]) + parse_number(clock[2] + clock[3])
    try:
        date = datetime.fromisoformat(f"2000-01-01 {text}" if text[2:3] == ":" else text)
    except ValueError as error:
        problem = "is not a valid time; use seconds, or the form 2025-01-31 12:00:00.25"
        raise table.error(row, column, problem) from error
    return date.replace(tzinfo=date.tzinfo or UTC).timestamp()


def _delays_ms(
    table: NumberTable,
    column: int,
    choice: DelayColumn,
    failed: set[int],
    notes: list[str],
    *,
    is_marked: bool,
) -> list[float | None]:
    """Return the one-way delays; None for a row without a reply.

    A table `is_marked` if it has a loss or status column.
    """
    name, key = table.names[column], column_key(table.names[column])
    cells = [row.cell(column) for row in table.rows]
    for row, cell in enumerate(cells):
        value = cell_value(cell)
        is_invalid = row in failed and (value is None or value < 0.0 or cell.startswith("-"))
        if is_invalid or cell.lower() in NO_REPLY or value == -1.0 or _MINUS_ONE.fullmatch(cell):
            cells[row] = ""
    values = _numbers(table, column, [cell or "0" for cell in cells])
    replies = {row: value for row, value in enumerate(values) if cells[row] and row not in failed}
    levels = sorted(set(replies.values()) - {0.0})
    unit_s = UNITS_S.get(choice.unit or key.rpartition("_")[2]) or DELAYS.get(key)
    if levels and not unit_s:
        raise TableError(
            f"the unit of {name!r} is ambiguous; name it {key}_ms or {key}_s, or set trace_unit"
        )
    if (is_round_trip := choice.is_round_trip) is None:
        is_round_trip = _ROUND_TRIP.search(key) is not None
        if not (is_round_trip or _ONE_WAY.search(key)):
            raise TableError(f"{name!r} can be a round trip or one way; set trace_round_trip")
    if levels and (zeros := [row for row, value in replies.items() if not value]):
        is_lost = _is_zero_lost(levels, len(values), is_round_trip=is_round_trip)
        if is_lost is None and not is_marked:
            problem = "can be a delay or a failed request; add a column loss with 0 or 1 per row"
            raise table.error(zeros[0], column, problem)
        if is_lost:
            notes.append("a round trip of exactly 0 counts as a loss")
            replies = {row: value for row, value in replies.items() if value}
    factor = 1e3 * (unit_s or 1e-3) / (2 if is_round_trip else 1)
    return [replies[row] * factor if row in replies else None for row in range(len(values))]


def _is_zero_lost(levels: Sequence[float], rows: int, *, is_round_trip: bool) -> bool | None:
    """Interpret 0 among the sorted, distinct other delays; None if it is ambiguous.

    Ping libraries return 0 for a failure. But 0 is also a rounded delay if the others reach down
    to it, and an ideal link in a short list of changes.
    """
    is_whole = all(map(float.is_integer, levels))
    spacing = min((b - a for a, b in pairwise(levels)), default=float(is_whole))
    is_isolated = levels[0] > 2 * spacing
    if is_round_trip and (not is_whole or levels[0] >= WHOLE_ROUND_TRIP_MIN):
        return is_isolated or None
    return None if is_isolated and rows > INTERVALS_MIN else False


def _losses(table: NumberTable, column: int, delays_ms: Sequence[float | None]) -> list[float]:
    """Return the probabilities. Under another name, a number can be a count or a percentage."""
    cells, key = [row.cell(column) for row in table.rows], column_key(table.names[column])
    losses = _numbers(table, column, [FLAGS.get(cell.lower(), cell.rstrip("%")) for cell in cells])
    in_percent, is_probability = _PERCENT.search(table.names[column]), _PROBABILITY.search(key)
    slowest_ms = max(
        (ms for ms, p in zip(delays_ms, losses, strict=True) if ms and not p), default=inf
    )
    for row, (cell, delay_ms) in enumerate(zip(cells, delays_ms, strict=True)):
        if in_percent or cell.endswith("%"):
            losses[row] /= 100
        elif losses[row] and delay_ms and not is_probability and is_number(cell):
            # Beside a flag of 1, a delay above all replies is the timeout.
            is_ambiguous = delay_ms <= slowest_ms if losses[row] == 1.0 else key != "lost"
            if is_ambiguous:
                fix = "name the column loss for 0 to 1, or loss_percent, or remove it"
                raise table.error(row, column, f"can be a count, a percentage or a share; {fix}")
        if losses[row] > 1.0:
            problem = "is not a probability; use 0 to 1, or 0 to 100 in a column loss_percent"
            raise table.error(row, column, problem)
    return losses


def _numbers(table: NumberTable, column: int, cells: Sequence[str]) -> list[float]:
    """Parse `cells` in place of a column. The other columns can decide the decimal mark."""
    rows = [
        TableRow(row.line, [*map(row.cell, range(column)), cell, *row.cells[column + 1 :]])
        for row, cell in zip(table.rows, cells, strict=True)
    ]
    (values,) = replace(table, rows=rows).numbers([column])
    if (lowest := min(values)) < 0.0:
        raise table.error(values.index(lowest), column, "is negative; correct the cell")
    return values
