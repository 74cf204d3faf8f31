"""Fast CSV for long columns, byte-identical to `csv_text`.

A row of numbers is a JSON array without its brackets, and the JSON encoder formats floats ten times
as fast as `repr`, with the same digits. Each cell that JSON would spell differently is formatted in
advance, and the encoder copies it.
"""

from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Any

import numpy as np
from msgspec import Raw, json
from numpy.typing import NDArray

from decmesh.tabular.columns import Floats
from decmesh.tabular.csv_file import csv_text

NEWLINE = "\r\n"
POSITIONAL_MIN, POSITIONAL_END = 1e-4, 1e16
"""The magnitudes that both `repr` and the encoder write without an exponent."""
PADDED_MIN, PADDED_END = 1e-9, 1e-5
"""The magnitudes for which the encoder writes an exponent of one digit, and `repr` pads it."""
_MISSING = Raw(b"")
_encode = json.Encoder().encode


def csv_rows(columns: Iterable[NDArray[Any]]) -> bytes:
    """Format two or more columns of numbers or text, in UTF-8. A masked cell is empty."""
    rows = map(_encode, zip(*map(_cells, columns), strict=True))
    return NEWLINE.encode().join([*(row[1:-1] for row in rows), b""])


def _cells(column: NDArray[Any]) -> list[Any]:
    values = np.asarray(column)
    cells: list[Any] = values.tolist()
    if values.dtype.kind == "f":
        for row, text in _respelled(values.astype(float, copy=False)):
            cells[row] = Raw(text)
    elif values.dtype.kind not in "iu":
        cells = [*map(_text_cell, map(str, cells))]
    for row in np.flatnonzero(np.ma.getmask(column)).tolist():
        cells[row] = _MISSING
    return cells


def _respelled(values: Floats) -> Iterator[tuple[int, bytes | str]]:
    """Yield the row and the `repr` of each float that the encoder writes differently."""
    size = np.abs(values)
    same = (size < PADDED_MIN) | ((size >= POSITIONAL_MIN) & (size < POSITIONAL_END))
    padded = (size >= PADDED_MIN) & (size < PADDED_END)  # Frequent in a robot at rest.
    texts = _encode(values[padded].tolist())[1:-1].replace(b"e-", b"e-0").split(b",")
    yield from zip(np.flatnonzero(padded).tolist(), texts, strict=False)
    others = np.flatnonzero(~(same | padded))
    yield from zip(others.tolist(), map(repr, values[others].tolist()), strict=True)


@lru_cache(maxsize=256)
def _text_cell(text: str) -> Raw:
    """Escape and quote a text. An empty one needs quotes only if it is alone in its row."""
    return Raw(csv_text([[text]], newline="").encode()) if text else _MISSING
