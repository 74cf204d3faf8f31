"""When it all happened: wall times of plant and boards, as arrays over the ticks.

Rule: a time is monotonic, in nanoseconds, on the clock of the process that took it; 0: not known.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Self

import numpy as np

from deploy.columns import Integers
from protocol.robot.structure import Near
from protocol.wire.timing import NOT_HEARD, TickTiming, Timing

TWIN = "twin"
PLANT = "plant"
KB_PER_MB = 1024


@dataclass(frozen=True, slots=True, kw_only=True)
class PlantTimes:
    """What the plant's clock said, in T ticks with N boards."""

    opened_ns: Integers
    """(T,)."""
    answered_ns: Integers
    """(T, N)."""
    closed_ns: Integers
    """(T,)."""

    @classmethod
    def unknown(cls, ticks: int, boards: int) -> Self:
        """Of so many ticks, to be filled in."""
        return cls(
            opened_ns=np.zeros(ticks, np.int64),
            answered_ns=np.zeros((ticks, boards), np.int64),
            closed_ns=np.zeros(ticks, np.int64),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class BoardTimes:
    """What each board's own clock said, in T ticks with N boards."""

    taken_up_ns: Integers
    """(T, N)."""
    decided_ns: Integers
    """(T, N)."""
    said_ns: Integers
    """(T, N)."""
    arrived_ns: Integers
    """What each neighbour had said in the tick before, in their order, (T, N, most of them)."""


def board_times(timings: Sequence[tuple[int, Timing]], ticks: int, near: Near) -> BoardTimes:
    """Times that boards reported of the ticks 0 ... T-1; of what they did not get to tell, 0."""
    links = max(map(len, near))
    reported_ns = np.zeros((ticks, len(near), 3 + links), np.int64)
    for board, timing in timings:
        us = np.array([_of_links(entry, links) for entry in timing.ticks], np.int64)
        ns = np.where(us < 0, 0, timing.base_ns + us * 1000).reshape(-1, 3 + links)
        first, last = max(0, timing.tick), min(ticks, timing.tick + len(us))
        if first < last:
            reported_ns[first:last, board] = ns[first - timing.tick : last - timing.tick]
    return BoardTimes(
        taken_up_ns=reported_ns[..., 0],
        decided_ns=reported_ns[..., 1],
        said_ns=reported_ns[..., 2],
        arrived_ns=reported_ns[..., 3:],
    )


def _of_links(entry: TickTiming, links: int) -> list[int]:
    """The times of a tick, with arrivals of so many links, however many a board told of."""
    *told, arrived = entry
    return [*told, *arrived[:links], *[NOT_HEARD] * (links - len(arrived))]


def clocks_shared(facts: dict[str, Any], timings: Sequence[tuple[int, Timing]]) -> bool:
    """Whether all processes of a run said that they read one clock."""
    clocks = {facts.get("clock", 0), *(timing.clock for _, timing in timings)}
    return bool(timings) and len(clocks) == 1 and 0 not in clocks


def efforts(
    joints: Sequence[str], facts: dict[str, Any], timings: Sequence[tuple[int, Timing]]
) -> dict[str, tuple[float, float]]:
    """CPU seconds and peak memory in MB of each process, by "plant" or "twin", or its joint.

    Of a joint that had several boards, one after the other: seconds of all, memory of the largest.
    """
    found: dict[str, tuple[float, float]] = {}
    if "cpu_s" in facts:
        name = TWIN if facts.get("mode") == TWIN else PLANT
        found[name] = (facts["cpu_s"], facts["memory_kb"] / KB_PER_MB)
    last = {(board, timing.incarnation): timing for board, timing in timings}
    for (board, _), timing in sorted(last.items(), key=lambda entry: entry[0]):
        cpu_s, memory_mb = found.get(joints[board], (0.0, 0.0))
        seconds, megabytes = timing.cpu_us / 1e6, timing.memory_kb / KB_PER_MB
        found[joints[board]] = (cpu_s + seconds, max(memory_mb, megabytes))
    return found
