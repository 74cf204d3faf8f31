"""Read the human frequency responses of `measure posture --humans`."""

import re
from math import prod
from pathlib import Path

import numpy as np
from scipy.io import loadmat, whosmat

from decmesh.studies.posture.frequency_response import BANDS, Complexes
from decmesh.tabular.columns import Floats
from decmesh.tabular.number_table import NumberTable, read_matrix
from decmesh.tabular.table_rows import FILE_BYTES_MAX, column_key

WIDTH = 2 * len(BANDS)
RESPONSES_MAX = 20_000
MAT_VALUES_MAX = 10_000_000
FORM = f"expected {WIDTH} numbers on every line: real parts, then imaginary parts"
NAMING = f"name the columns re_1 to re_{len(BANDS)} and im_1 to im_{len(BANDS)}"
_PARTS = (r"(^|[_\d])re(al)?($|[_\d])", r"(^|[_\d])im(ag|aginary)?($|[_\d])")
_BAND = re.compile(r"\D*+(\d++(?:[.,]\d++)?)\D*")
"""A name with one number: that of the band, or its frequency."""
_SUMMARY = re.compile(
    r"(group_|grand_)?(mean|average|avg|median|sd|std|std?_?dev|standard_deviation|sem|var"
    r"|variance|total|sum|min|max|count)"
)


def read_responses(path: Path) -> Complexes:
    """Read responses, (N, B), from a table or from a MATLAB file with one complex matrix.

    Raises OSError and ValueError.
    """
    if path.suffix.lower() == ".mat":
        return _read_mat(path)
    table = read_matrix(path, WIDTH, RESPONSES_MAX)
    if table is None:
        raise ValueError(f"no rows of numbers; {FORM}")
    columns = _columns(table)
    _check_summary_rows(table)
    numbers = np.array(table.numbers(columns)).T
    _check_label_rows(table, numbers)
    return np.ascontiguousarray(numbers[:, : len(BANDS)] + 1j * numbers[:, len(BANDS) :])


def _columns(table: NumberTable) -> list[int]:
    """Choose the real and then the imaginary columns, by name if the header names them."""
    keys = list(map(column_key, table.names))
    real, imaginary = ([i for i, key in enumerate(keys) if re.search(part, key)] for part in _PARTS)
    if len(real) == len(imaginary) == len(BANDS):
        first, second = _by_band(table, real), _by_band(table, imaginary)
        if len(first) != len(BANDS) or first.keys() != second.keys():
            raise ValueError(f"the header does not give both parts of each band; {NAMING}")
        return [part[band] for part in (first, second) for band in sorted(first)]
    columns = [i for i in range(len(keys)) if table.has_numbers(i) and not table.is_index(i)]
    if len(columns) != WIDTH:
        raise ValueError(f"found {len(columns)} value columns; {FORM}. Otherwise {NAMING}")
    # Names that only count the columns, such as R's V1 to V22, state no other order.
    stems = {re.sub(r"\d+", "", keys[i]) for i in columns}
    numbered = _by_band(table, columns)
    is_counted = len(stems) == 1 and [numbered[n] for n in sorted(numbered)] == columns
    if any(keys[i] for i in columns) and not is_counted:
        shown = ",".join(table.names[i] for i in columns)[:40]
        raise ValueError(f"the header {shown!r} does not identify the parts and bands; {NAMING}")
    return columns


def _by_band(table: NumberTable, columns: list[int]) -> dict[float, int]:
    """Index columns by the number in their names."""
    matches = {i: _BAND.fullmatch(table.names[i]) for i in columns}
    return {float(match[1].replace(",", ".")): i for i, match in matches.items() if match}


def _check_summary_rows(table: NumberTable) -> None:
    """Reject rather than skip them, because SD or Max can also be a person."""
    for column in range(len(table.names)):
        cells = [row.cell(column) for row in table.rows]
        found = [row for row, cell in enumerate(cells) if _SUMMARY.fullmatch(column_key(cell))]
        if found and len(set(cells)) > 1:
            problem = "labels a statistic; remove the row, or rename it if it is a response"
            raise table.error(found[0], column, problem)


def _check_label_rows(table: NumberTable, numbers: Floats) -> None:
    """Reject band numbers and frequencies: integers, or positive and ascending in both halves."""
    halves = numbers.reshape(-1, 2, len(BANDS))
    ascending = (np.diff(halves) >= 0.0).all(axis=(1, 2))
    is_label = (numbers >= 0.0).all(axis=1) & (ascending | (numbers % 1.0 == 0.0).all(axis=1))
    for row in np.flatnonzero(is_label)[:1]:
        raise ValueError(
            f"line {table.rows[row].line} looks like a header of band numbers or frequencies;"
            f" remove it if the real parts come first, or {NAMING}"
        )


def _read_mat(path: Path) -> Complexes:
    if path.stat().st_size > FILE_BYTES_MAX:
        raise ValueError(f"the file is larger than the limit of {FILE_BYTES_MAX >> 20} MiB")
    try:
        small = [name for name, shape, _ in whosmat(str(path)) if prod(shape) <= MAT_VALUES_MAX]
        variables = loadmat(str(path), variable_names=small)
    except Exception as error:  # SciPy raises many types for a damaged file.
        raise ValueError(
            f"invalid MATLAB file ({error}); save it again with save(..., '-v7')"
        ) from error
    matrices = [
        value
        for value in variables.values()
        if isinstance(value, np.ndarray) and np.iscomplexobj(value)
    ]
    if len(matrices) != 1:
        raise ValueError(
            f"found {len(matrices)} complex matrices of up to {MAT_VALUES_MAX:,} values; expected"
            " exactly one"
        )
    matrix = np.atleast_2d(np.asarray(matrices[0], dtype=np.complex128))
    if matrix.shape[2:]:
        raise ValueError(f"the matrix has shape {matrix.shape}; expected one row per response")
    for row, column in np.argwhere(~np.isfinite(matrix))[:1]:
        raise ValueError(f"row {row + 1}, column {column + 1} is not finite; remove that response")
    return matrix.T if len(matrix) == len(BANDS) != matrix.shape[1] else matrix
