"""Min/max decimation: plots of bounded size in which a one-tick spike stays visible.

Rows are divided into bins about as wide as a pixel, and each bin keeps its extremes.
"""

from collections.abc import Callable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from decmesh.tabular.columns import BLOCK_ROWS, Floats, Integers, blocks

BINS = 1000
MARKER_BINS = 400
"""Markers and shaded cells need several pixels each."""


def bin_rows(rows: int, bins: int = BINS) -> int:
    """Return the number of rows per bin that gives at most `bins` bins."""
    return max(1, -(-rows // bins))


def min_max(rows: int, compute: Callable[[slice], NDArray[Any]]) -> tuple[Integers, Floats]:
    """Decimate K curves, of which `compute` returns a block of shape (n, K).

    Returns the rows and values of both extremes of each bin, in order of time, each of shape
    (2 x bins, K). Non-finite values are ignored; a bin without finite values yields NaN.
    """
    width = bin_rows(rows)
    kept_rows, kept_values = [], []
    for block in blocks(rows, width * max(1, BLOCK_ROWS // width)):
        values = compute(block)
        curves = values.shape[1]
        values = np.where(np.isfinite(values), values, np.nan)
        padding = np.full((-len(values) % width, curves), np.nan)
        binned = np.concatenate([values, padding]).reshape(-1, width, curves)
        lowest = np.fmin(binned, np.inf).argmin(axis=1)
        highest = np.fmax(binned, -np.inf).argmax(axis=1)
        offsets = np.sort(np.stack([lowest, highest], axis=1), axis=1)
        kept = (width * np.arange(len(binned))[:, None, None] + offsets).reshape(-1, curves)
        kept_rows.append(block.start + kept)
        kept_values.append(np.take_along_axis(values, kept, axis=0))
    return np.concatenate(kept_rows), np.concatenate(kept_values)


def worst_cells(shares: Floats) -> tuple[Floats, int]:
    """Reduce a heat map, (rows, cells), to the maximum of each bin; also return cells per bin."""
    width = bin_rows(shares.shape[1], MARKER_BINS)
    return np.fmax.reduceat(shares, np.arange(0, shares.shape[1], width), axis=1), width


def distinct_markers(levels: NDArray[Any]) -> Integers:
    """Select the first row of each discrete level in each bin; the others would overlap it."""
    bins = np.arange(len(levels)) // bin_rows(len(levels), MARKER_BINS)
    return np.sort(np.unique(np.column_stack([bins, levels]), axis=0, return_index=True)[1])
