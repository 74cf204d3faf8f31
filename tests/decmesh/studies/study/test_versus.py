"""The rules of `--versus` for awkward data."""

from math import inf

import numpy as np
import pytest

from decmesh.cli.table_layout import natural_width
from decmesh.studies.study.design import Versus
from decmesh.studies.study.requirements import EVIDENCE
from decmesh.studies.study.row_judgement import FELL_LATER
from decmesh.studies.study.versus import Bound, Conclusion, differences
from decmesh.studies.study.versus_views import versus_table

VERSUS = Versus("x=0", "x", 0, ["x"], [])
LARGE, SMALL = [9, 9.1, 9.2] * 3, [1, 1.1, 1.3] * 3


def rows_of(*points, name="energy_j"):
    return [
        {"x": x, "run.seed": seed, "ending": "complete", "status": "pass", name: value}
        for x, values in enumerate(points)
        for seed, value in enumerate(values)
    ]


def compared(baseline, others, *, name="energy_j", **last):
    rows = rows_of(baseline, others, name=name)
    rows[-1] |= last
    return differences(rows, VERSUS, [name])


@pytest.mark.parametrize(
    "last",
    [
        {"ending": "fell"},
        {EVIDENCE: {FELL_LATER: True}},
        {"ending": "failed"},
        {"ending": "diverged"},
        {"energy_j": None},
        {"energy_j": inf},
        {"lower_bounds": "energy_j"},
    ],
)
def test_no_run_is_left_out(last):
    found = compared(LARGE, SMALL, **last)[0]
    assert (found.result, found.difference) == ("?", None)


@pytest.mark.parametrize(
    ("baseline", "others", "result"),
    [
        ([1], [2], "?"),
        ([1] * 5, [2] * 5, "~"),
        ([1] * 6, [2] * 6, "higher"),
        ([1, 2, 3], [1, 2, 3], "~"),
        ([9, 9.1, 9.2], [1, 1.1, 1.3], "lower"),
    ],
)
def test_the_result(baseline, others, result):
    assert compared(baseline, others)[0].result == result


def test_a_further_interval_can_weaken_a_result():
    data = [0] * 5, [1, 1, 1, 2, 4]
    assert compared(*data)[0].result == "higher"
    energy, passed = compared(*data, status="fail")
    assert (energy.result, passed.measure, passed.result) == ("maybe higher", "passed", "~")


def test_an_outcome_that_never_occurred_has_an_interval():
    (found,) = compared([0] * 5, [0] * 5, name="fell")
    assert (found.low, found.high) == pytest.approx((-0.5218, 0.5218), abs=1e-4)


@pytest.mark.parametrize(
    ("points", "bounded", "bound", "result"),
    [
        ((SMALL, LARGE), [-1], Bound.AT_LEAST, Conclusion.HIGHER),
        ((LARGE, SMALL), [0], Bound.AT_MOST, Conclusion.LOWER),
        ((SMALL, LARGE), [0], None, Conclusion.OPEN),
        ((SMALL, SMALL), [-1], None, Conclusion.OPEN),
        ((SMALL, LARGE), [0, -1], None, Conclusion.OPEN),
    ],
)
def test_a_lower_bound_decides_only_in_its_direction(points, bounded, bound, result):
    rows = rows_of(*points)
    for index in bounded:
        rows[index]["lower_bounds"] = "energy_j"
    (found,) = differences(rows, VERSUS, ["energy_j"])
    assert (found.bound, found.result) == (bound, result)
    assert (found.low is not None) == (bound is Bound.AT_LEAST)
    assert (found.high is not None) == (bound is Bound.AT_MOST)


@pytest.mark.parametrize(
    ("baseline", "percent"),
    [([4] * 3, -50), ([-4] * 3, 150), ([0] * 3, None), ([1e-9] * 3, None), ([0, 0, 3], None)],
)
def test_only_a_baseline_away_from_zero_gives_a_percentage(baseline, percent):
    assert compared(baseline, [1, 2, 3])[0].percent == percent


@pytest.mark.parametrize(("seeds", "approximate"), [(49, True), (50, False)])
def test_few_seeds_are_labelled(seeds, approximate):
    found = compared([0] * seeds, range(seeds))
    table, *_ = versus_table(VERSUS, found)
    assert found[0].row["approximate"] is approximate
    assert any("approximate" in column.header for column in table.columns) is approximate


def test_a_stopped_study_keeps_a_point_without_a_baseline():
    (found,) = differences(rows_of([], SMALL), VERSUS, ["energy_j"])
    assert (found.seeds, found.result) == (0, "?")


def test_long_values_and_numbers_fit_100_columns():
    rows = rows_of([-0.00012345] * 5, [0.001, 0.001, 0.001, 0.002, 0.004], [None] * 5)
    rows = [row | {"x": row["x"] * "a long value "} for row in rows]
    versus = VERSUS._replace(value="")
    table, *notes = versus_table(versus, differences(rows, versus, ["energy_j"]))
    assert max(natural_width(table), *map(len, notes)) <= 100


@pytest.mark.slow
def test_equal_points_rarely_differ_anywhere_in_a_table():
    draws = np.random.default_rng(1).exponential(1.0, (200, 9, 20))
    tables = [differences(rows_of(*points.tolist()), VERSUS, ["energy_j"]) for points in draws]
    claims = [any(each.result in ("lower", "higher") for each in table) for table in tables]
    assert np.mean(claims) <= 0.05
