"""Bursts in the exact search are those of a `[[link]]` table and of the claim `bursts`."""

from math import sqrt

import pytest

from decmesh.studies.consensus.exact.bursts import burst_transitions
from decmesh.studies.consensus.exact.search import search
from decmesh.tolerance.plans.fault_tables import _burst_transitions
from decmesh.tolerance.plans.kinds import BURST_S
from module_agent.firmware.links.link_model import LOST, LinkModel
from protocol.robot.events import PERFECT
from tests.decmesh.studies.consensus.exact.searches import SEVERAL, case


def several_winners(single, loss, burst_ticks):
    return search(single, [loss], burst_ticks=burst_ticks).outcomes[SEVERAL].risks[0].mean.low


@pytest.mark.parametrize("loss", [1e-6, 0.2, 0.9, 0.99])
@pytest.mark.parametrize("tick_s", [0.001, 0.02, 0.1])
def test_the_transitions_are_those_of_the_claim(loss, tick_s):
    start, end = burst_transitions(loss, BURST_S / tick_s)
    claimed = _burst_transitions(loss, tick_s)
    assert {"burst_start": start, "burst_end": end} == pytest.approx(claimed, rel=1e-3)
    assert start / (start + end) == pytest.approx(loss)


@pytest.mark.parametrize(("rounds", "expected"), [(2, 1.96e-4), (3, 1.89e-4), (4, 1.83e-4)])
def test_further_rounds_hardly_help(rounds, expected):
    assert several_winners(case(rounds=rounds), 1e-4, 30) == pytest.approx(expected, rel=3e-3)


@pytest.mark.slow
@pytest.mark.parametrize("loss", [0.0, 2.0**-30, 0.2])
def test_bursts_without_memory_equal_independent_losses(loss):
    single = case("event-triggered/repeats=2", boards=4, rounds=4)
    expected = several_winners(single, loss, None)
    assert several_winners(single, loss, 1 / (1 - loss)) == pytest.approx(expected, rel=1e-6, abs=0)


@pytest.mark.slow
@pytest.mark.sampling
def test_the_link_model_loses_whole_elections_as_often():
    """Two boards both win if all three frames of the more urgent one are lost."""
    start, end = burst_transitions(0.2, 5)
    faults = PERFECT._replace(burst_start=start, burst_end=end)
    link = LinkModel(seed=1, sender=0, receiver=1, initial_faults=faults)
    lost = [link.delivery(tick) == LOST for tick in range(100_000)]
    failed = [all(lost[tick : tick + 3]) for tick in range(20, len(lost), 20)]
    exact = several_winners(case(boards=2, rounds=3), 0.2, 5)
    assert abs(sum(failed) / len(failed) - exact) < 3.3 * sqrt(exact / len(failed))  # 99.9 %
