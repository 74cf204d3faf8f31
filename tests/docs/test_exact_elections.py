"""The examples and columns of "Exact elections" are those of the product."""

import re

import pytest

import decmesh
from decmesh.studies.consensus.exact.rows import ExactRow
from tests.docs.documents import CHAPTERS, blocks, section

PAGE = CHAPTERS / "reference/exact-elections.md"


def test_every_column_is_documented() -> None:
    assert set(re.findall(r"`(\w+)`", section(PAGE, "Results"))) >= set(ExactRow._fields)


@pytest.mark.slow
def test_the_example_test_passes() -> None:
    (block,) = (block for block in blocks(PAGE) if block.kind == "python")
    names: dict = {}
    exec(block.text, names)  # noqa: S102 - trusted code from the manual
    names["test_quorum_never_enables_two_boards"]()


@pytest.mark.slow
def test_the_table_of_bursts_is_current() -> None:
    documented = re.findall(r"\| \d \| (\S+) \| (\S+) \|", section(PAGE, "Bursts"))
    for column, burst_ms in zip(zip(*documented, strict=True), (None, 30), strict=True):
        table = decmesh.measure_consensus(
            exact=True, boards=3, rounds="2:4", loss=1e-4, burst_ms=burst_ms
        )
        measured = [row["probability"] for row in table if row["outcome"] == "several winners"]
        assert [float(f"{value:.3g}") for value in measured] == list(map(float, column))
