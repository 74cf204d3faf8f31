"""Columns give the same CSV as their rows do with the standard library's writer."""

import numpy as np
import pytest

from decmesh.tabular.csv_columns import csv_rows
from decmesh.tabular.csv_file import csv_text

DECADES = np.array([float(f"1e{exponent}") for exponent in range(-323, 309)])
RANDOM = np.random.default_rng(0)
TEXTS = ["", "plain", "=SUM(A1)", "-1.5", " @a", 'a "b", c', "a\r\nb", "]\n[", "1e-7", "null", "µ"]
COLUMNS = {
    "around each power of ten": np.nextafter(DECADES, [[0], [np.inf]]).ravel(),
    "powers of ten": np.append(DECADES, -DECADES),
    "any bits": np.frombuffer(RANDOM.bytes(80_000), np.float64),
    "usual magnitudes": RANDOM.normal(size=10_000) * 10.0 ** RANDOM.integers(-12, 19, 10_000),
    "special": np.array([0.0, -0.0, np.nan, np.inf, -np.inf, 5e-324, 2.0**53]),
    "single precision": np.array([0.1, 1e-4, 1e-5, 1e-9, 1e16], np.float32),
    "integers": np.array([0, -(2**63), 2**63 - 1]),
    "flags": np.array([True, False]),
    "texts": np.array(TEXTS),
    "no rows": np.array([]),
}


@pytest.mark.parametrize("name", COLUMNS)
def test_columns_are_formatted_like_rows(name: str) -> None:
    values = COLUMNS[name]
    columns = [values, np.ma.masked_array(values, np.arange(len(values)) % 2), values[::-1]]
    rows = zip(*(column.tolist() for column in columns), strict=True)
    assert csv_rows(columns) == csv_text(rows, newline="\r\n").encode()
