"""The interval of a mean over seeds, against models whose mean is known."""

import numpy as np
import pytest

from decmesh.studies.study.intervals import difference_interval, mean_interval

SAMPLES, ELECTIONS = 1000, 20


def interval(name, values):
    return mean_interval([{name: value, "epochs": ELECTIONS} for value in values], name)


def coverage(name, samples, mean):
    return np.mean([low <= mean <= high for low, high in (interval(name, s) for s in samples)])


@pytest.mark.parametrize(("seeds", "most"), [(2, 0.971), (5, 0.971), (20, 0.99), (50, 0.98)])
def test_it_covers_the_mean_of_normal_values(seeds, most):
    """The least width adds most to Student's interval at about 20 seeds."""
    samples = np.random.default_rng(seeds).normal(10.0, 1.0, (SAMPLES, seeds))
    assert 0.929 <= coverage("energy_j", samples, 10.0) <= most  # 3 sigma


@pytest.mark.slow
@pytest.mark.parametrize(("seeds", "documented"), [(5, 0.88), (50, 0.95)])
def test_skewed_values_have_the_coverage_in_the_manual(seeds, documented):
    samples = np.random.default_rng(seeds).exponential(1.0, (SAMPLES, seeds))
    assert coverage("energy_j", samples, 1.0) == pytest.approx(documented, abs=0.03)


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.06, 0.08, 0.1, 0.125, 0.15, 0.2, 0.5, 0.9])
def test_50_seeds_cover_a_mean_and_a_difference_with_rare_large_values(share):
    random, shape = np.random.default_rng(1), (SAMPLES, 50)
    samples = random.normal(18.0, 0.02, shape) + 2.0 * (random.random(shape) < share)
    mean = 18.0 + 2.0 * share
    assert coverage("energy_j", samples, mean) >= 0.94
    pairs = ([({"energy_j": 19.0}, {"energy_j": value}) for value in each] for each in samples)
    ends = [difference_interval(each, "energy_j", 0.95) for each in pairs]
    assert np.mean([low <= mean - 19.0 <= high for low, high in ends]) >= 0.94


@pytest.mark.slow
@pytest.mark.parametrize(("name", "unit"), [("agreed", ELECTIONS), ("failed_elections", 1)])
def test_it_covers_a_difference_of_rare_outcomes_of_elections(name, unit):
    counts = np.random.default_rng(1).binomial(ELECTIONS, [0.002, 0.01], (SAMPLES, 5, 2))
    samples = (
        [[{name: count / unit, "epochs": ELECTIONS} for count in pair] for pair in sample]
        for sample in counts
    )
    ends = [difference_interval(pairs, name, 0.95) for pairs in samples]
    assert np.mean([low <= 0.008 * ELECTIONS / unit <= high for low, high in ends]) >= 0.95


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
