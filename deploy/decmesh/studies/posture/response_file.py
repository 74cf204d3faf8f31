"""Read the human frequency responses of `measure posture --humans`."""

import re
from math import prod
from pathlib import Path

import numpy as np
from scipy.io import loadmat, whosmat

from decmesh.studies.posture.frequency_response import BANDS, Complexes
from decmesh.tabular.number_table import NumberTable, read_matrix
from decmesh.tabular.table_rows import FILE_BYTES_MAX, column_key

WIDTH = 2 * len(BANDS)
RESPONSES_MAX = 20_000
MAT_VALUES_MAX = 10_000_000
FORM = f"expected {WIDTH} numbers on every line: real parts, then imaginary parts"
_PARTS = (r"(^|[_\d])re(al)?($|[_\d])", r"(^|[_\d])im(ag|aginary)?($|[_\d])")


def read_responses(path: Path) -> Complexes:
    """Read responses, (N, B), from a table or from a MATLAB file with one complex matrix.

    Raises OSError and ValueError.
    """
    if path.suffix.lower() == ".mat":
        return _read_mat(path)
    table = read_matrix(path, WIDTH, RESPONSES_MAX)
    if table is None:
        raise ValueError(f"no rows of numbers; {FORM}")
    numbers = np.array(table.numbers(_columns(table))).T
    return np.ascontiguousarray(numbers[:, : len(BANDS)] + 1j * numbers[:, len(BANDS) :])


def _columns(table: NumberTable) -> list[int]:
    """Choose the real and then the imaginary columns, by name if the header names them."""
    keys = list(map(column_key, table.names))
    real, imaginary = ([i for i, key in enumerate(keys) if re.search(part, key)] for part in _PARTS)
    if len(real) == len(imaginary) == len(BANDS):
        return real + imaginary
    if len(keys) == WIDTH and not table.is_index(0):
        return list(range(WIDTH))
    columns = [i for i in range(len(keys)) if table.has_numbers(i) and not table.is_index(i)]
    if len(columns) != WIDTH:
        raise ValueError(
            f"found {len(columns)} value columns; {FORM}. To select among more columns, name them"
            f" re_1 to re_{len(BANDS)} and im_1 to im_{len(BANDS)}"
        )
    return columns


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
