"""The rate of failed elections that `check` gives, against seeded runs of robots."""

from math import sqrt

import numpy as np
import pytest

from decmesh.check.text.advice_text import LOSS_NOTE, advice_lines
from decmesh.check.text.election_text import ISOLATION, agreement_lines
from decmesh.prediction.agreement import agreement
from decmesh.prediction.network.loss_rounds import LossRounds, loss_rounds, may_isolate
from decmesh.prediction.network.rounds import election_remedy, round_advice
from decmesh.prediction.network.tree_flooding import Failures, failure_rates, not_crossed, rooted
from decmesh.prediction.stability import Stability
from decmesh.recording.epochs import epochs
from decmesh.recording.legs import leg_trajectory
from decmesh.recording.trajectory import simulated
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import INSPECT
from protocol.robot.events import PERFECT
from protocol.robot.occupancy import fixed_robot
from protocol.robot.states import State

CHAIN, BUS = "chain body.modules=5", "bus.kind=can-fd run.link_frame=compact"
BURSTS = "link.burst_start=0.02 link.burst_end=0.2"
LONG_BURSTS = "link.burst_start=0.005 link.burst_end=0.04"
LOSS_EVENT = 'event=[{{at_s={},do="loss",link="j2-j3",loss=0.3,one_way=true}}]'
LONG_RUN = " run.duration_s=30 election.period_s=0.03"
EXACT = [
    "paper link.loss=0.15 election.rounds=3",
    "two-arms link.loss=0.3",
    f"{CHAIN} election.rounds=4 {LOSS_EVENT.format(0)}",
    f"{CHAIN} link.loss=0.1 link.delay_ms=1 election.rounds=9",
    "paper link.loss=0.05 link.corrupt=0.1 link.duplicate=0.5 election.rounds=3",
    f"{CHAIN} {BURSTS} link.burst_loss=0.7 link.loss=0.05 election.rounds=6",
    f"{CHAIN} {BUS} bus.per=cable link.loss=0.1 election.rounds=5",
    'paper network.spare_links=["ankle-hip"] link.loss=0.3',
    f'{CHAIN} network.spare_links=["j2-j4"] {BURSTS} link.delay_ms=1 election.rounds=9',
    f'{CHAIN} network.spare_links=["j1-j5"] election.rounds=4 link.loss=0.1 {LOSS_EVENT.format(0)}',
]
BOUNDED = [
    "paper link.loss=0.15 link.jitter_ms=2 election.rounds=6",
    f"paper {BUS} bus.every_ticks=3 link.loss=0.2 election.rounds=9",
    f"paper {BUS} bus.every_ticks=3 {BURSTS} election.rounds=18",
    f"{CHAIN} election.rounds=4 {LOSS_EVENT.format(10)}",
    "add-module link.loss=0.1 election.rounds=3",
    f'{CHAIN} link.loss=0.3 network.spare_links=["j1-j3","j3-j5"] election.rounds=4',
    f"{CHAIN} link.loss=0.3 election.protocol=quorum election.rounds=10",
    "paper link.loss=0.3 election.timer=gossip board.hip.clock.offset_ms=5",
]


def robot(words):
    name, *settings = words.split()
    return prepare(name, settings, INSPECT).scenario


def lines(words):
    scenario = robot(words)
    found, under_loss = agreement(scenario), loss_rounds(scenario)
    isolates = may_isolate(scenario, under_loss, found.rounds_needed)
    found = found._replace(under_loss=under_loss, may_isolate=isolates)
    return agreement_lines(scenario, Stability(None, None, agreement=found))


@pytest.mark.quick_cases(0, 4, 7, 8)
@pytest.mark.parametrize("words", EXACT)
def test_a_run_fails_at_the_exact_rates_of_its_most_urgent_boards(words):
    scenario = robot(words + LONG_RUN)
    links, rounds = round_advice(scenario).phases[-1].links, scenario.election.rounds
    boards, parents = rooted(fixed_robot(scenario).adjacency)

    def waiting(sender, receiver):
        return not_crossed(links.get((boards[sender], boards[receiver]), PERFECT), rounds)

    rates = failure_rates(parents, waiting)[np.argsort(boards), -1]
    mean, worst, bound_reason = loss_rounds(scenario)
    assert bound_reason is None
    assert (mean.rate, worst.rate) == pytest.approx((rates.mean(), rates.max()))
    run = epochs(simulated(scenario))
    each = rates[np.nanargmax(run.w_rad[:, : len(rates)], axis=1)]
    deviation = sqrt((each * (1 - each)).sum())
    assert 0 < run.failed(scenario.election).sum() == pytest.approx(each.sum(), abs=3.5 * deviation)


@pytest.mark.quick_cases(0, 2)
@pytest.mark.parametrize("words", BOUNDED)
def test_a_run_stays_within_the_bound(words):
    scenario = robot(words + LONG_RUN)
    _, worst, bound_reason = loss_rounds(scenario)
    assert bound_reason
    failed = epochs(simulated(scenario)).failed(scenario.election)
    # The bound is on a probability, which a sample exceeds by chance if the bound is tight.
    assert 0 < failed.mean() <= worst.rate + 3 * sqrt(worst.rate / len(failed)) < 1


@pytest.mark.parametrize(
    "setting",
    [
        "link.loss=0",
        "link.loss=1",
        "election.incomplete=keep-last",
        "election.medium=wireless",
        "election.enabled=false",
        "bus.kind=can",
    ],
)
def test_there_is_no_rate_without_loss_or_outside_the_model(setting):
    assert loss_rounds(robot(f"paper link.loss=0.1 {setting}")) is None


@pytest.mark.parametrize(("do", "key"), [("delay", "delay_ms=2"), ("loss", "loss=0.3")])
def test_a_temporary_fault_is_bounded_by_the_rate_of_a_lasting_one(do, key):
    words = "paper link.loss=0.1 election.rounds=8"
    temporary = robot(f'{words} event=[{{at_s=1,duration_s=1,do="{do}",link="all",{key}}}]')
    assert loss_rounds(temporary).worst == loss_rounds(robot(f"{words} link.{key}")).worst


def test_two_legs_have_the_rate_of_the_worse_one():
    pytest.importorskip("mujoco")
    event = 'event=[{{at_s=0,do="loss",link="{0}knee-{0}hip",loss=0.3}}] election.rounds=3'
    both = loss_rounds(robot(f"paper body.legs=2 {event.format('right_')}"))
    assert both == (*loss_rounds(robot(f"paper {event.format('')}"))[:2], "the legs differ")


@pytest.mark.slow
def test_each_leg_with_a_spare_link_fails_at_the_binomial_rate():
    pytest.importorskip("mujoco")
    scenario = robot(
        'paper body.legs=2 network.spare_links=["ankle-hip"] link.loss=0.3 election.rounds=2'
        " run.duration_s=8 election.period_s=0.01"
    )
    rate = 0.3**4 + 4 * 0.7 * 0.3**3  # Fewer than two of four frames arrive.
    mean, worst, bound_reason = loss_rounds(scenario)
    assert bound_reason is None
    assert (mean.rate, worst.rate) == pytest.approx((rate, rate))
    run = simulated(scenario)
    for leg in (0, 1):
        failed = epochs(leg_trajectory(run, leg)).failed(scenario.election)
        assert failed.mean() == pytest.approx(rate, abs=3.5 * sqrt(rate * (1 - rate) / 800))


def test_a_spare_link_on_one_leg_leaves_the_rate_of_the_other():
    pytest.importorskip("mujoco")
    words = "paper link.loss=0.3 election.rounds=2"
    both = loss_rounds(robot(f'{words} body.legs=2 network.spare_links=["left_ankle-left_hip"]'))
    assert both == (*loss_rounds(robot(words))[:2], "the legs differ")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "isolates"),
    [
        ("link.loss=0.2", False),
        (LONG_BURSTS, True),
        (f"{LONG_BURSTS} failsafe.mode=basic", False),
        (f'{LONG_BURSTS} network.spare_links=["j1-j5"]', True),
        (f'{LONG_BURSTS} network.spare_links=["j1-j3"]', True),
        ('link.loss=0.5 network.spare_links=["j1-j5"]', False),
    ],
)
def test_the_rate_is_that_of_missing_agreement_if_a_run_isolates_boards(settings, isolates):
    words = f"{CHAIN} {settings}"
    printed = lines(words)
    assert printed[0].startswith("no agreement" if isolates else "failed elections")
    assert (ISOLATION in printed) == isolates
    assert (simulated(robot(words)).state == State.ISOLATED).any() == isolates


@pytest.mark.parametrize(("bus", "timeout_ticks"), [("", 20), (f"{BUS} bus.every_ticks=3", 24)])
def test_isolation_needs_more_spare_rounds_than_the_timeout_has_ticks(bus, timeout_ticks):
    def isolates(rounds, mode="fail-operational"):
        failures = Failures(0.1, None, rounds)
        scenario = robot(f"paper failsafe.mode={mode} {bus}")
        return may_isolate(scenario, LossRounds(failures, failures, None), lossless=2)

    assert not isolates(2 + timeout_ticks)
    assert isolates(3 + timeout_ticks)
    assert isolates(None)
    assert not isolates(None, "basic")


def test_outages_of_a_quorum_change_the_label_but_not_may_isolate():
    words = f"paper failsafe.mode=fail-operational {LONG_BURSTS} election.protocol=quorum"
    assert lines(words)[0].startswith("no agreement")
    assert not may_isolate(robot(words), loss_rounds(robot(words)), lossless=4)


def test_a_bound_is_labelled_and_rounded_up():
    first = lines("paper link.loss=0.15 link.jitter_ms=2 election.rounds=7")[0]
    assert "up to 6.1 % for the worst-placed winner" in first  # 0.15² · (3 - 2 · 0.15)
    assert first.endswith("(upper bounds that runs can stay far below, because the delay varies)")


def test_the_rounds_for_one_in_a_million_name_the_period_and_have_no_options():
    words = "paper link.burst_start=0.01 link.burst_end=0.1"
    _, million, lossless, *_ = lines(words)
    assert "a longer election period" in million
    assert "--set" not in million
    assert lossless == "  without loss: 2 rounds"
    rounds = million.partition(": ")[2].split()[0]
    advised = robot(f"{words} election.rounds={rounds} election.period_s=1")
    assert 0.8e-6 < loss_rounds(advised).worst.rate <= 1e-6


@pytest.mark.parametrize(
    ("rounds", "rates"),
    [
        (6, "0.0055 % for the worst-placed winner, 0.0037 % as the mean of all winners"),
        (7, "up to 7 in a million for the worst-placed winner, up to 5 in a million as the mean"),
        (8, "below 1 in a million for the worst-placed winner (exact)"),
    ],
)
def test_a_small_rate_has_no_exponent(rounds, rates):
    """An end board fails if fewer than two of R frames arrive: 0.1^(R - 1) · (0.9 R + 0.1)."""
    assert rates in lines(f"paper link.loss=0.1 election.rounds={rounds}")[0]


def test_the_lines_name_what_the_rate_leaves_out():
    assert "cuts, unplugs and late boards are not counted" in lines("blackout link.loss=0.2")[0]
    assert "no exact rate" in lines("paper link.jitter_ms=2 election.incomplete=keep-last")[0]


@pytest.mark.parametrize("loss", [0, 0.1])
def test_advised_rounds_mention_the_loss_that_they_ignore(loss):
    result = Stability(None, None, advice=("election.rounds=13",))
    assert (LOSS_NOTE in advice_lines(robot(f"paper link.loss={loss}"), result)) == bool(loss)


@pytest.mark.parametrize("loss", [0, 0.1])
def test_the_remedy_of_a_run_refers_to_check_for_the_loss(loss):
    remedy = election_remedy(robot(f"paper link.delay_ms=1 link.loss={loss}"))
    assert remedy.partition(";")[0] == "these links need --set election.rounds=4"
    assert ("decmesh check" in remedy) == bool(loss)


def test_a_setting_that_selects_no_link_gets_a_note():
    prepared = prepare("paper", ["link.loss=0.1", "link.link=knee-hip"], INSPECT)
    assert prepared.scenario.initial_link_faults == robot("paper link.loss=0.1").initial_link_faults
    assert any(note.startswith("link.link has no effect") for note in prepared.notes)


@pytest.mark.slow
def test_isolation_by_a_delay_changes_the_label_but_blames_no_outage():
    printed = lines("chain body.modules=6 link.delay_ms=24")
    assert printed[0].startswith("no agreement")
    assert ISOLATION not in printed


def test_one_way_loss_affects_only_the_winners_on_the_senders_side():
    mean, worst, _ = loss_rounds(robot(f"{CHAIN} election.rounds=4 {LOSS_EVENT.format(0)}"))
    # The vote of j1 has one attempt on that link, and the vote of j2 has two.
    assert (mean.rate, worst.rate) == pytest.approx(((0.3 + 0.3**2) / 5, 0.3))


def test_repeats_for_a_bus_that_skips_frames_are_not_taken_for_advice_on_the_loss():
    bus = "bus.kind=can-fd run.link_frame=compact bus.every_ticks=2"
    remedy = election_remedy(robot(f"paper election.protocol=event-triggered link.loss=0.1 {bus}"))
    assert "election.params.repeats" in remedy
    assert "decmesh check" in remedy
