"""Read a trace from a table with time, delay and optionally loss.

time_s,delay_ms,loss
0.00,1.2,0
0.01,,1
"""

import re
from collections.abc import Container, Sequence
from dataclasses import replace
from datetime import UTC, datetime

from decmesh.scenario.traces.gaps import gap_notes, with_missing_rows
from decmesh.scenario.traces.samples import SAMPLES_MAX, Sample, Trace, repeating
from decmesh.tabular.number_table import NumberTable, is_number, parse_named_table
from decmesh.tabular.table_rows import TableError, TableRow, column_key

UNITS_S = {"s": 1.0, "sec": 1.0, "seconds": 1.0, "ms": 1e-3, "msec": 1e-3, "ns": 1e-9}
UNITS_S |= dict.fromkeys(("us", "usec", "µs", "μs"), 1e-6)
ROUND_TRIPS = ("rtt", "round_trip", "ping")
NO_REPLY = frozenset({"", "nan", "na", "n/a", "#n/a", "null", "none", "timeout", "lost", "-", "-1"})
FLAGS = {"": "0", "false": "0", "no": "0", "true": "1", "yes": "1"}
UNIX_TIME_S_MIN = 1e9
TIME_S_MAX = 1e9
_LOSS = re.compile("loss|lost|drop")
_PERCENT = re.compile("%|percent|pct", re.IGNORECASE)


def _with_units(*names: str) -> dict[str, float | None]:
    """Return the keys of a column, each with its unit in seconds."""
    suffixes = {f"{gap}{unit}": size for unit, size in UNITS_S.items() for gap in ("_", "")}
    units = {name + suffix: size for name in names for suffix, size in suffixes.items()}
    return {**units, **dict.fromkeys(names)}


TIMES = _with_units("time", "timestamp", "t", "ts", "elapsed", "datetime")
DELAYS = _with_units("delay", "latency", "one_way_delay", "owd", *ROUND_TRIPS)


def parse_csv_table(text: str) -> Trace:
    """Convert a table with a header. Raises `TableError`."""
    table = parse_named_table(text, DELAYS, SAMPLES_MAX, has_gaps=True)
    if table is None:
        raise TableError("expected the output of ping, or CSV with a header like time_s,delay_ms")
    table = _with_unit_row(table)
    if not table.rows:
        raise TableError("the table has no rows; add one per sample")
    notes: list[str] = []
    times_s = _times_s(table, _column(table, TIMES, "time_s"), notes)
    loss_keys = set(filter(_LOSS.search, map(column_key, table.names)))
    losses = (
        _losses(table, _column(table, loss_keys, "loss")) if loss_keys else [0.0] * len(times_s)
    )
    delays_ms = _delays_ms(table, _column(table, DELAYS, "delay_ms"), notes)
    samples = [
        Sample(time_s, delay_ms or 0.0, 1.0 if delay_ms is None else loss)
        for time_s, delay_ms, loss in zip(times_s, delays_ms, losses, strict=True)
    ]
    samples = with_missing_rows(samples, notes)
    return repeating(samples, [*notes, *gap_notes(samples)])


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


def _column(table: NumberTable, keys: Container[str], example: str) -> int:
    found = [index for index, name in enumerate(table.names) if column_key(name) in keys]
    if len(found) != 1:
        raise TableError(
            f"the header {','.join(table.names)[:80]!r} has {len(found)} columns like {example};"
            " expected one"
        )
    return found[0]


def _times_s(table: NumberTable, column: int, notes: list[str]) -> list[float]:
    unit_s = TIMES[column_key(table.names[column])]
    if ":" in table.rows[0].cell(column):
        times, unit_s = [_date_s(table, row, column) for row in range(len(table.rows))], 1.0
    else:
        (times,) = table.numbers([column])
    if unit_s is None:
        unix_units = (unit for unit in UNITS_S.values() if times[0] * unit >= UNIX_TIME_S_MIN)
        unit_s = min(unix_units, default=1.0)
        if times[0] < UNIX_TIME_S_MIN:
            notes.append(f"{table.names[column]!r} is read as seconds; otherwise name it time_ms")
    times_s = [(time - times[0]) * unit_s for time in times]
    for row in range(1, len(times)):
        if times_s[row] <= times_s[row - 1]:
            raise table.error(row, column, "is not after the previous row; time must increase")
        if times_s[row] > TIME_S_MAX:
            raise table.error(row, column, "is decades after the first row; check the unit")
    return times_s


def _date_s(table: NumberTable, row: int, column: int) -> float:
    text = table.rows[row].cell(column)
    try:
        date = datetime.fromisoformat(f"2000-01-01 {text}" if text[2:3] == ":" else text)
    except ValueError as error:
        problem = "is not a valid time; use seconds, or the form 2025-01-31 12:00:00.25"
        raise table.error(row, column, problem) from error
    return date.replace(tzinfo=date.tzinfo or UTC).timestamp()


def _delays_ms(table: NumberTable, column: int, notes: list[str]) -> list[float | None]:
    """Return the one-way delays; None for a row without a reply."""
    name, key = table.names[column], column_key(table.names[column])
    cells = [row.cell(column) for row in table.rows]
    values = _numbers(table, column, ["0" if cell.lower() in NO_REPLY else cell for cell in cells])
    if (unit_s := DELAYS[key]) is None:
        if 0.0 < max(values) < 1.0:
            raise TableError(f"the unit of {name!r} is ambiguous; name it {key}_ms or {key}_s")
        notes.append(f"{name!r} is read as milliseconds; otherwise name it {key}_s or {key}_us")
    if key.startswith(ROUND_TRIPS) and not all(map(float.is_integer, values)):
        if any(
            is_number(cell) and cell != "-1" and not value
            for cell, value in zip(cells, values, strict=True)
        ):
            notes.append("a round trip of exactly 0 counts as a loss")
        cells = [cell if value else "" for cell, value in zip(cells, values, strict=True)]
    factor = 1e3 * (unit_s or 1e-3) / (2 if key.startswith(ROUND_TRIPS) else 1)
    return [
        None if cell.lower() in NO_REPLY else value * factor
        for cell, value in zip(cells, values, strict=True)
    ]


def _losses(table: NumberTable, column: int) -> list[float]:
    cells = [row.cell(column) for row in table.rows]
    losses = _numbers(table, column, [FLAGS.get(cell.lower(), cell.rstrip("%")) for cell in cells])
    in_percent = _PERCENT.search(table.names[column])
    for row, cell in enumerate(cells):
        if in_percent or cell.endswith("%"):
            losses[row] /= 100
        if losses[row] > 1.0:
            problem = "is not a probability; use 0 to 1, or 0 to 100 in a column loss_percent"
            raise table.error(row, column, problem)
    return losses


def _numbers(table: NumberTable, column: int, cells: Sequence[str]) -> list[float]:
    """Parse `cells` in place of a column."""
    rows = [
        TableRow(row.line, [*[""] * column, cell])
        for row, cell in zip(table.rows, cells, strict=True)
    ]
    (values,) = replace(table, rows=rows).numbers([column])
    if (lowest := min(values)) < 0.0:
        raise table.error(values.index(lowest), column, "is negative; correct the cell")
    return values
