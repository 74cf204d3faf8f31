"""All percentiles are by nearest rank, so the summary and the report agree."""

import re
from collections import Counter
from pathlib import Path

import numpy as np
import pytest

from decmesh.api.run import load
from decmesh.metrics.network.latency import spread
from decmesh.studies.consensus import run as consensus
from decmesh.tabular.percentiles import histogram_percentiles, nearest_rank_index, percentiles
from tests.decmesh.report.pages import report_html

ROOT = Path(__file__).parents[3]
REALTIME = ROOT / "tests/compatibility/recordings/f50a14a/realtime"
PERCENTS = (50, 90, 99, 100)


@pytest.mark.parametrize("count", [1, 2, 3, 10, 99, 100, 101, 300, 1000])
def test_every_form_gives_the_smallest_value_that_covers_the_percentage(count):
    values = np.random.default_rng(count).integers(0, count, count).astype(float).tolist()
    expected = [
        min(x for x in set(values) if 100 * sum(y <= x for y in values) >= percent * count)
        for percent in PERCENTS
    ]
    assert percentiles(values, PERCENTS) == expected
    assert histogram_percentiles(Counter(values), PERCENTS) == expected
    assert list(spread(np.array([np.nan, *values]))) == [count, *expected]
    assert list(consensus.quantiles_of(values)) == expected


def test_ranks_have_no_rounding_error():
    assert [nearest_rank_index(100, percent) for percent in range(1, 101)] == list(range(100))


def test_no_values_have_no_percentile():
    with pytest.raises(ValueError, match="at least one value"):
        histogram_percentiles({}, PERCENTS)


def test_no_module_uses_an_interpolating_percentile():
    pattern = re.compile(r"\b(np|numpy)\.(nan)?(percentile|quantile)\(|\bquantiles\(")
    sources = (ROOT / "deploy").rglob("*.py")
    assert [path.name for path in sources if pattern.search(path.read_text("utf-8"))] == []


@pytest.mark.slow
def test_summary_and_report_give_the_same_loop_periods():
    boards = load(REALTIME).summary["realtime"]["boards"]
    page = re.sub(r"(<[^>]+>|\s)+", " ", report_html(REALTIME))
    for joint, board in boards.items():
        p50, _, p99, maximum = map(float, page.split(f"{joint}: period ")[1].split()[1:5])
        assert board["period_ms"] == {"p50": p50, "p99": p99, "max": maximum}
    assert 10.9 in {round(board["period_ms"]["p99"], 1) for board in boards.values()}
