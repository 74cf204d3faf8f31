"""Own timers and outages give the figures of a robot with the same clocks, losses and plugs."""

import json
import os
from itertools import product
from random import Random

import pytest

from decmesh.studies.consensus import rule_board, rule_network
from decmesh.studies.consensus.journal import EPOCH_BATCHES
from decmesh.studies.consensus.leader_outages import OUTAGE_PERIODS_MAX, LeaderOutages
from decmesh.studies.consensus.network import EpochBatch, run_batch
from decmesh.studies.consensus.timed_case import TimedCase
from decmesh.work_count import TickMeter
from module_agent.firmware.election.elector import urgency
from protocol.robot.clocks import ClockSpec
from tests.decmesh.studies.consensus.exact.searches import written_rule
from tests.decmesh.studies.consensus.robot_oracle import both_figures
from tests.decmesh.studies.consensus.timed_cases import RAFT, timed_case, timed_row

PROTOCOLS = "max-consensus", "quorum", "event-triggered", RAFT
LOWEST_BOARD = """
from decmesh import Candidate, Vote

class Rule:
    def __init__(self, config):
        self.board = config.index

    def vote(self, now):
        if now.number == 0:
            self.best = Candidate(1.0 / (1 + self.board), self.board)
        self.best = max([self.best, *now.heard])
        return Vote(self.best, self.best.board == self.board, estimate=self.best.board)
"""
SEEDS = int(os.environ.get("DECMESH_ORACLE_SEEDS", "2"))


def assert_equals_the_robot(case):
    measured, robot = both_figures(case)
    assert measured.leaders == robot.leaders
    assert measured.elections == robot.elections
    assert measured == robot
    return measured


@pytest.mark.parametrize(
    ("protocol", "timer"), [("max-consensus", "gossip"), ("quorum", "gossip"), ("quorum", "plant")]
)
def test_a_small_ring_equals_the_robot(protocol, timer):
    case = timed_case(protocol=protocol, timer=timer, loss=0.2, delay=1, rounds=16, epochs=8)
    assert assert_equals_the_robot(case).failover_ticks


def test_a_board_that_has_not_begun_an_election_is_its_member():
    assert_equals_the_robot(timed_case("line", loss=0.2, rounds=8, epochs=8, seed=2))


def test_a_rule_with_estimates_agrees_once_they_settle(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rule = written_rule(tmp_path, LOWEST_BOARD)
    row = timed_row("line", protocol=rule, epochs=3, failover=False)
    assert (row.has_estimates, row.failed, row.agreed_epochs) == (True, 0, 3)
    assert 1 <= row.election_rounds.max <= 2


def stalled_network(case, board, ticks, monkeypatch):
    """Return a network in which a board's loop stalls for some ticks."""
    clocks = [ClockSpec(overrun_ticks=tuple(ticks) if n == board else ()) for n in range(3)]
    monkeypatch.setattr(rule_network, "clocks_of", lambda _case: clocks)
    return rule_network.RuleNetwork(case)


@pytest.mark.parametrize("board", range(3))
def test_the_lease_of_a_stalled_leader_ends(board, monkeypatch):
    network = stalled_network(timed_case(protocol="quorum"), board, range(17, 90), monkeypatch)
    for _ in range(90):
        network.step()
        assert sum(network.enabled) <= 1
    assert not network.enabled[board]


def test_a_stalled_board_on_a_ring_forwards_the_best_vote(monkeypatch):
    case = timed_case()
    best = max(range(3), key=lambda board: urgency(case.seed, board, 0))
    network = stalled_network(case, stalled := (best + 1) % 3, range(1, 4), monkeypatch)
    for _ in range(3):
        network.step()
    assert network.votes[stalled].best.board == stalled
    assert network._boards[stalled].sent.best.board == best


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(SEEDS))
@pytest.mark.parametrize(("protocol", "timer"), [*product(PROTOCOLS, ("plant", "gossip"))])
def test_a_random_case_equals_the_robot(protocol, timer, seed, monkeypatch):
    monkeypatch.setattr(rule_board, "SKEW_PPM", 1000.0)  # So that some ticks are late.
    random = Random(f"{protocol} {timer} {seed}")
    boards = random.randint(3, 5)
    options = {"loss": random.choice((0.0, 0.1, 0.3)), "delay": random.randint(0, 2), "seed": seed}
    arguments = random.choice(("ring", "line", "tree")), boards, protocol, timer
    # The robot needs a free tick in each epoch to set each board's urgency.
    rounds = max(timed_case(*arguments, **options).rounds, 2 * boards + 2)
    assert_equals_the_robot(timed_case(*arguments, rounds=rounds, epochs=24, **options))


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["max-consensus", "quorum"])
def test_late_ticks_on_a_ring_equal_the_robot(protocol, monkeypatch):
    monkeypatch.setattr(rule_board, "SKEW_PPM", 10_000.0 if protocol == "max-consensus" else 1000.0)
    assert_equals_the_robot(timed_case("ring", 5, protocol, loss=0.2, rounds=32, epochs=40))


@pytest.mark.parametrize(
    ("graph", "protocol", "timer", "failover", "delay", "expected"),
    [
        ("ring", "max-consensus", "gossip", False, 0, 2 * (6 + 1)),
        ("ring", "quorum", "gossip", False, 0, 8 * (6 + 1)),
        ("ring", "max-consensus", "plant", True, 0, 10),
        ("ring", "quorum", "plant", True, 1, 2 * 10 * 2),
        ("line", "max-consensus", "plant", True, 0, 11),
    ],
)
def test_the_default_rounds_of_twelve_boards(graph, protocol, timer, failover, delay, expected):
    case = timed_case(graph, 12, protocol, timer, failover=failover, delay=delay)
    assert case.rounds == expected


@pytest.mark.parametrize("protocol", ["max-consensus", "quorum"])
def test_the_default_rounds_suffice_with_gossip(protocol):
    row = timed_row("tree", 4, protocol, failover=False, delay=1, epochs=4)
    assert (row.failed, row.failovers, row.failover_ms.max) == (0, None, None)


def outages_of(leaders_in_outage):
    """Return the fail-overs and the length of an outage with given leaders in each of its ticks."""
    outages, tick = LeaderOutages(timed_case(rounds=4)), 0
    while outages.absent is None:
        outages.observe(tick, [0])
        tick += 1
    for length, count in enumerate(leaders_in_outage, 1):
        outages.observe(tick + length - 1, range(1, count + 1))
        if outages.absent is None:
            break
    return outages.failover_ticks, length


@pytest.mark.parametrize(
    ("leaders", "failover_ticks", "length"),
    [
        ([1] * 99, 0, 5),
        ([0, 0, 1, *[0] * 99], 2, 7),
        ([0, 1, 1, 1, 1, 2, *[1] * 99], 6, 11),
        ([0] * 59 + [1] * 99, 59, 64),
        ([0] * 99, None, 5 * OUTAGE_PERIODS_MAX),
        ([2] * 99, None, 5 * OUTAGE_PERIODS_MAX),
    ],
)
def test_a_failover_ends_with_a_leader_that_none_joins(leaders, failover_ticks, length):
    assert outages_of(leaders) == ([failover_ticks], length)


def test_an_outage_that_outlasts_the_sample_counts():
    case = timed_case("line", 2, "quorum", "plant", epochs=9)  # One board is no majority.
    timed = TimedCase(case)
    _, leadership = timed.run()
    assert leadership.failover_ticks == [None]
    assert timed.network.tick > (case.epochs + 2) * case.period_ticks
    assert leadership.leaderless_ticks >= OUTAGE_PERIODS_MAX * case.period_ticks


def test_a_case_survives_its_journal_and_only_a_timed_one_stores_leadership():
    timed = EpochBatch(timed_case("line", 2, "quorum", "plant"), 0, 12)
    result = run_batch(timed)
    assert (
        EPOCH_BATCHES.decode(timed, json.loads(json.dumps(EPOCH_BATCHES.encode(result)))) == result
    )
    variants = product(("plant", "gossip"), (False, True))
    batches = [EpochBatch(timed_case(timer=t, failover=f, rounds=4), 0, 12) for t, f in variants]
    assert len(set(map(EPOCH_BATCHES.key, batches))) == len(batches)
    assert "leadership" not in EPOCH_BATCHES.encode(run_batch(batches[0]))


@pytest.mark.parametrize("timer", ["plant", "gossip"])
def test_a_running_case_advances_its_meter(timer):
    batch = EpochBatch(timed_case(protocol="quorum", timer=timer, failover=False, epochs=4), 0, 4)
    metered = batch._replace(meter=TickMeter())
    assert run_batch(metered) == run_batch(batch)
    assert batch.work <= metered.meter.ticks < 2 * batch.work
    assert EPOCH_BATCHES.key(metered) == EPOCH_BATCHES.key(batch)
