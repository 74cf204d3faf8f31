"""Realtime elections: rounds follow the clock, and boards can stall or join in mid-epoch."""

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random

import pytest

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import (
    Candidate,
    ElectionRule,
    FaultError,
    Round,
    Vote,
)
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from module_agent.firmware.election.max_consensus import MaxConsensus
from module_agent.firmware.realtime.translator import SlotTranslator
from protocol.robot.cadence import Cadence
from protocol.robot.states import FaultCode
from protocol.wire.frames import NO_EPOCH
from protocol.wire.trace import Mark
from tests.module_agent.robot import config

PERIOD, ROUNDS = 100, 2
"""The epoch length in plant ticks, and the number of rounds, each of 4 ticks."""


def translator(
    ticks_per_period: int, *, period: int = PERIOD, keeps_last: bool = False
) -> SlotTranslator:
    cadence = Cadence((ticks_per_period,) * 3, 4, 0, 250, 40, catches_up=False)
    election_config = ElectionConfig(period, ROUNDS, keeps_last=keeps_last)
    return SlotTranslator(config(0, cadence=cadence, election=election_config))


class SlottedElection:
    """An election that is driven by slots, as a realtime board drives it."""

    def __init__(self, rule: ElectionRule, converter: SlotTranslator, *, board: int) -> None:
        assert converter.config.election is not None
        self.translator = converter
        self.election = Election(converter.config.election, rule, board=board, always_buffers=True)

    def tick(
        self,
        slot: int,
        urgency: float,
        received: list[ReceivedGossip],
        present_links: Sequence[int],
    ) -> None:
        self.election.tick(self.translator.round(slot), urgency, received, present_links)


def election(board: int, *, ticks_per_period: int = 2, keeps_last: bool = False) -> SlottedElection:
    converter = translator(ticks_per_period, keeps_last=keeps_last)
    return SlottedElection(MaxConsensus(IndexConfig(board)), converter, board=board)


@dataclass
class IndexConfig:
    """The minimal configuration that the rule needs."""

    index: int


class Line:
    """Boards in a line, each with its own rate and phase. Frames take up to `latency` ticks."""

    def __init__(self, rates: tuple[int, ...], *, latency: float, seed: int) -> None:
        self.random = Random(seed)
        self.latency = latency
        self.rates = rates
        self.boards = [election(i, ticks_per_period=m) for i, m in enumerate(rates)]
        self.phases = [self.random.uniform(0.0, 0.99) * m for m in rates]
        self.urgencies = [0.0] * len(rates)
        self.asleep: dict[int, range] = {}
        self.decided: dict[tuple[int, int], bool] = {}
        self.marks: list[list[Mark]] = [[] for _ in rates]
        self._in_flight: list[tuple[float, int, int, Gossip]] = []

    def run(self, ticks: int) -> None:
        wake_ups = sorted(
            (slot * m + phase, board, slot)
            for board, (m, phase) in enumerate(zip(self.rates, self.phases, strict=True))
            for slot in range(ticks // m)
        )
        for now, board, slot in wake_ups:
            if int(now) not in self.asleep.get(board, ()):
                self._step(now, board, slot)

    def _step(self, now: float, board: int, slot: int) -> None:
        arrived = [entry for entry in self._in_flight if entry[1] == board and entry[0] <= now]
        self._in_flight = [entry for entry in self._in_flight if entry not in arrived]
        neighbours = [other for other in (board - 1, board + 1) if 0 <= other < len(self.boards)]
        received = [
            ReceivedGossip(neighbours.index(sender), gossip)
            for _, _, sender, gossip in sorted(arrived)
        ]
        node = self.boards[board]
        if slot * self.rates[board] % PERIOD < self.rates[board]:
            self.urgencies[board] = self.random.random()
        node.tick(slot, self.urgencies[board], received, range(len(neighbours)))
        self.marks[board].append(node.election.marks)
        if node.election.marks & Mark.LATCHED:
            self.decided[node.election.gossip.epoch, board] = node.election.enabled
        for other in neighbours:
            arrives = now + self.random.uniform(0.1, self.latency)
            self._in_flight.append((arrives, other, board, node.election.gossip))


@pytest.mark.quick_cases(0, 9, 18, 27, 36, 45, 54, 63, 72)
@pytest.mark.parametrize("rates", [(2, 2, 2), (1, 2, 1), (2, 1, 2), (1, 1, 2)])
@pytest.mark.parametrize("seed", range(20))
def test_exactly_one_is_elected_for_any_phases(rates: tuple[int, ...], seed: int) -> None:
    """Periods of up to 2 ticks and a latency of less than one fit into rounds of 4."""
    line = Line(rates, latency=0.9, seed=seed)
    line.run(10 * PERIOD)
    for epoch in range(10):
        assert sum(line.decided[epoch, board] for board in range(3)) == 1
    assert [node.election.incomplete_epochs for node in line.boards] == [0, 0, 0]


def test_late_board_forwards_votes_without_competing() -> None:
    line = Line((2, 2, 2), latency=0.9, seed=1)
    line.asleep[1] = range(98, 104)  # The middle board wakes up in round 1.
    line.run(2 * PERIOD)
    assert not line.decided[1, 1]
    assert Mark.MISSED_EPOCH in line.marks[1]
    assert Mark.BEGAN not in line.marks[1][40:]


def test_board_that_misses_an_epoch_keeps_its_y() -> None:
    line = Line((2, 2, 2), latency=0.9, seed=1)
    line.asleep[2] = range(95, 130)
    line.run(2 * PERIOD)
    assert (1, 2) not in line.decided
    assert line.boards[2].election.enabled == line.decided[0, 2]
    assert line.marks[2].count(Mark.MISSED_EPOCH) == 1


def test_missed_round_makes_the_epoch_incomplete() -> None:
    line = Line((2, 2, 2), latency=0.9, seed=1)
    line.asleep[0] = range(102, 107)  # Round 1 of epoch 1.
    line.run(2 * PERIOD)
    assert line.boards[0].election.incomplete_epochs == 1
    assert (1, 0) in line.decided, "it latches its partial result"


def test_keep_last_retains_y_after_an_incomplete_epoch() -> None:
    node = election(0, keeps_last=True)
    for slot in range(50):
        node.tick(slot, 0.1, [], [0])
    assert node.election.enabled, "no frame arrived, so y keeps its initial value"
    assert node.election.incomplete_epochs == 1


@pytest.mark.parametrize("first_slot", [2, 3, 20, 49])
def test_a_board_that_joins_in_the_middle_waits_for_the_next_epoch(first_slot: int) -> None:
    node = election(0)
    node.election.enabled = False
    marks = []
    for slot in range(first_slot, 60):
        node.tick(slot, 0.1, [], [])
        marks.append((slot, node.election.marks))
    assert [slot for slot, mark in marks if mark] == [50, 54]
    assert node.election.enabled


@pytest.mark.parametrize("failing", [0, 1, 2, 3, 4])
def test_completed_rounds_are_not_repeated_after_a_rule_failure(failing: int) -> None:
    """The board misses all rounds of an epoch but the last, and its rule fails while catching up.

    The replacement rule runs the failed round and the later ones, but no earlier one. y is latched
    once.
    """
    rounds_run: list[int] = []

    class Recording(MaxConsensus):
        fails_at = failing

        def vote(self, now: Round) -> Vote:
            rounds_run.append(now.number)
            assert now.tick == now.number
            if now.number == self.fails_at:
                raise FaultError(FaultCode.ELECTION_RAISED, summary="no", trace="no")
            return super().vote(now)

    settings = ElectionConfig(10, 4, keeps_last=False)
    board_election = Election(settings, Recording(IndexConfig(0)), board=0, always_buffers=True)
    if failing:
        board_election.tick(0, 0.5, [], [0])
    now = 4 if failing else 0
    with pytest.raises(FaultError):
        board_election.tick(now, 0.5, [], [0])
    board_election.rule = replaced = Recording(IndexConfig(0))
    replaced.fails_at = -1
    if not failing:
        board_election.tick(0, 0.0, [], [0])
    board_election.tick(4, 0.0, [ReceivedGossip(0, Gossip(0, 3, Candidate(0.9, 1)))], [0])
    assert rounds_run == sorted([*range(5), failing])
    assert board_election.gossip == Gossip(0, 4, Candidate(0.9, 1)), "the last round's input counts"
    assert board_election.incomplete_epochs == 1


def test_new_board_that_misses_the_opening_round_is_treated_as_late() -> None:
    """The board joins in the middle of epoch 0, and next wakes up in round 1 of epoch 1."""
    board_election = Election(
        ElectionConfig(10, 4, keeps_last=False), MaxConsensus(IndexConfig(0)), board=0
    )
    board_election.tick(7, 0.5, [], [])
    assert board_election.gossip.epoch == NO_EPOCH
    board_election.tick(11, 0.5, [ReceivedGossip(0, Gossip(1, 0, Candidate(0.3, 1)))], [0])
    assert board_election.marks & Mark.MISSED_EPOCH
    assert board_election.gossip == Gossip(1, 1, Candidate(0.3, 1)), "it forwards without competing"


def test_last_round_includes_the_remainder_of_the_epoch() -> None:
    """An epoch of 102 ticks has 25 rounds of 4 ticks; the remainder belongs to the last."""
    node = SlottedElection(MaxConsensus(IndexConfig(0)), translator(2, period=102), board=0)
    began = []
    for slot in range(200):
        node.tick(slot, 0.1, [], [])
        if node.election.marks & Mark.BEGAN:
            began.append(slot * 2)
    assert began == [0, 102, 204, 306]


def test_gossip_of_another_epoch_is_ignored() -> None:
    node = election(0)
    for slot in range(5):
        node.tick(slot, 0.1, [ReceivedGossip(0, Gossip(7, 1, Candidate(9.0, 1)))], [0])
    assert node.election.enabled
    assert node.election.incomplete_epochs == 1


def test_rule_failure_in_a_missed_round_does_not_block_forwarding() -> None:
    """The replacement rule repeats the round, which is not counted twice."""

    class Failing:
        """A rule that fails in round 1."""

        def vote(self, now: Round) -> Vote:
            if now.number == 1:
                raise FaultError(FaultCode.ELECTION_RAISED, summary="no", trace="no")
            return Vote(Candidate(now.urgency, 0), enabled=True)

    node = SlottedElection(Failing(), translator(2), board=0)
    node.tick(0, 0.5, [], [0])
    received = [ReceivedGossip(0, Gossip(0, 1, Candidate(0.9, 1)))]
    with pytest.raises(FaultError):
        node.tick(4, 0.5, received, [0])  # In round 2; round 1 was missed.
    node.election.relay(IndexConfig(0))
    node.tick(4, 0.0, received, [0])
    assert node.election.gossip == Gossip(0, 2, Candidate(0.9, 1))
    assert node.election.marks & Mark.LATCHED
    assert not node.election.enabled
