"""The climb: move a fault towards the start times at which the robot came closest to a limit.

Each batch bisects the gaps between tested starts that have the closest run at one end. Wide gaps
get a bonus, so that other peaks are explored too. The first gap of a batch ignores that bonus,
which would otherwise leave the top of a flat peak untested. Loads have cliffs, so no gradient is
estimated. The batches depend only on earlier outcomes, and not on the number of workers.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import islice, pairwise
from math import log2
from typing import NamedTuple

from decmesh.tolerance.plans.faults import Fault, Plan
from decmesh.tolerance.searches.margins import Margins

BATCH = 4
EXPLORATION = 0.1
"""A gap of twice the width is worth this share of the range of the closeness."""
RIVAL_SHARE = 0.5
"""Limits take turns if their closeness reaches this share of the highest one.

Otherwise, a count that often equals its limit would hide a rising load on the sole.
"""
NEARBY = (0, 1, -1, 2, -2)
"""The offsets by which a start avoids the ticks of the scenario's own commands."""


class Gap(NamedTuple):
    """The untested start ticks between a tested fault and its less critical neighbour."""

    score: float
    fault: Fault
    other_tick: int

    def starts(self) -> Iterator[int]:
        """Yield the middle, and then substitutes that lie ever closer to the fault."""
        own, other = self.fault.start_tick, self.other_tick
        low, high = sorted((own, other))
        while abs(other - own) > 1:
            other = (own + other) // 2
            yield from (other + offset for offset in NEARBY if low < other + offset < high)


def next_batch(
    tested: Sequence[Plan],
    margins: Margins,
    ticks: int,
    permits: Callable[[Plan], bool],
    fault_ticks: int | None = None,
) -> list[Plan]:
    """Return copies of some `tested` faults of one target, at new starts before `ticks`.

    `fault_ticks` replaces their duration. The batch is empty if no limit varies or no gap is left.
    """

    def moved(gap: Gap) -> Iterator[Plan]:
        fault = gap.fault._replace(ticks=fault_ticks or gap.fault.ticks)
        plans = (Plan((fault._replace(start_tick=start),)) for start in gap.starts())
        return islice(filter(permits, plans), 1)

    rankings = [_ranked_gaps(each, ticks) for each in _closest_limits(tested, margins)]
    batch: dict[Plan, None] = {}
    for gap in (gap for gaps in zip(*rankings, strict=True) for gap in gaps):
        batch.update(dict.fromkeys(moved(gap)))
        if len(batch) == BATCH:
            break
    return list(batch)


def _closest_limits(tested: Sequence[Plan], margins: Margins) -> list[dict[Fault, float]]:
    """Return the closeness of every fault for each limit that steers, the closest limit first."""

    def peak(closeness: Mapping[Fault, float]) -> float:
        return max(closeness.values())

    names = margins.varying if tested else []
    limits = [{plan.faults[0]: margins.closeness(plan, name) for plan in tested} for name in names]
    limits.sort(key=peak, reverse=True)
    return [each for each in limits if peak(each) >= RIVAL_SHARE * peak(limits[0])]


def _ranked_gaps(closeness: Mapping[Fault, float], ticks: int) -> list[Gap]:
    """Return the gap beside the closest run, and then all gaps by their score."""
    weight = EXPLORATION * (max(closeness.values()) - min(closeness.values())) or 1.0
    gaps = []
    for series in _series(closeness):
        for left, right in pairwise([-1, *sorted(series), ticks]):
            if right - left > 1:
                ends = (series[tick] for tick in (left, right) if tick in series)
                fault = max(ends, key=closeness.__getitem__)
                score = closeness[fault] + weight * log2(right - left)
                gaps.append(Gap(score, fault, right if fault.start_tick == left else left))
    gaps.sort(key=lambda gap: -gap.score)
    return [max(gaps, key=lambda gap: closeness[gap.fault]), *gaps] if gaps else []


def _series(closeness: Mapping[Fault, float]) -> list[dict[int, Fault]]:
    """Return the closest fault of each start tick, separately for each fault type or sign.

    A harmless type is no evidence for another. A flapping link has too many periods to separate.
    """
    series = defaultdict[object, dict[int, Fault]](dict)
    for fault in sorted(closeness, key=closeness.__getitem__):
        series[None if fault.target.traits.repeats else fault.value][fault.start_tick] = fault
    return list(series.values())
