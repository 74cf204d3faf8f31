"""The times in which a robot with spare links had used up its redundancy.

This is a measurement and not a warning: bridging a fault is the purpose of a spare link.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from decmesh.metrics.injected.faults import dead_or_perfect, link_faults, outages
from decmesh.recording.trajectory import Trajectory

SHOWN_MAX = 4


class LostRedundancy(NamedTuple):
    """The outages of one link or board of a ring."""

    part: str
    """E.g. `link ankle-knee` or `board knee`."""
    from_s: float
    """Start of the first outage."""
    until_s: float | None
    """End of the last outage; None if it outlasted the run."""
    outages: int


def lost_redundancy(run: Trajectory) -> list[LostRedundancy]:
    """List the links of a ring that lost every frame of a direction, and its absent boards."""
    scenario, spans = run.scenario, dict[str, list[tuple[int, int]]]()
    detours = scenario.network.detours
    pairs = {*detours, *(hop for route in detours.values() for hop in pairwise(route))}
    for pair in sorted(pairs):
        name = f"link {scenario.link_name((min(pair), max(pair)))}"
        dead = link_faults(run, pair, dead_or_perfect)
        spans.setdefault(name, []).extend((first, end) for first, end, _ in dead)
    joints = {run.joints[sender] for sender, _ in pairs}
    for outage in outages(run) if joints else ():
        if outage.absent_joint in joints:
            spans.setdefault(f"board {outage.absent_joint}", []).append(outage[:2])
    found = (_combined(run, part, ticks) for part, ticks in spans.items())
    return sorted(filter(None, found), key=lambda lost: lost.from_s)


def redundancy_lines(lost: Sequence[LostRedundancy]) -> Iterator[str]:
    """Yield a note for each part, at most `SHOWN_MAX` of them."""
    for part, from_s, until_s, count in lost[:SHOWN_MAX]:
        until = "the end" if until_s is None else f"{until_s:.10g} s"
        times = f" {count:,} times" * (count > 1)
        yield f"redundancy used up: {part} was down{times} from {from_s:.10g} s to {until}"
    if len(lost) > SHOWN_MAX:
        yield f"{len(lost) - SHOWN_MAX} more links or boards were down; see summary.json"


def _combined(run: Trajectory, part: str, spans: list[tuple[int, int]]) -> LostRedundancy | None:
    spans = sorted(span for span in spans if span[1] > run.start_tick and span[0] < run.end_tick)
    if not spans:
        return None
    (first_tick, end_tick), count = spans[0], 1
    for first, end in spans[1:]:
        count, end_tick = count + (first > end_tick), max(end_tick, end)
    until_s = None if end_tick >= run.end_tick else round(end_tick * run.tick_s, 9)
    return LostRedundancy(part, round(first_tick * run.tick_s, 9), until_s, count)
