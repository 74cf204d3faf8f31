"""The recommended rounds are withheld if they destabilise the robot or make it invalid."""

import pytest

from decmesh.check import applied_rounds
from decmesh.check.text.recommendation_text import NO_ROUNDS, recommendation_lines
from decmesh.prediction.network.loss_rounds import loss_rounds
from decmesh.prediction.stability import stability
from decmesh.scenario.load import load

FAST = "link.loss=0.15", "election.period_s=0.004"


@pytest.mark.slow
@pytest.mark.parametrize(("stable_up_to_ticks", "rounds"), [(100, 6), (4, None), (0, 6)])
def test_only_a_period_that_causes_the_instability_is_refused(
    stable_up_to_ticks, rounds, monkeypatch
):
    """A limit on the period replaces the analysis of stability, which has its own tests."""

    def is_unstable(scenario):
        return scenario.election.period_ticks > stable_up_to_ticks

    monkeypatch.setattr(applied_rounds, "_is_unstable", is_unstable)
    scenario = load("paper", FAST)
    result = stability(scenario)
    agreement = result.agreement._replace(under_loss=loss_rounds(scenario))
    found = applied_rounds.applied_recommendation(
        scenario, result._replace(agreement=agreement), lambda more: load("paper", [*FAST, *more])
    )
    assert found.rounds == rounds
    assert ("the robot is not stable" in (found.obstacle or "")) == (rounds is None)


@pytest.mark.slow
def test_rejected_rounds_are_reported_with_their_number_and_the_error():
    def with_fixed_period(overrides):
        return load("paper", [*FAST, *overrides, FAST[1]])

    scenario = load("paper", FAST)
    result = stability(scenario)
    agreement = result.agreement._replace(under_loss=loss_rounds(scenario))
    found = applied_rounds.applied_recommendation(
        scenario, result._replace(agreement=agreement), with_fixed_period
    )
    result = result._replace(agreement=agreement._replace(recommended=found))
    (line,) = recommendation_lines(scenario, result, "paper")
    assert (found.rounds, found.overrides) == (None, ())
    assert NO_ROUNDS not in line
    assert "election.rounds=6" in line
    assert "must be shorter" in line.partition("rejects")[2]
