"""Own election timers: their rules, and properties of max-consensus on a line without a body."""

import os
from collections import defaultdict
from random import Random

import pytest

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from module_agent.firmware.election.max_consensus import MaxConsensus
from module_agent.firmware.election.protocols import NodeConfig
from module_agent.firmware.election.timer import NOT_STARTED, ElectionTimer, SignalStamper
from module_agent.firmware.links.frame_writer import BLANK_FRAME
from module_agent.firmware.signal_buffer import SignalBuffer
from protocol.robot.clocks import Clock
from protocol.robot.election_protocols import find_protocol
from protocol.robot.hardware import ClockSpec
from protocol.wire.frames import NO_EPOCH

SEEDS = range(int(os.environ.get("DECMESH_TIMER_SEEDS", "8")))
PERIOD, ROUNDS = 10, 4
GOSSIP = ElectionConfig(PERIOD, ROUNDS, keeps_last=False, timer="gossip")
FREE = GOSSIP._replace(timer="free")


def clock(skew_ppm=0.0, seed=1, board=0):
    return Clock(ClockSpec(skew_ppm=skew_ppm), seed=seed, board=board, tick_s=0.001)


def times(config, ticks, *, offset=0, skew_ppm=0.0, votes=None):
    """Return the timer's value in each tick. `votes` has the fields of a frame, by tick."""
    timer, values = ElectionTimer(config, clock(skew_ppm), offset), []
    for tick in ticks:
        fields = (votes or {}).get(tick)
        timer.consume(tick, tick, [(0, BLANK_FRAME._replace(**fields))] if fields else [])
        values.append(timer.round)
    return values


def test_a_timer_starts_at_its_offset():
    assert times(FREE, range(-2, 5), offset=2) == [NOT_STARTED] * 4 + [0, 1, 2]


def test_a_plugged_board_listens_for_one_period_whatever_its_offset():
    assert times(GOSSIP, range(35, 47), offset=2) == [NOT_STARTED] * PERIOD + [0, 1]


@pytest.mark.parametrize("skew_ppm", [-9700.0, 9700.0])
def test_a_timer_drifts_with_its_clock_but_skips_no_opening_or_latch(skew_ppm):
    values = times(FREE, range(3001), skew_ppm=skew_ppm)
    assert values[-1] == pytest.approx(3000 * (1 + skew_ppm / 1e6), abs=1)
    assert {*range(0, values[-1], PERIOD), *range(ROUNDS, values[-1], PERIOD)} <= set(values)


@pytest.mark.parametrize(
    ("config", "vote", "expected"),
    [
        (GOSSIP, {"epoch": 0, "round": 3}, 3),
        (GOSSIP, {"epoch": 0, "round": 0}, 1),
        (GOSSIP, {"epoch": 2, "round": ROUNDS - 1}, 20),
        (GOSSIP, {"epoch": 2, "round": ROUNDS}, 24),
        (GOSSIP, {"epoch": 2, "round": 0, "silent": 1}, 1),
        (GOSSIP, {"epoch": NO_EPOCH, "round": 3 * PERIOD}, 1),
        (FREE, {"epoch": 2, "round": 0}, 1),
    ],
)
def test_a_vote_sets_a_gossiping_timer_forward(config, vote, expected):
    assert times(config, range(3), votes={1: vote}) == [0, expected, expected + 1]


def election_of(config, board=0):
    return Election(config, MaxConsensus(NodeConfig(board, 2, ())), board=board)


@pytest.mark.parametrize(
    ("epochs_by_round", "incomplete"),
    [
        pytest.param({0: [], 1: [0], 2: [], 3: [1], 4: [1]}, 0, id="late neighbour"),
        pytest.param({0: [1], 1: [1], 2: [1], 3: [1], 4: [NO_EPOCH]}, 0, id="early neighbour"),
        pytest.param({0: [], 1: [1], 3: [1], 4: [1]}, 0, id="skipped round"),
        pytest.param({0: [], 1: [1], 2: [], 3: [1], 4: [1]}, 1, id="lost frame"),
        pytest.param({0: [], 1: [0], 2: [0], 3: [0], 4: [0]}, 1, id="no vote"),
    ],
)
def test_a_neighbour_is_awaited_from_its_first_vote(epochs_by_round, incomplete):
    election = election_of(FREE)
    for number, epochs in epochs_by_round.items():
        votes = [ReceivedGossip(0, Gossip(epoch, 0, Candidate(0.0, 1))) for epoch in epochs]
        election.tick(PERIOD + number, 1.0, votes, [0])
    assert (election.gossip.round, election.incomplete_epochs) == (ROUNDS, incomplete)


def test_the_vote_that_opens_an_epoch_counts_in_the_next_round():
    election, best = election_of(GOSSIP), Candidate(2.0, 1)
    election.tick(0, 1.0, [ReceivedGossip(0, Gossip(0, 0, best))], [0])
    election.tick(1, 1.0, [], [0])
    assert election.gossip.best == best


class Line:
    """Boards with random clocks and urgencies, and with the default rounds for gossip."""

    def __init__(self, seed):
        self.rng = rng = Random(seed)
        self.boards = boards = range(rng.choice((2, 3, 3, 4, 6, 12)))
        rounds = find_protocol("max-consensus", timer="gossip").rounds_needed(len(boards) - 1)
        self.period = rounds + rng.choice((1, 2, rng.randint(3, 30), rng.randint(30, 90)))
        config = GOSSIP._replace(period_rounds=self.period, rounds=rounds)
        skews_ppm = [rng.choice((-1e4, 1e4, rng.uniform(-1e4, 1e4))) for _ in boards]
        offsets = [rng.randrange(3 * self.period) for _ in boards]
        offsets[rng.choice(boards)] %= self.period
        self.clocks = [clock(skews_ppm[i], seed, i) for i in boards]
        self.timers = [ElectionTimer(config, self.clocks[i], offsets[i]) for i in boards]
        self.elections = [election_of(config, i) for i in boards]
        self.urgencies = defaultdict(dict)
        """By epoch and board, in the tick in which the board entered the epoch."""
        self.latched = defaultdict(dict)
        """Each y, by epoch and board."""

    def run(self, epochs, is_lost=lambda _sender, _receiver: False):
        sent = [election.sent for election in self.elections]
        for tick in range((epochs + 3) * self.period):
            previous = list(sent)
            for board in self.boards:
                others = [other for other in (board - 1, board + 1) if other in self.boards]
                votes = [ReceivedGossip(i, previous[i]) for i in others if not is_lost(i, board)]
                self._step(board, tick, votes, others)
                if not self.clocks[board].late(tick):
                    sent[board] = self.elections[board].sent

    def _step(self, board, tick, votes, neighbours):
        timer, election, urgency = self.timers[board], self.elections[board], self.rng.random()
        timer.consume(tick, tick, votes)
        election.tick(timer.round, urgency, votes, neighbours)
        self.urgencies[election.gossip.epoch].setdefault(board, urgency)
        if election.gossip.round == election.config.rounds:
            self.latched[election.gossip.epoch][board] = election.enabled

    def winners(self, epoch):
        return [board for board, enabled in self.latched[epoch].items() if enabled]

    def most_urgent(self, epoch):
        return max(self.urgencies[epoch], key=self.urgencies[epoch].get)


@pytest.mark.parametrize("seed", SEEDS)
def test_no_election_fails_or_is_incomplete_without_faults(seed):
    line, epochs = Line(seed), 12
    line.run(epochs)
    for epoch in range(epochs):
        assert len(line.latched[epoch]) == len(line.boards), epoch
        assert line.winners(epoch) == [line.most_urgent(epoch)], epoch
    assert not any(election.incomplete_epochs for election in line.elections)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_single_winner_under_loss_was_the_most_urgent_at_its_own_opening(seed):
    line, epochs, was_lost = Line(seed), 16, defaultdict(bool)
    after_arrival, after_loss = ((0.2, 0.2), (0.05, 0.7))[seed % 2]

    def is_lost(*link):
        was_lost[link] = line.rng.random() < (after_loss if was_lost[link] else after_arrival)
        return was_lost[link]

    line.run(epochs, is_lost)
    held = [epoch for epoch in range(epochs) if len(line.latched[epoch]) == len(line.boards)]
    correct = [epoch for epoch in held if len(line.winners(epoch)) == 1]
    assert correct
    for epoch in correct:
        assert line.winners(epoch) == [line.most_urgent(epoch)], epoch


def test_signals_get_the_plant_tick_instead_of_the_timer():
    signals = SignalBuffer(1)
    SignalStamper(signals).consume(17, 5, [])
    assert signals.slot == 17


def test_each_epoch_needs_its_own_first_vote():
    election = election_of(FREE)
    for round_ in range(2 * PERIOD):
        election.tick(round_, 1.0, [ReceivedGossip(0, Gossip(0, 0, Candidate(0.0, 1)))], [0])
    assert election.incomplete_epochs == 1


def test_votes_before_the_timer_starts_are_dropped():
    election = election_of(GOSSIP)
    election.tick(NOT_STARTED, 1.0, [ReceivedGossip(0, Gossip(0, 0, Candidate(2.0, 1)))], [0])
    for round_ in (0, 1):
        election.tick(round_, 1.0, [], [0])
    assert election.gossip.best == (1.0, 0)


def test_a_timer_latches_only_in_the_last_round():
    timer = ElectionTimer(FREE, clock(), 0)
    for tick in range(2 * PERIOD):
        timer.consume(tick, tick, [])
        assert timer.latches == (tick % PERIOD == ROUNDS)
