"""The closed forms of the line of three, against each other and against all that can be lost."""

from itertools import product
from math import isclose

import pytest

from decmesh.studies.consensus.theory import _variance, agreed_within, mean_rounds


@pytest.mark.parametrize("at_end", [True, False])
@pytest.mark.parametrize("loss", [0.1, 0.5])
def test_the_closed_forms_agree_with_each_other(loss: float, *, at_end: bool) -> None:
    """Mean and variance are what the distribution sums up to."""
    later = [1.0] + [1.0 - agreed_within(k, loss, at_end=at_end) for k in range(1, 300)]
    mean = sum(later)
    square = sum((2 * k + 1) * share for k, share in enumerate(later))
    assert isclose(mean, mean_rounds(loss, at_end=at_end), rel_tol=1e-12)
    assert isclose(square - mean**2, _variance(loss, at_end=at_end), rel_tol=1e-9)


@pytest.mark.parametrize("at_end", [True, False])
@pytest.mark.parametrize("rounds", [1, 2, 3, 4])
def test_the_distribution_is_that_of_all_that_can_be_lost(rounds: int, *, at_end: bool) -> None:
    """Every pattern of losses, played by hand: from an end news go hop by hop, from the middle to
    both sides at once."""
    loss, share = 0.3, 0.0
    for arrives in product((True, False), repeat=2 * rounds):
        knows = [True, False, False] if at_end else [False, True, False]
        for to_left, to_right in zip(arrives[::2], arrives[1::2], strict=True):
            left, middle, right = knows
            if at_end:
                knows = [True, middle or to_left, right or (middle and to_right)]
            else:
                knows = [left or to_left, True, right or to_right]
        lost = arrives.count(False)
        share += all(knows) * loss**lost * (1.0 - loss) ** (2 * rounds - lost)
    assert isclose(share, agreed_within(rounds, loss, at_end=at_end), rel_tol=1e-12)
