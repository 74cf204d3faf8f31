"""The leaders' lanes of a running robot, which keep only their newest spans."""

from collections import deque
from collections.abc import Sequence
from itertools import takewhile
from typing import Any

import numpy as np

from decmesh.live.fault_spans import LiveFaults
from decmesh.live.leader_lanes import BoardLanes, Mark, headline, longest_stretches, mark
from decmesh.live.live_causes import FormerLeader, LiveCauses
from decmesh.live.live_elections import CELLS_KEPT, LiveElections
from decmesh.live.live_leader_count import LiveLeaderCount
from decmesh.live.spool_frames import BoardFlags
from decmesh.live.timed_elections import TimedElections
from decmesh.metrics.injected.faults import Fault
from decmesh.metrics.network.leader_count import Stretch, leading
from decmesh.plots.leader_stretches import StretchLanes
from protocol.robot.events import Admission, AnyDeparture, BoardFault, Event
from protocol.robot.scenario import Scenario

SPANS_KEPT = CELLS_KEPT
"""In each lane."""
UNEXPLAINED_EPOCHS_MAX = CELLS_KEPT // 4
"""Stretches are explained on request, but before the outcomes of their elections are dropped."""


class LiveLeaders:
    """An accumulator of consecutive ticks of a planar robot or a leg."""

    def __init__(
        self,
        scenario: Scenario,
        boards: range,
        elections: LiveElections | TimedElections,
        faults: LiveFaults,
    ) -> None:
        self.total = LiveLeaderCount(scenario, elections)
        self._sockets, self._joints = scenario.sockets, scenario.joints[boards.start : boards.stop]
        self._causes = LiveCauses(scenario, boards, elections)
        self._faults, self._period_ticks = faults, scenario.election.period_ticks
        self._boards = BoardLanes(len(boards), kept=SPANS_KEPT)
        self._end_tick = 0
        self._newest_leaders = np.zeros(len(boards), bool)
        self._open = StretchLanes(deque(), deque())
        """The stretches whose marks can still change."""
        self._former: dict[int, list[FormerLeader]] = {}
        """For the first tick of each of them."""
        self._marks = {lane: deque[Mark](maxlen=SPANS_KEPT) for lane in ("several", "none")}
        self._longest: dict[str, Mark | None] = dict.fromkeys(self._marks)
        self.settled_tick = 0
        """No span that ends before this tick will change."""

    def add(self, first_tick: int, flags: BoardFlags, events: Sequence[tuple[int, Event]]) -> None:
        """Add the next ticks, which the elections and the faults must already have."""
        added = self.total.add(first_tick, flags)
        self._boards.add(first_tick, flags.state, flags.enabled)
        self._open.add(added)
        before = np.vstack([self._newest_leaders, leading(flags.state, flags.enabled)])
        for ticks, _ in added:
            row = ticks.start - first_tick
            self._former[ticks.start] = [
                FormerLeader(self._joints[board], int(flags.state[row, board]))
                for board in np.flatnonzero(before[row])
            ]
        self._newest_leaders, self._end_tick = before[-1], first_tick + len(flags.state)
        if any(self._is_unlisted_cause(tick, event) for tick, event in events):
            self._causes.has_other_causes = True
        if self._end_tick - self.settled_tick > UNEXPLAINED_EPOCHS_MAX * self._period_ticks:
            self.explain()

    def explain(self) -> None:
        """Bring the marks up to date. The two methods below return the state of the last call."""
        lanes = {"several": self._open.overlaps, "none": self._open.gaps}
        oldest = min(
            (lane[0].ticks.start for lane in lanes.values() if lane), default=self._end_tick
        )
        recent = self._faults.since(oldest - self._causes.reach_ticks)
        # An election on own timers stays provisional longest, but for less than twice the reach.
        settled_tick = max(self._end_tick - 2 * self._causes.reach_ticks, 0)
        for name, longest in longest_stretches(self.total.count).items():
            marks, lane = self._marks[name], lanes[name]
            while marks and marks[-1].end_tick >= self.settled_tick:
                marks.pop()
            marks += (added := self._counted_marks(lane, recent))
            if longest is None:
                self._longest[name] = None
            else:
                alike = (each for each in added if each.first_tick == longest.ticks.start)
                self._longest[name] = next(alike, self._longest[name])
            while lane and lane[0].ticks.stop < settled_tick:
                del lane[0]
        self.settled_tick = settled_tick
        starts = {each.ticks.start for lane in lanes.values() for each in lane}
        self._former = {tick: each for tick, each in self._former.items() if tick in starts}

    def figures(self) -> dict[str, Any]:
        """Return the longest overlap and the longest gap so far."""
        return headline(self.total.count, self._longest)

    def lanes(self, tick: int) -> dict[str, Any]:
        """Return the spans that reach a tick. They replace those that a page has."""
        marks = {
            name: [*takewhile(lambda each: each.end_tick >= tick, reversed(lane))][::-1]
            for name, lane in self._marks.items()
        }
        return {"end_tick": self._end_tick, **self._boards.since(tick), **marks}

    def _counted_marks(self, lane: Sequence[Stretch], faults: Sequence[Fault]) -> list[Mark]:
        if (count := self.total.count) is None:
            return []
        marks = []
        for ticks, is_overlap in lane:
            if counted := range(max(ticks.start, count.counted.start), ticks.stop):
                stretch, former = Stretch(counted, is_overlap), self._former.get(counted.start, ())
                marks.append(
                    mark(stretch, self._causes.of(stretch, former, faults, self._end_tick))
                )
        return marks

    def _is_unlisted_cause(self, tick: int, event: Event) -> bool:
        is_module = isinstance(event, Admission | AnyDeparture) and event.board in self._sockets
        return isinstance(event, BoardFault) or (is_module and tick > 0)
