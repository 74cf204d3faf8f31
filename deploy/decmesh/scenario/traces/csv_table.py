"""Read a trace from a table with time, delay and optionally loss.

time_s,delay_ms,loss
0.00,1.2,0
0.01,,1
"""

import re
from collections.abc import Container, Sequence
from dataclasses import replace
from itertools import pairwise
from math import inf
from typing import NamedTuple

from decmesh.scenario.traces.advice import IN_ENGLISH
from decmesh.scenario.traces.csv_losses import (
    check_one_host,
    failed_rows,
    reports_failure,
    with_missing_numbers,
)
from decmesh.scenario.traces.csv_times import UNITS_S, row_times_s
from decmesh.scenario.traces.gaps import INTERVALS_MIN, gap_notes, with_missing_rows
from decmesh.scenario.traces.samples import SAMPLES_MAX, Sample, Trace, repeating
from decmesh.tabular.number_table import NumberTable, cell_value, is_number, parse_named_table
from decmesh.tabular.table_rows import TableError, TableRow, column_key, leading, lines_of

ROUND_TRIPS = ("rtt", "round_trip", "ping")
NO_REPLY = frozenset({"", "nan", "na", "n/a", "#n/a", "null", "none", "timeout", "lost", "-"})
FLAGS = {"": "0", "false": "0", "no": "0", "true": "1", "yes": "1"}
WHOLE_ROUND_TRIP_MIN = 10
"""Among whole numbers from this one on, 0 is not a rounded round trip."""
_LOSS = re.compile("(?:^|_|packets?|pkts?|frames?)(?:loss|lost|drop)")
_MINUS_ONE = re.compile(r"\(1(?:[.,]0*)?\)|1(?:[.,]0*)?-")
"""The spellings that are not plain numbers: (1) and 1-."""
_QUANTITY = re.compile(rf"(?:<\s?)?(.*\d)\s?({'|'.join(UNITS_S)})?")
"""As in `6.7 ms` and `<1`. A bound counts as the delay."""
_ADDRESS = re.compile(r"\(\d{1,3}(?:\.\d{1,3}){3}\)|\d\(\d+\)")
"""As in the header of ping, in any language."""
_DELIMITER = "[,;|\t]"
_ROUND_TRIP = re.compile("rtt|round_?trip|(?:^|_)f?ping")
_ONE_WAY = re.compile("delay|latency|(?:^|_)owd|one_?way")
_PROBABILITY = re.compile("^loss$|(?:^|_|loss)(?:prob(?:ability)?|fraction|ratio)(?:_|$)")
_PERCENT = re.compile("%|percent|pct", re.IGNORECASE)


def _with_units(*names: str) -> dict[str, float | None]:
    """Return the keys of a column, each with its unit in seconds."""
    suffixes = {f"{gap}{unit}": size for unit, size in UNITS_S.items() for gap in ("_", "")}
    units = {name + suffix: size for name in names for suffix, size in suffixes.items()}
    return {**units, **dict.fromkeys(names)}


TIMES = _with_units("time", "timestamp", "t", "ts", "elapsed", "datetime")
DATE = "date"
"""Used if a table has none of `TIMES`. Beside one of those, it usually has only the day."""
_DELAY_NAMES = ("delay", "latency", "one_way_delay", "owd", *ROUND_TRIPS)
DELAYS = _with_units(*_DELAY_NAMES)
LONG_DELAYS = _with_units(
    "round_trip_time",
    *(f"{prefix}_{name}" for prefix in ("network", "link", "ping") for name in _DELAY_NAMES),
)
"""Used if a table has none of `DELAYS`. Another prefix can describe the robot."""


class DelayColumn(NamedTuple):
    """The user's choices, which take priority over the header."""

    name: str | None = None
    unit: str | None = None
    is_round_trip: bool | None = None


def parse_csv_table(text: str, choice: DelayColumn) -> Trace:
    """Convert a table with a header. Raises `TableError`."""
    delay_keys = (
        DELAYS | LONG_DELAYS if choice.name is None else _with_units(column_key(choice.name))
    )
    _check_lone_column(text, delay_keys)
    table = parse_named_table(text, delay_keys, SAMPLES_MAX, has_gaps=True)
    if table is None:
        raise _unknown_header(text, choice)
    table = _with_unit_row(table)
    if not table.rows:
        raise TableError("the table has no rows; add one per sample")
    table = replace(table, rows=list(map(_without_message, table.rows)))
    notes: list[str] = []
    keys = list(map(column_key, table.names))
    preferred = DELAYS if choice.name is None else dict.fromkeys([column_key(choice.name)])
    if preferred.keys() & keys:
        delay_keys = preferred
    delay = _column(table, delay_keys, "delay_ms", "rename the others, or set trace_column")
    time_keys = (TIMES.keys() - {keys[delay]}).intersection(keys) or {DATE}
    time = _column(table, time_keys, "time_s", "add it or rename the columns")
    unused = set(range(len(keys))) - {time, delay}
    check_one_host(table, unused)
    times_s, is_whole = row_times_s(table, time, TIMES.get(keys[time]), notes)
    loss = None
    if loss_keys := {keys[i] for i in unused if _LOSS.search(_words(table.names[i]))}:
        unused.discard(loss := _column(table, loss_keys, "loss", "rename the others"))
    failed, has_status = failed_rows(table, delay, unused, notes)
    is_marked = has_status or (loss is not None and any(row.cell(loss) for row in table.rows))
    delays_ms = _delays_ms(table, delay, choice, failed, is_marked=is_marked)
    losses = [0.0] * len(times_s) if loss is None else _losses(table, loss, delays_ms)
    samples = [
        Sample(time_s, delay_ms or 0.0, 1.0 if delay_ms is None else probability)
        for time_s, delay_ms, probability in zip(times_s, delays_ms, losses, strict=True)
    ]
    numbered = with_missing_numbers(table, samples, unused, notes)
    samples = with_missing_rows(
        numbered or samples,
        notes,
        is_numbered=numbered is not None,
        is_marked=is_marked or None in delays_ms,
        is_whole=is_whole,
    )
    if names := [repr(table.names[i][:40] or i + 1) for i in sorted(unused)]:
        notes.append(f"unused column{'s' * (len(names) > 1)}: {', '.join(names)}")
    return repeating(samples, [*notes, *gap_notes(samples)])


def _words(name: str) -> str:
    """Return the key of a name, in which a capital starts a word, as in `PingTime`."""
    return column_key(re.sub("(?<=[a-z])(?=[A-Z])", "_", name))


def _without_message(row: TableRow) -> TableRow:
    """Empty a row that has only a failure, such as `Request timed out`."""
    return row._replace(cells=[]) if len(row.cells) == 1 and reports_failure(row.cells[0]) else row


def _is_delay(cell: str) -> bool:
    return is_number(_quantity(cell)[0]) or cell.lower() in NO_REPLY or reports_failure(cell)


def _quantity(cell: str) -> tuple[str, float | None]:
    """Split a cell into its number and its own unit in seconds."""
    match = _QUANTITY.fullmatch(cell)
    return (match[1], UNITS_S.get(match[2])) if match else (cell, None)


def _check_lone_column(text: str, delay_keys: Container[str]) -> None:
    """Reject delays without times, because any interval would invent the length of outages."""
    for line, below in pairwise(leading(lines_of(text, SAMPLES_MAX))):
        if column_key(line.text) in delay_keys and _is_delay(below.text.strip()):
            raise TableError(
                f"the column {line.text.strip()[:40]!r} has no times, so the length of an outage is"
                " unknown; add a column time_s"
            )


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


def _delays_ms(
    table: NumberTable, column: int, choice: DelayColumn, failed: set[int], *, is_marked: bool
) -> list[float | None]:
    """Return the one-way delays; None for a row without a reply.

    A table `is_marked` if it has a loss or status column, which then decides a delay of 0.
    """
    name, key = table.names[column], column_key(table.names[column])
    unit_s = (
        UNITS_S.get(choice.unit or key.rpartition("_")[2])
        or DELAYS.get(key)
        or LONG_DELAYS.get(key)
    )
    cells, units_s = list[str](), list[float | None]()
    for row, each in enumerate(table.rows):
        cell, own_unit_s = _quantity(each.cell(column))
        if (value := cell_value(cell)) is None:
            is_lost = row in failed or cell.lower() in NO_REPLY or reports_failure(cell)
        else:
            is_lost = value == -1.0 or (row in failed and (value < 0.0 or cell.startswith("-")))
        cells.append("" if is_lost or _MINUS_ONE.fullmatch(cell) else cell)
        units_s.append(own_unit_s or unit_s)
    values = _numbers(table, column, [cell or "0" for cell in cells])
    replies = {row: value for row, value in enumerate(values) if cells[row] and row not in failed}
    if any(value and not units_s[row] for row, value in replies.items()):
        raise TableError(
            f"the unit of {name!r} is ambiguous; name it {key}_ms or {key}_s, or set trace_unit"
        )
    if (is_round_trip := choice.is_round_trip) is None:
        is_round_trip = _ROUND_TRIP.search(_words(name)) is not None
        if not (is_round_trip or _ONE_WAY.search(_words(name))):
            raise TableError(f"{name!r} can be a round trip or one way; set trace_round_trip")
    levels = sorted(set(replies.values()) - {0.0})
    zeros = [] if is_marked or not levels else [row for row in replies if not replies[row]]
    if zeros and _can_zero_be_lost(levels, len(values), is_round_trip=is_round_trip):
        fix = "empty the cell of each failure, or add a column loss with 0 or 1 per row"
        raise table.error(zeros[0], column, f"can be a delay or a failed request; {fix}")
    factors = [1e3 * (each_s or 1e-3) / (2 if is_round_trip else 1) for each_s in units_s]
    return [replies[row] * factors[row] if row in replies else None for row in range(len(values))]


def _can_zero_be_lost(levels: Sequence[float], rows: int, *, is_round_trip: bool) -> bool:
    """Return whether 0 is ambiguous among the sorted, distinct other delays.

    Ping libraries return 0 for a failure. But 0 is also a rounded delay if the others reach down
    to it, and an ideal link in a short list of changes.
    """
    is_whole = all(map(float.is_integer, levels))
    if is_round_trip and (not is_whole or levels[0] >= WHOLE_ROUND_TRIP_MIN):
        return True
    spacing = min((b - a for a, b in pairwise(levels)), default=float(is_whole))
    return levels[0] > 2 * spacing and rows > INTERVALS_MIN


def _losses(table: NumberTable, column: int, delays_ms: Sequence[float | None]) -> list[float]:
    """Return the probabilities. Under another name, a number can be a count or a percentage."""
    cells, key = [row.cell(column) for row in table.rows], column_key(table.names[column])
    losses = _numbers(table, column, [FLAGS.get(cell.lower(), cell.rstrip("%")) for cell in cells])
    in_percent, is_probability = (
        _PERCENT.search(table.names[column]),
        _PROBABILITY.search(_words(table.names[column])),
    )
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
