"""Predictions about the elections agree with runs of the firmware."""

import json

import pytest

from decmesh.prediction.agreement import agreement, is_worst_loss_brief
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from tests.commands import decmesh

FAST = ["election.period_s=0.02", "run.duration_s=2"]


def share_in_run(scenario):
    """Return the share of epochs that end with several boards enabled."""
    period, rounds = scenario.election.period_ticks, scenario.election.rounds
    winners = (simulated(scenario).enabled[rounds::period] > 0).sum(axis=1)
    return (winners > 1).mean()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "settings", "rounds"),
    [
        ("paper", ["link.delay_ms=2"], 6),
        ("paper", ["link.knee-hip.delay_ms=3"], 5),
        ("paper", ["link.jitter_ms=1"], 4),
        ("paper", ["link.reorder=0.5"], 4),
        ("paper", ["link.delay_ms=2", "election.period_s=0.004"], 6),
        ("paper", ["link.delay_ms=1", "election.incomplete=keep-last"], 4),
        ("paper", ['event=[{at_s=0.5, do="faults", link="all", delay_ms=2}]'], 6),
        ("wireless", ["link.delay_ms=1"], 4),
    ],
)
def test_the_advised_rounds_give_one_winner_in_every_epoch(name, settings, rounds):
    scenario = load(name, [*FAST, *settings])
    prediction = agreement(scenario)
    assert (prediction.fails, prediction.rounds_needed) == (True, rounds)
    assert share_in_run(scenario) > 0.0
    fixed = load(name, [*FAST, *settings, *prediction.fix])
    assert share_in_run(fixed) == 0.0
    assert not agreement(fixed).fails


def test_one_round_fewer_than_advised_is_not_enough():
    assert share_in_run(load("paper", [*FAST, "link.delay_ms=2", "election.rounds=5"])) > 0.0


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings", [["link.loss=0.2"], ["link.burst_start=0.05", "link.burst_end=0.2"]]
)
def test_expected_share_of_several_winners_matches_a_run(settings):
    """With 1,000 epochs, the run and the prediction each have a standard error of about 0.012."""
    scenario = load("paper", [*settings, "election.period_s=0.01"])
    prediction = agreement(scenario)
    assert not prediction.fails
    assert prediction.several_winners == pytest.approx(share_in_run(scenario), abs=0.05)


def test_perfect_links_and_disabled_elections_need_no_fix():
    assert agreement(load("paper"))[:4] == (2, (), False, 0.0)
    assert agreement(load("paper", ["election.enabled=false", "link.delay_ms=2"])) is None


def test_a_realtime_round_absorbs_one_period_of_delay():
    def needed(delay_ms):
        return agreement(load("paper", ["run.mode=realtime", f"link.delay_ms={delay_ms}"]))[0]

    assert (needed(2), needed(3)) == (2, 4)


def loss_events(*changes):
    events = (f'{{at_s={at_s}, do="faults", link="all", loss={loss}}}' for at_s, loss in changes)
    return f"event=[{', '.join(events)}]"


@pytest.mark.parametrize(
    ("changes", "is_brief"),
    [
        ([], False),
        ([(1, 0.9)], False),
        ([(1, 0.9), (1.099, 0)], True),
        ([(1, 0.9), (1.1, 0)], False),
        ([(1, 0.9), (1.01, 0.5)], False),
        ([(0, 0.1), (1, 0.9), (1.01, 0.1)], True),
        ([(1, 0.9), (1.01, 0), (2, 0.9), (2.01, 0)], True),
        ([(1, 0.9), (1.01, 0), (2, 0.9), (3, 0)], False),
    ],
)
def test_a_loss_is_brief_if_it_always_halves_within_a_period(changes, is_brief):
    assert is_worst_loss_brief(load("paper", [loss_events(*changes)])) == is_brief


@pytest.mark.slow
@pytest.mark.parametrize(("end_s", "is_printed"), [(1.01, False), (3, True)])
def test_only_a_lasting_loss_gets_a_printed_share_and_json_has_both(end_s, is_printed):
    command = "check", "paper", "--set", loss_events((1, 0.9), (end_s, 0))
    assert ("% of epochs" in decmesh(*command, "--verbose").stdout) == is_printed
    report = json.loads(decmesh(*command, "--json").stdout)
    assert report["loop"]["agreement"]["several_winners"] > 0.5
