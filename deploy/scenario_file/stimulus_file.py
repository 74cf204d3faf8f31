"""A stimulus of one's own: read from a CSV file once, when the scenario is.

    time_s,tilt_deg
    0.00,0.000
    0.01,0.004

What comes out holds all values, so a recording can be played again without the file.
"""

import csv
from collections.abc import Sequence
from math import isfinite, radians
from pathlib import Path

from deploy.scenario_file.ticks import MeaningError
from protocol.robot.stimuli import VALUES_MAX, Points

FILE_BYTES_MAX = 16 << 20
UNEVEN = 1e-3
"""A time may be off by this share of an interval."""
FACTORS = {
    "rad": {"_deg": radians(1.0), "_rad": 1.0},
    "m": {"_mm": 1e-3, "_cm": 1e-2, "_m": 1.0},
    "": {"": 1.0},
}
"""By unit of what moves: how the name of a column may end, and what its numbers are then."""


def points_of(
    name: str, column: str, *, unit: str, folders: Sequence[Path]
) -> tuple[float, Points]:
    """Read a column: from its least to its largest value, in `unit`; and that motion, of size 1.

    Raises `MeaningError`.
    """
    path = _found(name, folders)
    header, rows = _rows(path, name)
    place = header.index(column) if column in header else 1
    if column and column not in header:
        raise MeaningError(
            f"stimulus.column: {name} has no column {column!r}; choose from {', '.join(header)}"
        )
    named = header[place]
    factors = FACTORS[unit]
    factor = next((factors[end] for end in factors if named.endswith(end)), None)
    if factor is None:
        ends = " or ".join(factors)
        raise MeaningError(
            f"stimulus.column: {named!r} has no valid unit suffix; the name must end in {ends}"
        )
    times_s = [row[0] for row in rows]
    values = [row[place] * factor for row in rows]
    extent = max(values) - min(values)
    if extent == 0.0:
        raise MeaningError(
            f"stimulus.file: {name}: column {named} is constant; a stimulus must vary"
        )
    interval_s = _interval_s(times_s, name)
    return extent, Points(interval_s, tuple(value / extent for value in values))


def _found(name: str, folders: Sequence[Path]) -> Path:
    for folder in [*folders, Path.cwd()]:
        if (folder / name).is_file():
            return folder / name
    where = ", ".join(map(str, dict.fromkeys(folders)))
    raise MeaningError(f"stimulus.file: {name} not found in {where} or the working directory")


def _rows(path: Path, name: str) -> tuple[list[str], list[list[float]]]:
    """Names and numbers."""
    try:
        if path.stat().st_size > FILE_BYTES_MAX:
            raise MeaningError(f"stimulus.file: {name} is larger than {FILE_BYTES_MAX >> 20} MiB")
        with path.open(newline="", encoding="utf-8-sig") as file:
            lines = [[cell.strip() for cell in line] for line in csv.reader(file) if line]
    except (OSError, UnicodeDecodeError, csv.Error) as error:
        raise MeaningError(f"stimulus.file: {name} cannot be read: {error}") from error
    header = lines[0] if lines else []
    if len(header) < 2 or header[0] != "time_s":  # noqa: PLR2004 - time and a value
        raise MeaningError(
            f"stimulus.file: {name} must begin with a header row: time_s, then at least one value"
            " column"
        )
    if not 1 < len(lines) - 1 <= VALUES_MAX:
        raise MeaningError(
            f"stimulus.file: {name} has {len(lines) - 1} rows; expected 2 to {VALUES_MAX}"
        )
    return header, [_numbers(line, len(header), name, row) for row, line in enumerate(lines[1:], 2)]


def _numbers(line: Sequence[str], count: int, name: str, row: int) -> list[float]:
    try:
        numbers = [float(cell) for cell in line]
    except ValueError as error:
        raise MeaningError(
            f"stimulus.file: {name}: line {row} contains a non-numeric value"
        ) from error
    if len(numbers) != count or not all(map(isfinite, numbers)):
        raise MeaningError(f"stimulus.file: {name}: line {row} must contain {count} finite numbers")
    return numbers


def _interval_s(times_s: Sequence[float], name: str) -> float:
    interval_s = (times_s[-1] - times_s[0]) / (len(times_s) - 1)
    if interval_s <= 0.0:
        raise MeaningError(f"stimulus.file: {name}: time_s must increase")
    for i, time_s in enumerate(times_s):
        if abs(time_s - times_s[0] - i * interval_s) > UNEVEN * interval_s:
            raise MeaningError(f"stimulus.file: {name}: line {i + 2}: time_s is not evenly spaced")
    return interval_s
