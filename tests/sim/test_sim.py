"""A few seeds of the simulator in every test run. The mutants show that it can fail."""

import pytest

from tests.sim.campaign import run_seed
from tests.sim.plans import plan

pytestmark = pytest.mark.sampling

SEEDS = 32


@pytest.mark.parametrize("seed", range(SEEDS))
def test_safety_under_faults_and_liveness_after_healing(seed: int) -> None:
    """Replay a failure with `python -m tests.sim --seed N`."""
    assert run_seed(seed).violation == ""


@pytest.mark.parametrize("seed", [1_049_983, 1_080_404])
def test_encoder_is_not_rejected_as_stuck_when_its_joint_reverses(seed: int) -> None:
    """The readings just before and after the reversal are equal, although the rate is high."""
    assert run_seed(seed).violation == ""


@pytest.mark.parametrize("seed", [1_041_566, 1_043_318])
def test_garbage_from_one_sensor_does_not_make_another_appear_stuck(seed: int) -> None:
    """The body is exactly at rest, and the garbage happens to end near the true value."""
    assert run_seed(seed).violation == ""


def test_a_seed_replays_to_the_same_bytes() -> None:
    """S19: the whole recording is identical, including faults and crashes."""
    result = run_seed(3)
    assert result == run_seed(3)
    assert result.digest != run_seed(4).digest


def test_plans_differ_in_kind() -> None:
    """Plans cover 1 to 6 boards, branching bodies, both policies, and zero and non-zero rates."""
    plans = [plan(seed) for seed in range(100)]
    assert {len(drawn.scenario.joints) for drawn in plans} == {1, 2, 3, 4, 5, 6}
    assert {drawn.scenario.structure.is_line for drawn in plans} == {False, True}
    policies = {drawn.scenario.election.incomplete for drawn in plans}
    assert policies == {"each-side", "keep-last"}
    assert {drawn.rates.death > 0.0 for drawn in plans} == {False, True}
