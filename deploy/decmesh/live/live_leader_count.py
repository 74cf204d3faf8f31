"""The `leader_count` of a running robot, which equals that of a recording up to the same tick."""

from collections import deque

import numpy as np

from decmesh.live.live_elections import LiveElections
from decmesh.live.spool_frames import BoardFlags
from decmesh.live.timed_elections import TimedElections
from decmesh.metrics.network.leader_count import LeaderCount, Stretch, stretches
from protocol.robot.scenario import Scenario

STRETCHES_KEPT = 4096
"""Enough for the few epochs that pass until the tick of the first decision is certain."""


class LiveLeaderCount:
    """An accumulator of consecutive ticks of a planar robot or a leg."""

    def __init__(self, scenario: Scenario, elections: LiveElections | TimedElections) -> None:
        self.count: LeaderCount | None = None
        """None before the first decision."""
        self._elections, self._rounds = elections, scenario.election.rounds
        self._first_epoch_tick: int | None = None
        """The first tick in which a board reported an epoch."""
        self._newest = deque[Stretch](maxlen=STRETCHES_KEPT)

    def add(self, first_tick: int, flags: BoardFlags) -> list[Stretch]:
        """Add the next ticks, which the elections must already have, and return their stretches."""
        if self._first_epoch_tick is None and (in_epoch := (flags.epoch >= 0).any(axis=1)).any():
            self._first_epoch_tick = first_tick + int(np.argmax(in_epoch))
        added = [*stretches(first_tick, flags.state, flags.enabled)]
        start, end_tick = self._first_counted_tick(), first_tick + len(flags.state)
        if start is None:
            self.count = None
        elif self.count is not None and self.count.counted.start == start:
            self.count = self.count.extended(added, end_tick)
        else:
            self.count = LeaderCount(range(start, start)).extended(
                [*self._newest, *added], end_tick
            )
        self._newest += added
        return added

    def _first_counted_tick(self) -> int | None:
        """Return the `first_counted_tick` of the whole run, of which only a window is kept."""
        if (tick := self._elections.first_decision_tick) is not None:
            return tick
        if self._elections.has_lost_time and self._first_epoch_tick is not None:
            return self._first_epoch_tick + self._rounds
        return None
