"""The leaders' lanes of a recording, with the causes that its result names."""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from functools import cached_property, lru_cache
from typing import Any

from decmesh.live.leader_lanes import BoardLanes, Mark, headline, longest_stretches, mark
from decmesh.metrics.network.leader_count import Stretch
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.plots.decimation import BINS, bin_rows
from decmesh.plots.leader_stretches import StretchLanes, counted_stretches, longest_per_bin

MARKS_CACHED = 8 * BINS


class RecordedLeaders:
    """The leaders of a planar run or a leg with elections."""

    def __init__(self, leg: RunMetrics) -> None:
        self._leg = leg
        self._mark = lru_cache(MARKS_CACHED)(self._explained)

    def figures(self) -> dict[str, Any]:
        """Return the longest overlap and the longest gap."""
        count = self._leg.leader_count
        longest = longest_stretches(count).items()
        return headline(count, {lane: each and self._mark(each) for lane, each in longest})

    def lanes(self, first_tick: int, end_tick: int) -> dict[str, Any]:
        """Return a bounded number of spans that cover a range. Marks keep their whole length."""
        run = self._leg.trajectory
        boards = BoardLanes(len(run.joints), bin_ticks=bin_rows(end_tick - first_tick))
        rows = slice(first_tick - run.start_tick, end_tick - run.start_tick)
        for part in run.rows(rows).blocks():
            boards.add(part.start_tick, part.state, part.enabled)
        return {
            "end_tick": run.end_tick,
            **boards.since(first_tick),
            "several": self._marks(self._stretches.overlaps, first_tick, end_tick),
            "none": self._marks(self._stretches.gaps, first_tick, end_tick),
        }

    @cached_property
    def _stretches(self) -> StretchLanes:
        if (count := self._leg.leader_count) is None:
            return StretchLanes([], [])
        return counted_stretches(self._leg.trajectory, count)

    def _marks(self, lane: Sequence[Stretch], first_tick: int, end_tick: int) -> list[Mark]:
        first = bisect_right(lane, first_tick, key=lambda each: each.ticks.stop)
        end = bisect_left(lane, end_tick, key=lambda each: each.ticks.start)
        return [*map(self._mark, longest_per_bin(lane[first:end]))]

    def _explained(self, stretch: Stretch) -> Mark:
        assert self._leg.leader_causes is not None, "a run with a count has elections"
        return mark(stretch, self._leg.leader_causes.of(stretch))
