"""Vectorised max-consensus: several epochs of a network run in parallel, round by round.

Frame losses come from the hash that the boards use, so after each round every board has the value
that the firmware would have. A test compares the two.

Receiving a value that is not larger than the board's current one has no effect. Only active arcs
are therefore simulated: those whose sender has a larger value than their receiver.

A value is a candidate's rank in its epoch, ordered by urgency and then by board index. The largest
of N candidates has rank N - 1.
"""

from collections import deque

import numpy as np

from decmesh.studies.consensus.draws import link_roots, uniform
from decmesh.studies.consensus.graphs import ArcTable
from decmesh.tabular.columns import Integers
from module_agent.firmware.links.link_model import LOSS


class Flood:
    """The state of all boards in several epochs. Flat arrays have one entry per epoch and board."""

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
        """The delay of every frame, in rounds."""
        self.round = 0
        self.first_ticks = np.arange(epochs.start, epochs.stop) * period_ticks
        self.initial = _ranks(seed, table.boards, epochs)
        """The rank of each board's own candidate, epoch after epoch."""
        self.best = self.initial.copy()
        self.informed = np.ones(len(epochs), dtype=np.int64)
        """The number of boards that have the maximum, in each epoch."""
        self._arriving = self.initial.copy()
        """The rank in each board's frames that arrive next."""
        self._in_flight = deque([(self.initial[:0], self.initial[:0])] * delay)
        """Per round, the boards whose value increased, and their new ranks."""
        self._roots = link_roots(seed, table.senders, table.receivers)
        self._active = self._select_active(*table.outgoing(np.arange(len(self.initial))))

    def step(self) -> None:
        """Run one round, in which every board sends and receives once."""
        self.round += 1
        undelayed = self.round - self.delay
        if undelayed < 1:
            return
        arcs, places = self._active
        delivered = np.ones(len(arcs), dtype=np.bool_)
        if self.table.is_scheduled:
            delivered &= self.table.in_round(undelayed)[arcs]
        if self.loss > 0.0:
            ticks = self.first_ticks[places // self.table.boards] + undelayed - 1
            delivered &= uniform(self._roots[arcs], ticks, LOSS) >= self.loss
        receivers = self.table.receiver_places(arcs, places)
        sent_ranks = self._arriving[places[delivered]]
        np.maximum.at(self.best, receivers[delivered], sent_ranks)
        moved = np.zeros(len(self.best), dtype=np.bool_)
        moved[receivers[delivered]] = True
        updated = np.flatnonzero(moved)
        complete = updated[self.best[updated] == self.table.boards - 1]
        self.informed += np.bincount(complete // self.table.boards, minlength=len(self.informed))
        self._in_flight.append((updated, self.best[updated]))
        changed, ranks = self._in_flight.popleft()
        self._arriving[changed] = ranks
        moved[updated], moved[changed] = False, True
        unchanged = ~moved[places]
        pending, added = (arcs[unchanged], places[unchanged]), self.table.outgoing(changed)
        self._active = self._select_active(*map(np.concatenate, zip(pending, added, strict=True)))

    @property
    def enabled(self) -> Integers:
        """The number of boards in each epoch whose best candidate is still their own."""
        is_winner = (self.best == self.initial).reshape(-1, self.table.boards)
        count: Integers = is_winner.sum(axis=1)
        return count

    def _select_active(self, arcs: Integers, places: Integers) -> tuple[Integers, Integers]:
        """Return the arcs, with their senders' places, whose frame exceeds the receiver's rank."""
        newer = self._arriving[places] > self.best[self.table.receiver_places(arcs, places)]
        return arcs[newer], places[newer]


def _ranks(seed: int, boards: int, epochs: range) -> Integers:
    """Draw each board's urgency, as `elector.urgency` does, and return the ranks."""
    all_boards = np.arange(boards)
    roots = link_roots(seed, all_boards, all_boards)
    ranks = np.empty((len(epochs), boards), dtype=np.int64)
    urgencies = uniform(roots, np.array(epochs)[:, None], 0)
    np.put_along_axis(ranks, np.argsort(urgencies, kind="stable"), all_boards[None], axis=1)
    return ranks.ravel()
