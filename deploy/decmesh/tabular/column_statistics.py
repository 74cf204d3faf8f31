"""Statistics of columns, read block by block so that mapped columns never become resident."""

from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
from numpy.typing import NDArray

from decmesh.tabular.columns import Flags, Floats, blocks


def parts(*columns: NDArray[Any]) -> Iterator[NDArray[Any]]:
    """Iterate over the blocks of each column in turn."""
    return (column[block] for column in columns for block in blocks(len(column)))


def integer_sum(column: NDArray[Any]) -> int:
    """Sum a column of integers or flags."""
    return sum(int(part.sum()) for part in parts(column))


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
        changes = np.diff(column[block] == value, prepend=bool(len(edges) % 2))
        edges += (block.start + np.flatnonzero(changes)).tolist()
    return list(zip(edges[::2], [*edges[1::2], len(column)], strict=False))


def finite_values(*columns: Floats) -> Floats:
    """Copy the finite values into one flat array, which exact percentiles may sort in place."""
    values, count = np.empty(sum(column.size for column in columns)), 0
    for part in parts(*columns):
        finite = part[np.isfinite(part)]
        values[count : count + len(finite)] = finite
        count += len(finite)
    return values[:count]
