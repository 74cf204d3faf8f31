"""A run that ends during an inevitable fall does not pass, and one that recovers is not accused."""

import pytest

from tests.module_agent.firmware.failsafe.runs import FOOT, UPRIGHT, event, run, warnings


def is_toppling(analysis):
    return any("toppling" in verdict.message for verdict in analysis.verdicts)


@pytest.mark.slow
@pytest.mark.parametrize("force_n", [-130, -100, -40, 120, 330])
def test_the_end_of_a_short_run_predicts_the_fall_of_a_long_one(force_n):
    push = [event("push", 0.1, segment="trunk", force_n=force_n)]
    whole = run(push, 8.0, UPRIGHT, *FOOT)
    for duration_s in (0.7, 0.9, 1.1):
        short = run(push, duration_s, UPRIGHT, *FOOT)
        assert bool(warnings(short)) if whole.fell else not is_toppling(short), duration_s


def test_a_slow_fall_over_the_heel_is_named():
    result = run([], 0.5, "board.*.initial_deg=-4", *FOOT)
    assert warnings(result) == {"sole-exceeded"}
    assert is_toppling(result)


@pytest.mark.slow
def test_leaning_against_a_force_is_not_toppling():
    ramp = {"kind": "raised-cosine", "out_s": 6.0}
    pull = event("wrench", 0.0, segment="trunk", forward_n=16.0, stimulus=ramp)
    lean = [
        event("reference", 1.0 + n, joint="ankle", reference_deg=-0.5 * n) for n in range(1, 10)
    ]
    result = run([pull, *lean], 30.0, UPRIGHT, *FOOT, "election.enabled=false")
    assert result.trajectory.controlled_rad[-1, 0] < -0.07  # The heel is at -0.063 rad.
    assert warnings(result) == set()
