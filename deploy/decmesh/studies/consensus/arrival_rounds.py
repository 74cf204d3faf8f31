"""The first round in which a value can reach each board, if arcs follow a schedule.

A value that leaves later never arrives earlier, so shortest-path algorithms apply. An arc's length
is the wait until it next exists. The time of a search does not depend on the schedule's period.
"""

from heapq import heappop, heappush
from math import inf

import numpy as np

from decmesh.studies.consensus.graphs import ArcTable
from decmesh.tabular.columns import Floats, Integers


class ArrivalRounds:
    """Searches in a strongly connected network. Every value starts before round 1."""

    def __init__(self, table: ArcTable) -> None:
        self._table = table
        self._period = period = len(table.present)
        self._lengths = np.empty(table.present.shape, dtype=np.int16)
        """Rounds to cross each arc for a value that arrived in round r, in row r % period."""
        length = np.zeros(len(table.senders), dtype=np.int16)
        for row in [*reversed(range(period))] * 2:  # The second pass has the waits that wrap.
            length = self._lengths[row] = np.where(table.present[row], 1, length + 1)

    def from_board(self, source: int) -> Floats:
        """Return the round in which each board has the source's value (Dijkstra's algorithm)."""
        first, receivers = self._table.first.tolist(), self._table.receivers.tolist()
        arrivals = [inf] * self._table.boards
        arrivals[source], queue = 0, [(0, source)]
        while queue:
            now, board = heappop(queue)
            if now > arrivals[board]:
                continue
            for arc in range(first[board], first[board + 1]):
                arrival = now + self._lengths.item(now % self._period, arc)
                if arrival < arrivals[receivers[arc]]:
                    arrivals[receivers[arc]] = arrival
                    heappush(queue, (arrival, receivers[arc]))
        return np.array(arrivals, dtype=np.float64)

    def latest(self, sources: Integers) -> int:
        """Return the round in which all boards have the values of all sources.

        This is the Bellman-Ford algorithm for all sources at once. Each iteration follows only the
        arcs from the boards whose round has just improved.
        """
        table = self._table
        arrivals = np.full(len(sources) * table.boards, np.iinfo(np.int32).max, dtype=np.int32)
        improved = np.arange(len(sources)) * table.boards + sources
        arrivals[improved] = 0
        while len(improved):
            arcs, places = table.outgoing(improved)
            now, targets = arrivals[places], places + table.receivers[arcs] - table.senders[arcs]
            offers = now + self._lengths[now % self._period, arcs]
            earlier = offers < arrivals[targets]
            targets = targets[earlier]
            np.minimum.at(arrivals, targets, offers[earlier])
            targets.sort()
            improved = targets[np.diff(targets, prepend=-1) > 0]
        return int(arrivals.max())
