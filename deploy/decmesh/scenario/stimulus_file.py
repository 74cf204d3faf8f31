"""Read a stimulus from a table, once, when the scenario is resolved.

    time_s,tilt_deg
    0.00,0.000
    0.01,0.004

The result holds all values, so a recording replays without the file.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import lru_cache
from math import radians
from pathlib import Path
from typing import NamedTuple

from decmesh.scenario.sample_times import interval_s
from decmesh.scenario.ticks import ResolutionError
from decmesh.tabular.number_table import NumberTable, is_number, parse_named_table
from decmesh.tabular.table_rows import TableError, column_key, read_table_text
from protocol.robot.stimuli import VALUES_MAX

TOTAL_ROWS_MAX = 10 * VALUES_MAX
"""Limit over all events. A value takes up to 25 bytes, so they fit into `SCENARIO_BYTES_MAX`."""
COLUMNS_CACHED = 4
"""Every load resolves each event twice, and a study loads once per run. Parsing takes seconds."""
TIME_COLUMNS = {"time_s": 1.0, "time_ms": 1e-3}
FACTORS = {
    "rad": {"_deg": radians(1.0), "_rad": 1.0},
    "m": {"_mm": 1e-3, "_cm": 1e-2, "_m": 1.0},
    "": {"": 1.0},
}
"""The unit suffixes of a column name and their conversion factors, by SI unit."""
OTHER_FORCE_UNITS = (
    "_kn",
    "_mn",
    "_dan",
    "_lb",
    "_lbs",
    "_lbf",
    "_kgf",
    "_knm",
    "_kn_m",
    "_mnm",
    "_ncm",
    "_nmm",
)
"""The values of a wrench are plain factors, so such a unit would be ignored."""


class SampledColumn(NamedTuple):
    """An evenly sampled column."""

    origin: str
    """File and column, for messages."""
    interval_s: float
    values: Sequence[float]
    """In SI units."""
    factor: float
    """The factor by which the file's numbers were multiplied."""


def read_column(name: str, column: str, *, unit: str, folders: Sequence[Path]) -> SampledColumn:
    """Read a column of the file `name`, by default the one in `unit`. Raises `ResolutionError`."""
    try:
        return _parse_column(read_table_text(_find_file(name, folders)), name, column, unit)
    except OSError as error:
        raise ResolutionError(f"stimulus.file: {name} cannot be read: {error.strerror}") from error
    except TableError as error:
        raise ResolutionError(f"stimulus.file: {name}: {error}") from error


def check_total_rows(names: Iterable[str], folders: Sequence[Path]) -> None:
    """Reject too many rows before reading every event's file. Raises `ResolutionError`."""
    uses, rows = Counter(names), 0
    if uses.total() * VALUES_MAX <= TOTAL_ROWS_MAX:
        return
    for name, count in uses.items():
        try:
            text = read_table_text(_find_file(name, folders))
            table = parse_named_table(text, TIME_COLUMNS, VALUES_MAX)
        except OSError, TableError, ResolutionError:
            continue  # Reported with its event.
        rows += count * sum(any(map(is_number, row.cells)) for row in table.rows) if table else 0
        if rows > TOTAL_ROWS_MAX:
            raise ResolutionError(
                f"stimulus.file: with {name}, the events have {rows:,} rows in total, above the"
                f" limit of {TOTAL_ROWS_MAX:,}; use fewer events, or shorter files"
            )


@lru_cache(maxsize=COLUMNS_CACHED)
def _parse_column(text: str, name: str, column: str, unit: str) -> SampledColumn:
    table = parse_named_table(text, TIME_COLUMNS, VALUES_MAX)
    if table is None:
        raise TableError(
            "no header row with a column time_s or time_ms; name the columns with their units,"
            " e.g. time_s,tilt_deg"
        )
    keys = list(map(column_key, table.names))
    time_index = next(keys.index(key) for key in TIME_COLUMNS if key in keys)
    value_index = (
        _named_column(table, column, name)
        if column
        else _default_column(table, time_index, unit, name)
    )
    factor = _factor(table.names[value_index], unit)
    if factor is None:
        raise ResolutionError(
            f"stimulus.column: {name}: {table.names[value_index]!r} has no valid unit suffix;"
            f" the name must end in {' or '.join(FACTORS[unit])}"
        )
    if not unit and f"_{keys[value_index]}".endswith(OTHER_FORCE_UNITS):
        raise TableError(
            f"the unit of {table.names[value_index]!r} is not converted; save the values in N or"
            " N m, or remove the unit from the name and put its factor into the event"
        )
    for used in (time_index, value_index):
        if table.names.count(table.names[used]) > 1:
            raise TableError(f"several columns are named {table.names[used]!r}; rename them")
    table = _without_units(table, time_index, value_index, unit)
    if len(table.rows) <= 1:
        raise TableError(f"the table has {len(table.rows)} rows; expected 2 to {VALUES_MAX}")
    times, values = table.numbers([time_index, value_index])
    step_s = interval_s(
        times, TIME_COLUMNS[keys[time_index]], lambda row: table.place(row, time_index)
    )
    origin = f"{name}: column {table.names[value_index]}"
    return SampledColumn(origin, step_s, [value * factor for value in values], factor)


def _find_file(name: str, folders: Sequence[Path]) -> Path:
    for folder in [*folders, Path.cwd()]:
        if (folder / name).is_file():
            return folder / name
    searched = ", ".join(map(str, dict.fromkeys(folders)))
    raise ResolutionError(f"stimulus.file: {name} not found in {searched} or the working directory")


def _factor(column: str, unit: str) -> float | None:
    key = f"_{column_key(column)}"
    return next((factor for suffix, factor in FACTORS[unit].items() if key.endswith(suffix)), None)


def _named_column(table: NumberTable, column: str, name: str) -> int:
    if column in table.names:
        return table.names.index(column)
    matches = [i for i, other in enumerate(table.names) if column_key(other) == column_key(column)]
    if len(matches) != 1:
        raise ResolutionError(
            f"stimulus.column: {name} has no column {column!r}; choose from"
            f" {', '.join(filter(None, table.names))}"
        )
    return matches[0]


def _default_column(table: NumberTable, time_index: int, unit: str, name: str) -> int:
    """Choose the second column if it suits and follows the time, or else the only suitable one."""
    others = [
        i for i, column in enumerate(table.names) if column_key(column) not in {"", *TIME_COLUMNS}
    ] or [i for i in range(len(table.names)) if i != time_index]
    suitable = [
        i
        for i in others
        if _factor(table.names[i], unit) is not None
        and (unit or (table.has_numbers(i) and not table.is_index(i)))
    ]
    if len(suitable) > 1 and (time_index, suitable[0]) != (0, 1):
        names = ", ".join(table.names[i] for i in suitable)
        raise ResolutionError(
            f"stimulus.column: {name} has several value columns; choose from {names}"
        )
    return (suitable or others)[0]


def _without_units(table: NumberTable, time_index: int, value_index: int, unit: str) -> NumberTable:
    """Drop a row of units below the header, if it agrees with the names."""
    for row in table.rows[:1]:
        agrees = [
            f"_{column_key(table.names[i])}".endswith(f"_{column_key(row.cell(i))}")
            for i in (time_index, value_index)
        ]
        if (
            agrees[0]
            and not is_number(row.cell(value_index))
            and (agrees[1] or not (unit and column_key(row.cell(value_index))))
        ):
            return replace(table, rows=table.rows[1:])
    return table
