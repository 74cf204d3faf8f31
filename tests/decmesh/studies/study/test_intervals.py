"""The interval of a mean over seeds, against models whose mean is known."""

import numpy as np
import pytest

from decmesh.studies.study.intervals import mean_interval

SAMPLES, ELECTIONS = 1000, 20


def interval(name, values):
    return mean_interval([{name: value, "epochs": ELECTIONS} for value in values], name)


def coverage(name, samples, mean):
    return np.mean([low <= mean <= high for low, high in (interval(name, s) for s in samples)])


@pytest.mark.parametrize("seeds", [2, 5, 20])
def test_it_covers_the_mean_of_normal_values(seeds):
    samples = np.random.default_rng(seeds).normal(10.0, 1.0, (SAMPLES, seeds))
    assert coverage("energy_j", samples, 10.0) == pytest.approx(0.95, abs=0.021)  # 3 sigma


@pytest.mark.slow
@pytest.mark.parametrize(("seeds", "documented"), [(5, 0.88), (20, 0.92)])
def test_skewed_values_have_the_coverage_in_the_manual(seeds, documented):
    samples = np.random.default_rng(seeds).exponential(1.0, (SAMPLES, seeds))
    assert coverage("energy_j", samples, 1.0) == pytest.approx(documented, abs=0.03)


@pytest.mark.parametrize("rate", [0.01, 0.15, 0.99])
def test_it_covers_rare_outcomes_of_elections(rate):
    samples = np.random.default_rng(1).binomial(ELECTIONS, rate, (SAMPLES, 3)) / ELECTIONS
    assert coverage("agreed", samples, rate) >= 0.95


def test_it_keeps_the_bounds_of_its_measure():
    assert interval("agreed", [0.5]) is None
    assert interval("agreed", [0.1, 0.9]) == interval("left_holding", [0.1, 0.9]) == (0.0, 1.0)
    # A table of Student's distribution gives 12.706 for one degree of freedom.
    assert interval("energy_j", [0, 2]) == pytest.approx((0.0, 13.706), abs=1e-3)
    for signed in ("energy_net_j", "hip.x.max"):
        assert interval(signed, [0, 2]) == pytest.approx((-11.706, 13.706), abs=1e-3)
