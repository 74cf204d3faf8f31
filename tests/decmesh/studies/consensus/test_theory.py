"""The closed forms for a line of three, checked against each other and by enumeration."""

from itertools import product
from math import isclose

import pytest

from decmesh.studies.consensus.theory import _variance, agreed_within, mean_rounds


@pytest.mark.parametrize("at_end", [True, False])
@pytest.mark.parametrize("loss", [0.1, 0.5])
def test_the_closed_forms_agree_with_each_other(loss: float, *, at_end: bool) -> None:
    """The mean and the variance follow from the distribution."""
    survival = [1.0] + [1.0 - agreed_within(k, loss, at_end=at_end) for k in range(1, 300)]
    mean = sum(survival)
    second_moment = sum((2 * k + 1) * probability for k, probability in enumerate(survival))
    assert isclose(mean, mean_rounds(loss, at_end=at_end), rel_tol=1e-12)
    assert isclose(second_moment - mean**2, _variance(loss, at_end=at_end), rel_tol=1e-9)


@pytest.mark.parametrize("at_end", [True, False])
@pytest.mark.parametrize("rounds", [1, 2, 3, 4])
def test_distribution_matches_an_enumeration_of_all_loss_patterns(
    rounds: int, *, at_end: bool
) -> None:
    """The maximum travels hop by hop from an end, and to both sides at once from the middle."""
    loss, probability = 0.3, 0.0
    for arrives in product((True, False), repeat=2 * rounds):
        informed = [True, False, False] if at_end else [False, True, False]
        for to_left, to_right in zip(arrives[::2], arrives[1::2], strict=True):
            left, middle, right = informed
            if at_end:
                informed = [True, middle or to_left, right or (middle and to_right)]
            else:
                informed = [left or to_left, True, right or to_right]
        lost = arrives.count(False)
        probability += all(informed) * loss**lost * (1.0 - loss) ** (2 * rounds - lost)
    assert isclose(probability, agreed_within(rounds, loss, at_end=at_end), rel_tol=1e-12)
