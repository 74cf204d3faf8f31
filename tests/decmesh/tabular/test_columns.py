"""Columns give the same arrays in memory and on disk."""

import numpy as np
import pytest

from decmesh.tabular import columns
from decmesh.tabular.columns import ColumnBuffer, blockwise, release_pages, take


@pytest.fixture(autouse=True, params=["memory", "disk"])
def storage(request, monkeypatch):
    if request.param == "disk":
        monkeypatch.setattr(columns, "RESIDENT_BYTES_MAX", 16)
        monkeypatch.setattr(columns, "BLOCK_ROWS", 7)


def test_rows_are_appended_assigned_and_padded():
    column = ColumnBuffer(np.int64, 2, fill=-1)
    column.append([[1, 2], [3, 4]])
    column.put(np.array([3, 0]), 1, [8, 9])
    assert column.finish(5).tolist() == [[1, 9], [3, 4], [-1, -1], [-1, 8], [-1, -1]]


def test_blockwise_and_take_equal_numpy():
    values, rows = np.arange(90.0).reshape(30, 3), np.array([0, 6, 7, 7, 29])
    doubled = blockwise(30, lambda block: 2 * values[block])
    assert np.array_equal(doubled, 2 * values)
    assert np.array_equal(take(doubled, rows), 2 * values[rows])


def test_a_changed_value_survives_the_release_of_its_page():
    column = blockwise(30, lambda block: np.ones(30)[block])
    column[20] = 5.0
    release_pages()
    assert column[20] == 5.0
