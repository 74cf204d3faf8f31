"""The test for a majority agrees with the exact confidence bound."""

import pytest

from decmesh.tabular.confidence import is_most, upper_bound


@pytest.mark.parametrize("trials", [1, 4, 5, 20, 100, 601])
def test_a_count_is_most_if_the_bound_of_the_rest_is_below_half(trials: int) -> None:
    for count in range(trials + 1):
        assert is_most(count, trials) == (upper_bound(trials - count, trials) < 0.5)
