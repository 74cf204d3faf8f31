"""Statistics of columns, read block by block so that mapped columns never become resident."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from decmesh.tabular.columns import Flags, Floats, blocks

SEQUENTIAL_TERMS_MAX = 7
"""NumPy adds a longer row in interleaved parts, which rounds differently."""
PAIRED_TERMS = 4
"""In a shorter row of complex numbers, it adds only the first terms pairwise."""


def parts(*columns: NDArray[Any]) -> Iterator[NDArray[Any]]:
    """Iterate over the blocks of each column in turn."""
    return (column[block] for column in columns for block in blocks(len(column)))


def integer_sum(column: NDArray[Any]) -> int:
    """Sum a column of integers or flags."""
    return sum(int(part.sum()) for part in parts(column))


def row_sums(columns: Sequence[NDArray[Any]]) -> NDArray[Any]:
    """Add columns in memory, bit-identical to `sum(axis=1)`, which is slow on a narrow table."""
    if len(columns) > SEQUENTIAL_TERMS_MAX:
        return np.asarray(np.stack(columns, axis=1).sum(axis=1))
    if len(columns) >= PAIRED_TERMS and np.iscomplexobj(columns[0]):
        columns = columns[0] + columns[1], columns[2] + columns[3], *columns[PAIRED_TERMS:]
    return np.asarray(sum(columns))


def matching_rows(column: NDArray[Any], matches: Callable[[NDArray[Any]], Flags]) -> range:
    """Return the range from the first matching row to the last; it is empty if none matches."""
    ends: list[int] = []
    for block in blocks(len(column)):
        rows = block.start + np.flatnonzero(matches(column[block]))
        if len(rows):
            ends += int(rows[0]), int(rows[-1])
    return range(ends[0], ends[-1] + 1) if ends else range(0)


def matching_spans(column: NDArray[Any], value: int) -> list[tuple[int, int]]:
    """Return the first row and the end of each stretch in which a column has `value`."""
    edges: list[int] = []
    for block in blocks(len(column)):
        matches, is_open = column[block] == value, bool(len(edges) % 2)
        if is_open or matches.any():
            edges += (block.start + np.flatnonzero(np.diff(matches, prepend=is_open))).tolist()
    return list(zip(edges[::2], [*edges[1::2], len(column)], strict=False))


def finite_values(*columns: Floats) -> Floats:
    """Copy the finite values into one flat array, which exact percentiles may sort in place."""
    values, count = np.empty(sum(column.size for column in columns)), 0
    for part in parts(*columns):
        finite = part[np.isfinite(part)]
        values[count : count + len(finite)] = finite
        count += len(finite)
    return values[:count]
