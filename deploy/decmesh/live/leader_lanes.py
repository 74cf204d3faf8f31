"""The leaders' lanes of the timeline: who led in each tick, and when none or several did.

All come from the boards' flags of each tick. In JSON, a span is `[first tick, end tick]`.
"""

from collections import deque
from collections.abc import Iterable
from typing import Any, NamedTuple

import numpy as np

from decmesh.metrics.network.leader_causes import Relation, StretchCause
from decmesh.metrics.network.leader_count import LeaderCount, Stretch, leading
from decmesh.metrics.network.leader_text import cause_text
from decmesh.recording.trajectory import spans
from decmesh.tabular.columns import Flags, Integers

Span = tuple[int, int]


class Mark(NamedTuple):
    """An overlap or a gap, as the page gets it."""

    first_tick: int
    end_tick: int
    cause: str
    """A clause such as `caused by hip unplugged`; empty if none is known."""
    is_hand_over: bool
    """Whether it belongs to a normal change of the leader."""
    fault: str
    """The name of the fault in `cause`, as in the lane of faults; empty if it has none."""


def mark(stretch: Stretch, cause: StretchCause) -> Mark:
    """Describe a stretch with the words of the run's result."""
    ticks, is_hand_over = stretch.ticks, cause.relation is Relation.HAND_OVER
    fault = "" if cause.fault is None else cause.fault.name_during(ticks[:1])
    return Mark(ticks.start, ticks.stop, cause_text(cause, stretch), is_hand_over, fault)


def longest_stretches(count: LeaderCount | None) -> dict[str, Stretch | None]:
    """Return the longest overlap and gap under the names of their lanes; None without one."""
    if count is None:
        return {"several": None, "none": None}
    overlap, gap = count.overlaps.longest, count.gaps.longest
    return {
        "several": Stretch(overlap, is_overlap=True) if overlap else None,
        "none": Stretch(gap, is_overlap=False) if gap else None,
    }


def headline(count: LeaderCount | None, longest: dict[str, Mark | None]) -> dict[str, Any]:
    """Return the figures behind the measures `overlap_ms` and `leaderless_ms`."""
    return {"counted_tick": None if count is None else count.counted.start, **longest}


class BoardLanes:
    """An accumulator of the spans in which each board of a planar robot or a leg led or was absent.

    Each lane keeps its newest `kept` spans, and joins those that are less than `bin_ticks` apart.
    """

    def __init__(self, boards: int, *, kept: int | None = None, bin_ticks: int = 1) -> None:
        self._leading = [deque[Span](maxlen=kept) for _ in range(boards)]
        self._absent = [deque[Span](maxlen=kept) for _ in range(boards)]
        self._bin_ticks = bin_ticks

    def add(self, first_tick: int, state: Integers, enabled: Integers) -> None:
        """Add the next ticks, (T, N)."""
        for lanes, flags in ((self._leading, leading(state, enabled)), (self._absent, state == 0)):
            for board in np.flatnonzero(flags.any(axis=0)):
                self._extend(lanes[board], first_tick, flags[:, board])

    def since(self, tick: int) -> dict[str, list[list[Span]]]:
        """Return the spans of each board that reach a tick."""
        return {
            "leading": [_since(lane, tick) for lane in self._leading],
            "absent": [_since(lane, tick) for lane in self._absent],
        }

    def _extend(self, lane: deque[Span], first_tick: int, flags: Flags) -> None:
        for first, end in spans(flags):
            continues = bool(lane) and first_tick + first - lane[-1][1] < self._bin_ticks
            lane.append((lane.pop()[0] if continues else first_tick + first, first_tick + end))


def _since(lane: Iterable[Span], tick: int) -> list[Span]:
    return [span for span in lane if span[1] >= tick]
