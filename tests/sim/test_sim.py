"""The hunt itself: some seeds in every test run. That it can fail, `planted` shows."""

import pytest

from tests.sim.campaign import find
from tests.sim.plans import plan

pytestmark = pytest.mark.sampling

SEEDS = 32


@pytest.mark.parametrize("seed", range(SEEDS))
def test_safety_while_everything_goes_wrong_and_liveness_once_it_is_healed(seed: int) -> None:
    """A failure is replayed by `python -m tests.sim --seed N`."""
    assert find(seed).broken == ""


@pytest.mark.parametrize("seed", [1_049_983, 1_080_404])
def test_an_encoder_is_not_called_stuck_where_its_joint_turns_round(seed: int) -> None:
    """Two readings on either side of the turn are the same, though the rate is high."""
    assert find(seed).broken == ""


@pytest.mark.parametrize("seed", [1_041_566, 1_043_318])
def test_garbage_of_one_sensor_does_not_have_another_called_stuck(seed: int) -> None:
    """The body stands still to the bit, and the garbage happens to end near the truth."""
    assert find(seed).broken == ""


def test_a_seed_replays_to_the_same_bytes() -> None:
    """S19: everything recorded, faults and deaths and all."""
    assert find(3) == find(3)
    assert find(3).digest != find(4).digest


def test_plans_differ_in_kind() -> None:
    """Bodies of 1 to 6 boards, some branch; both policies; rates of nothing and of much."""
    plans = [plan(seed) for seed in range(100)]
    assert {len(one.scenario.joints) for one in plans} == {1, 2, 3, 4, 5, 6}
    assert {one.scenario.structure.is_line for one in plans} == {False, True}
    policies = {one.scenario.election.incomplete for one in plans}
    assert policies == {"each-side", "keep-last"}
    assert {one.rates.death > 0.0 for one in plans} == {False, True}
