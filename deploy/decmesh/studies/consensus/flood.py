"""Max-consensus by arrays: some epochs of a network side by side, round after round.

Rule 1: who hears what is drawn by the hash that boards draw from, so that after each round every
        board knows what the boards' own code would know (a test plays both).
Rule 2: to hear what is no larger than what one knows changes nothing. So only arcs whose speaker
        knows more than their listener are played: the news.

What a board knows is a rank: how many boards stand behind that candidate in its epoch, by urgency
and then by index. The largest of N has rank N - 1.
"""

from collections import deque

import numpy as np

from decmesh.studies.consensus.draws import link_roots, uniform
from decmesh.studies.consensus.graphs import ArcTable
from decmesh.tabular.columns import Integers
from module_agent.firmware.link_model import LOSS


class Flood:
    """What all boards know in some epochs; arrays have an entry for each epoch and board."""

    def __init__(
        self,
        table: ArcTable,
        *,
        seed: int,
        loss: float,
        epochs: range,
        period_ticks: int,
        delay: int = 0,
    ) -> None:
        self.table = table
        self.loss = loss
        self.delay = delay
        """Rounds by which every frame is late."""
        self.round = 0
        self.first_ticks = np.arange(epochs.start, epochs.stop) * period_ticks
        self.own = _ranks(seed, table.boards, epochs)
        """Of each board itself, flat: epoch after epoch."""
        self.known = self.own.copy()
        self.knowing = np.ones(len(epochs), dtype=np.int64)
        """How many boards know the largest, in each epoch."""
        self._arriving = self.own.copy()
        """The rank in each board's frames that arrive next."""
        self._in_flight = deque([(self.own[:0], self.own[:0])] * delay)
        """Per round, the boards that learned something, and their new ranks."""
        self._roots = link_roots(seed, table.speakers, table.listeners)
        self._news = self._newer(*table.said_by(np.arange(len(self.own))))

    def play(self) -> None:
        """Say and hear once, everywhere."""
        self.round += 1
        undelayed = self.round - self.delay
        if undelayed < 1:
            return
        arcs, places = self._news
        heard = np.ones(len(arcs), dtype=np.bool_)
        if self.table.switches:
            heard &= self.table.in_round(undelayed)[arcs]
        if self.loss > 0.0:
            ticks = self.first_ticks[places // self.table.boards] + undelayed - 1
            heard &= uniform(self._roots[arcs], ticks, LOSS) >= self.loss
        listeners = self.table.heard_at(arcs, places)
        said = self._arriving[places[heard]]
        np.maximum.at(self.known, listeners[heard], said)
        moved = np.zeros(len(self.known), dtype=np.bool_)
        moved[listeners[heard]] = True
        learned = np.flatnonzero(moved)
        complete = learned[self.known[learned] == self.table.boards - 1]
        self.knowing += np.bincount(complete // self.table.boards, minlength=len(self.knowing))
        self._in_flight.append((learned, self.known[learned]))
        changed, ranks = self._in_flight.popleft()
        self._arriving[changed] = ranks
        moved[learned], moved[changed] = False, True
        still = ~moved[places]
        again, anew = (arcs[still], places[still]), self.table.said_by(changed)
        self._news = self._newer(*map(np.concatenate, zip(again, anew, strict=True)))

    @property
    def enabled(self) -> Integers:
        """How many boards of each epoch take themselves for the one with the largest urgency."""
        themselves = (self.known == self.own).reshape(-1, self.table.boards)
        count: Integers = themselves.sum(axis=1)
        return count

    def _newer(self, arcs: Integers, places: Integers) -> tuple[Integers, Integers]:
        """Those on which there is something to hear."""
        newer = self._arriving[places] > self.known[self.table.heard_at(arcs, places)]
        return arcs[newer], places[newer]


def _ranks(seed: int, boards: int, epochs: range) -> Integers:
    """Draw what each board stands with, as `elector.urgency` does; return the ranks."""
    all_boards = np.arange(boards)
    own = link_roots(seed, all_boards, all_boards)
    ranks = np.empty((len(epochs), boards), dtype=np.int64)
    for row, epoch in zip(ranks, epochs, strict=True):
        row[np.argsort(uniform(own, epoch, 0), kind="stable")] = all_boards
    return ranks.ravel()
