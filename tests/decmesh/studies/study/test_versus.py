"""The rules of `--versus` for awkward data."""

from math import inf

import pytest

from decmesh.studies.study.design import Versus
from decmesh.studies.study.versus import differences

VERSUS = Versus("x=0", "x", 0, ["x"], [])


def compared(baseline, others, *, name="energy_j", **last):
    rows = [
        {"x": x, "run.seed": seed, "ending": "complete", "status": "pass", name: value}
        for x, values in enumerate((baseline, others))
        for seed, value in enumerate(values)
    ]
    rows[-1] |= last
    return differences(rows, VERSUS, [name])


@pytest.mark.parametrize(
    "last",
    [
        {"ending": "fell"},
        {"ending": "failed"},
        {"ending": "diverged"},
        {"energy_j": None},
        {"energy_j": inf},
        {"lower_bounds": "energy_j"},
    ],
)
def test_no_run_is_left_out(last):
    found = compared([9, 9.1, 9.2] * 3, [1, 1.1, 1.3] * 3, **last)[0]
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
