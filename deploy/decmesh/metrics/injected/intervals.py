"""Sets of ticks, as ascending lists of disjoint intervals."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Sequence
from operator import itemgetter
from typing import NamedTuple

NEVER = 2**62
"""The end tick of an interval that no recorded event ends."""


class Interval(NamedTuple):
    """The ticks from `first_tick` to before `end_tick`."""

    first_tick: int
    end_tick: int


def overlapping(intervals: Sequence[tuple[object, ...]], first_tick: int, end_tick: int) -> slice:
    """Find the entries that overlap some ticks. Each starts with its first and its end tick."""
    start = bisect_right(intervals, first_tick, key=itemgetter(1))
    return slice(start, bisect_left(intervals, end_tick, start, key=itemgetter(0)))


def intersection(some: Iterable[Interval], others: Sequence[Interval]) -> list[Interval]:
    """Return the ticks that are in both sets."""
    return [
        Interval(max(first, other.first_tick), min(end, other.end_tick))
        for first, end in some
        if first < end
        for other in others[overlapping(others, first, end)]
    ]


def hull(intervals: Iterable[Interval | None]) -> Interval | None:
    """Return the shortest interval that contains all the given ones; None without any."""
    if not (given := [each for each in intervals if each]):
        return None
    return Interval(min(first for first, _ in given), max(end for _, end in given))


def hull_within(intervals: Sequence[Interval], first_tick: int, end_tick: int) -> Interval | None:
    """Return the hull of a set's part within some ticks, in logarithmic time."""
    found = overlapping(intervals, first_tick, end_tick)
    if found.start == found.stop or first_tick >= end_tick:
        return None
    first, last = intervals[found.start], intervals[found.stop - 1]
    return Interval(max(first.first_tick, first_tick), min(last.end_tick, end_tick))
