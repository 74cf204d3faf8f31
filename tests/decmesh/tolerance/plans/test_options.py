"""The division of the budget."""

from random import Random

import pytest

from decmesh.tolerance.plans.options import EARLY_SHARE, StressOptions, divide_rest, divide_runs


def released_shares(runs, targets, rates):
    """Divide a budget as the first release of `stress` did."""
    loss_default = 330 if rates else 0
    runs -= 2
    loss = min(max(runs * loss_default // (80 * targets + loss_default), rates), runs - targets)
    return tuple((runs - loss + row) // targets for row in range(targets)), loss


@pytest.mark.parametrize("only", [None, "table", "loss"])
def test_the_basic_parts_keep_their_runs_and_all_parts_fit(only):
    random = Random(only)
    for _ in range(300):
        targets, further = random.randint(4, 200), random.randint(2, 80)
        rows, rates = targets * (only != "loss"), 12 * (only != "table")
        basic = min(2 + 80 * rows + 330 * bool(rates), 3000)
        runs = random.choice((2 + rows + rates, random.randint(2 + rows + rates, 3 * basic), 10**5))
        shares = divide_runs(StressOptions(runs=runs, only=only), targets, 12, further)
        if runs <= basic:
            assert (shares.targets, shares.loss) == released_shares(runs, rows, rates)
        assert 2 + sum(shares.targets) + shares.loss >= min(runs, basic)
        left = runs - 2 - sum(shares.targets) - random.randint(0, shares.loss)
        rest = divide_rest(shares, left, further, 12)
        assert all(shares.targets + rest.further)
        assert sum(rest.further) + rest.bursts + rest.early * (rows + len(rest.further)) <= left


@pytest.mark.parametrize("targets", [4, 16, 40, 500])
@pytest.mark.parametrize("runs", [None, 100_000])
def test_the_default_has_every_part_for_any_robot(targets, runs):
    shares = divide_runs(StressOptions(runs=runs), targets, 12, targets // 2)
    rest = divide_rest(
        shares, shares.total - 2 - sum(shares.targets) - shares.loss, targets // 2, 12
    )
    assert (len(shares.targets), len(rest.further)) == (targets, targets // 2)
    assert rest.early == EARLY_SHARE
    assert min(shares.loss, rest.bursts) >= 330


def test_bursts_alone_get_the_whole_budget():
    for runs in (14, 150, 1000):
        shares = divide_runs(StressOptions(runs=runs, only="bursts"), 16, 12, 9)
        assert divide_rest(shares, runs - 2, 9, 12).bursts == runs - 2
        assert (shares.loss, shares.targets) == (0, ())
