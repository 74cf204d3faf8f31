"""The elections on links that replay a trace, from many start times and without a body.

`election_network` floods the candidates once from each start, until they have reached all boards.
The outcome for any number of rounds follows from those times. The starts are spread evenly over the
whole trace. If it is short, they cover every tick, in several passes with other random draws.
If they do not cover every tick, a quorum's votes take the time of the nearest start.
"""

from bisect import bisect_left
from collections.abc import Callable, Mapping

import numpy as np
from numpy.typing import NDArray

from decmesh.prediction.network.election_network import (
    Booleans,
    Deliveries,
    VoteDeliveries,
    informed_by_round,
)
from decmesh.prediction.network.tree_flooding import ROUNDING, THOUSANDTH
from decmesh.scenario.traces.loops import Loop
from decmesh.scenario.traces.steps import State, Step
from decmesh.tabular.columns import Integers
from protocol.robot.election_protocols import ElectionProtocol
from protocol.robot.events import LinkParameters
from protocol.robot.network import Link

Ticks = NDArray[np.int16]
LOST, NEVER = -1, np.iinfo(np.int16).max
ROUNDS_MAX = 1000
"""An election that takes longer, and longer than its own rounds, counts as never agreeing."""
STARTS_MIN, STARTS_MAX, CELLS_MAX = 1000, 60_000, 2_000_000
"""The number of starts, and its product with the square of the boards."""
BATCH_CELLS, FIRST_HORIZON = 8_000_000, 16
UNTRACED = Loop(1, (Step(0, State(0.0, 0.0)),))


def start_count(boards: int) -> int:
    """Return the most starts that are replayed."""
    return min(max(CELLS_MAX // boards**2, STARTS_MIN), STARTS_MAX)


def late_ticks(loop: Loop, link: LinkParameters, boards: int, seed: tuple[int, ...]) -> Ticks:
    """Draw the delay of the frame of each tick, or `LOST`. The link must have no bursts."""
    lengths = np.diff([*(step.tick for step in loop.steps), loop.ticks])
    states = np.repeat([step.state for step in loop.steps], lengths, axis=0)
    losses, delays = np.tile(states, (max(start_count(boards) // loop.ticks, 1), 1)).T
    random, ticks = np.random.default_rng(seed), len(losses)
    late = np.maximum(delays, link.delay_ticks).astype(np.int16)
    late += random.integers(int(link.jitter_ticks) + 1, size=ticks, dtype=np.int16)
    late += random.random(ticks) < link.reorder
    arrives = (1.0 - np.maximum(losses, link.loss)) * (1.0 - link.corrupt) * (not link.cut)
    return np.asarray(np.where(random.random(ticks) < arrives, late, LOST), np.int16)


def frame_ages(late: Ticks) -> Ticks:
    """Return the age of the newest frame that arrives in each tick; `NEVER` if none does."""
    sent, ages = np.flatnonzero(late != LOST), np.full(len(late), NEVER, dtype=np.int16)
    np.minimum.at(ages, (sent + 1 + late[sent]) % len(late), 1 + late[sent])
    return ages


def start_ticks(ticks: int, boards: int) -> Integers:
    """Return one start in each of some equal parts. A fixed place would follow a ping's rhythm."""
    count = min(start_count(boards), ticks)
    edges = np.arange(count + 1) * ticks // count
    return np.random.default_rng(0).integers(edges[:-1], edges[1:])


class TraceReplay:
    """The elections of n boards from e starts, given the `late_ticks` of each directed link."""

    def __init__(self, late: Mapping[Link, Ticks], boards: int, rounds_max: int) -> None:
        self.boards, self.rounds_max = boards, min(rounds_max, NEVER - 1)
        self.ages = {pair: frame_ages(each) for pair, each in late.items()}
        self.ticks = max(map(len, late.values()))
        self.starts = start_ticks(self.ticks, boards)
        self.rounds = np.full((len(self.starts), boards, boards), NEVER, dtype=np.int16)
        """The rounds until board i (second axis) has the candidate of board j (third)."""
        ticks = np.arange(self.ticks + self.rounds_max)
        arrivals = sum(ages.take(ticks, mode="wrap") != NEVER for ages in self.ages.values())
        received = np.cumsum(arrivals)
        # Nothing happens before the first arrival, so a flood skips the rest of an outage.
        waits = np.searchsorted(received, received[self.starts], side="right") - self.starts - 1
        due, horizon = np.arange(len(self.starts)), 0
        while len(due):
            horizon = min(max(2 * horizon, FIRST_HORIZON), self.rounds_max)
            size = max(BATCH_CELLS // (horizon * boards**2), 1)
            for rows in (due[first : first + size] for first in range(0, len(due), size)):
                self.rounds[rows] = self._flood(self.starts[rows], waits[rows], horizon)
            is_unfinished = self.rounds[due].max(axis=(1, 2)) == NEVER
            due = due[is_unfinished & (waits[due] + horizon < self.rounds_max)]
        self.agreed: Ticks = self.rounds.max(axis=1)
        """The rounds to agreement if each board is the most urgent one, (e, n)."""

    def _flood(self, starts: Integers, waits: Integers, horizon: int) -> Ticks:
        rounds, newest = np.arange(horizon + 1)[:, None], {}
        for pair, ages in self.ages.items():
            sent = rounds - ages.take(starts + waits + rounds, mode="wrap")
            newest[pair] = np.where(sent >= -waits, np.maximum(sent, 0), -1).T
        shape = horizon + 1, len(starts), self.boards, self.boards
        informed = informed_by_round(newest, shape, 0, horizon)
        needed = (~informed).sum(axis=0) + waits[:, None, None] * ~informed[0]
        is_reached = informed[-1] & (needed <= self.rounds_max)
        return np.asarray(np.where(is_reached, needed, NEVER), dtype=np.int16)

    def deliveries(self, protocol: ElectionProtocol, rounds: int) -> Deliveries:
        """Return the effect of the links on elections with this many rounds."""
        decides = np.ones(self.agreed.shape, dtype=bool)
        if (voting := protocol.vote_round(rounds)) is None:
            return Deliveries(self.rounds <= rounds, decides)
        later = np.roll(self.rounds, -round(voting * len(self.starts) / self.ticks), axis=0)
        boards = range(self.boards)
        linked = np.array([[(i, j) in self.ages for i in boards] for j in boards])
        votes = VoteDeliveries(later <= rounds - voting, linked, self.boards)
        return Deliveries(self.rounds <= voting, decides, votes)

    def failed(self, protocol: ElectionProtocol, rounds: int) -> Booleans:
        """Return whether each election fails if each board is the most urgent one, (e, n)."""
        if not protocol.needs_majority:
            return self.agreed > rounds
        network, failed = self.deliveries(protocol, rounds), np.zeros(self.agreed.shape, dtype=bool)
        rows = np.flatnonzero(network.may_fail)
        urgencies = np.random.default_rng(0).random((len(rows), self.boards))
        for board, is_first in enumerate(np.eye(self.boards)):
            enabled = network.enabled(rows, urgencies + is_first, failed[rows])
            failed[rows, board] = ~enabled.any(axis=1)
        return failed


def fewest_rounds(rate: Callable[[int], float], least: int, most: int) -> int | None:
    """Return the fewest rounds of a range with a rate of at most 1 in 1,000, if there are any."""
    goal = THOUSANDTH * ROUNDING
    rounds = bisect_left(range(most + 1), True, lo=least, key=lambda each: rate(each) <= goal)
    return rounds if rounds <= most else None
