"""The tolerated loss rate, on known failure probabilities."""

from random import Random

import pytest

from decmesh.tolerance.plans.options import LOSS_RUNS
from decmesh.tolerance.searches.loss import RATES, RUNS_TO_CONFIRM, LossSearch
from decmesh.tolerance.trials.budget import Budget
from tests.decmesh.tolerance.models import run_on


def search_on(probability, *, runs=LOSS_RUNS, seed=0):
    random, search = Random(seed), LossSearch(Budget(runs))
    requested = run_on(search.run(), lambda plan: random.random() < probability(plan.loss))
    assert len({plan.seed_offset for plan in requested}) == len(requested) <= runs
    return search


def test_the_number_of_runs_accounts_for_all_rates():
    assert len(RATES) * 0.95**RUNS_TO_CONFIRM <= 0.05 < len(RATES) * 0.95 ** (RUNS_TO_CONFIRM - 1)


@pytest.mark.parametrize(("limit", "tolerated"), [(1.0, 0.9), (0.45, 0.4), (0.01, 0.01), (0, None)])
def test_the_highest_rate_below_a_sharp_limit_is_confirmed(limit, tolerated):
    assert search_on(lambda loss: loss > limit).tolerated == tolerated


def test_too_few_runs_confirm_nothing():
    search = search_on(lambda _loss: 0.0, runs=RUNS_TO_CONFIRM)
    assert search.tolerated is None
    assert [point.loss for point in search.curve] == list(RATES)


def test_the_curve_counts_every_run_and_failure():
    search = search_on(lambda loss: loss**4)
    assert sum(point.runs for point in search.curve) == len(search.budget.outcomes)
    assert sum(point.failures for point in search.curve) == len(search.budget.failures) > 0


@pytest.mark.sampling
def test_a_wrong_claim_is_rarer_than_five_percent():
    """The worst case: every rate fails with exactly the limit, and all can be tried."""
    searches = [search_on(lambda _loss: 0.05, runs=1500, seed=seed) for seed in range(400)]
    assert sum(search.tolerated is not None for search in searches) <= 0.05 * len(searches)


@pytest.mark.sampling
@pytest.mark.parametrize("probability", [lambda loss: loss**4, lambda _loss: 0.02])
def test_the_intervals_cover_the_probability_despite_early_stopping(probability):
    curves = [search_on(probability, seed=seed).curve for seed in range(300)]
    for points in zip(*curves, strict=True):
        covered = sum(point.low <= probability(point.loss) <= point.high for point in points)
        assert covered >= 0.95 * len(points)


@pytest.mark.sampling
def test_the_default_budget_usually_confirms_a_rate_on_a_gradual_curve():
    rates = [search_on(lambda loss: loss**6, seed=seed).tolerated for seed in range(100)]
    assert sum(rate is not None and 0.3 <= rate <= 0.6 for rate in rates) >= 85
