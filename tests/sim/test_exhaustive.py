"""The quick cases of the exhaustive check, and mutants that it must find."""

import pytest

from module_agent.firmware import missed_deadline
from tests.sim.exhaustive import CASES, Search, scenario_of
from tests.sim.gossip_search import GOSSIP_CASES, GossipSearch
from tests.sim.mutants import promises, quorums
from tests.sim.quorum_model import BoardModel, Content, Input


@pytest.mark.slow
@pytest.mark.parametrize("name", ["2-all-faults", "3-loss"])
def test_no_tick_has_two_enabled_boards_and_c_equals_python(name: str) -> None:
    result = Search(CASES[name]).run()
    assert result.violation == ""
    assert result.winners == set(range(len(CASES[name].parents) + 1))


@pytest.mark.slow
@pytest.mark.parametrize("mutant", [quorums.votes_for_others_count, quorums.lease_never_ends])
def test_mutant_is_detected(mutant) -> None:
    assert Search(CASES["3-loss"], mutant).run().violation


@pytest.mark.parametrize(
    ("payload", "wins"),
    [
        ((2.0,), 1),
        ((2.0, 0.0, 5.0, 7.0), 1),
        ((8.0, 2.0), 0),
        ((2.0, 0.5), 0),
        ((2.0, -1.0), 0),
        ((2.0, 1e300), 0),
    ],
)
def test_python_and_c_read_unusual_payloads_alike(payload, wins) -> None:
    model = BoardModel(scenario_of(CASES["3-loss"]), 0)
    state = model.after(0, Input(0, 1, (None,)))
    for tick in range(1, 5):
        state = model.after(state, Input(tick, None, (Content(0, 2, 0.0, 0, payload),)))
    assert model.states[state].enabled == wins


@pytest.mark.slow
def test_repeated_y_that_outlives_its_lease_is_detected(monkeypatch) -> None:
    monkeypatch.setattr(missed_deadline, "revokes_repeated_y", lambda _config, _tick: False)
    assert Search(CASES["3-overruns"]._replace(parents=(0,)), lambda _board: None).run().violation


@pytest.mark.slow
@pytest.mark.parametrize("name", GOSSIP_CASES)
def test_no_tick_has_two_enabled_boards_with_gossip(name) -> None:
    result = GossipSearch(GOSSIP_CASES[name]).run()
    assert result.violation == ""
    assert len(result.winners) > 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "name"),
    [
        ("no-promise", "gossip-offsets"),
        ("lease-from-win", "gossip-offsets"),
        ("no-drift-margin", "gossip-drift"),
        ("no-wait-after-boot", "gossip-restarts"),
        ("no-boot-tag", "gossip-stale"),
        ("votes-by-board", "gossip-stale"),
    ],
)
def test_each_rule_of_the_promises_is_needed(mutant, name, monkeypatch) -> None:
    monkeypatch.setattr(*promises.MUTANTS[mutant])
    assert GossipSearch(GOSSIP_CASES[name]).run().violation
