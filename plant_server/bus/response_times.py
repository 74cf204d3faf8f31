"""Worst-case response times on a line with priorities.

This follows the revised analysis of Davis, Burns, Bril and Lukkien, "Controller Area Network (CAN)
schedulability analysis: Refuted, revisited and revised", Real-Time Systems 35, 2007: every instance
of a message in its busy period is examined, not only the first. It is extended to fragments, of
which only the last is safe from higher priorities. There is no release jitter.
"""

from collections.abc import Sequence
from fractions import Fraction
from typing import NamedTuple

INSTANCES_MAX = 1000
ONCE_NS = 10**12
"""A period in which no second instance can interfere."""


class Stream(NamedTuple):
    """A periodic message."""

    period_ns: int
    fragments_ns: tuple[int, ...]

    @property
    def cost_ns(self) -> int:
        """Bus time of one instance."""
        return sum(self.fragments_ns)


def response_times_ns(streams: Sequence[Stream]) -> list[int | None]:
    """Bound the time from ready to arrival for streams in order of priority; None: no bound."""
    return [
        _response_ns(
            stream, streams[:i], max((max(low.fragments_ns) for low in streams[i + 1 :]), default=0)
        )
        for i, stream in enumerate(streams)
    ]


def completion_ns(fragments_ns: tuple[int, ...], higher: Sequence[Stream]) -> int | None:
    """Bound the time from the start of the first fragment to the end of the last; None: no bound.

    This also holds for a stream whose own backlog grows, which has no response time.
    """
    return _response_ns(Stream(ONCE_NS, fragments_ns), higher, 0)


def _response_ns(target: Stream, higher: Sequence[Stream], blocking_ns: int) -> int | None:
    level = [*higher, target]
    if sum(Fraction(stream.cost_ns, stream.period_ns) for stream in level) >= 1:
        return None
    cost_ns, last_ns = target.cost_ns, target.fragments_ns[-1]
    busy_ns = cost_ns
    while (longer_ns := blocking_ns + _demand_ns(level, busy_ns)) != busy_ns:
        busy_ns = longer_ns
        if busy_ns > INSTANCES_MAX * target.period_ns:
            return None
    worst_ns = wait_ns = 0
    for instance in range(-(-busy_ns // target.period_ns)):
        before_ns = blocking_ns + (instance + 1) * cost_ns - last_ns
        # A message that becomes ready just as the line is freed takes part in the arbitration.
        while (longer_ns := before_ns + _demand_ns(higher, wait_ns + 1)) != wait_ns:
            wait_ns = longer_ns
        worst_ns = max(worst_ns, wait_ns + last_ns - instance * target.period_ns)
    return worst_ns


def _demand_ns(streams: Sequence[Stream], interval_ns: int) -> int:
    return sum(-(-interval_ns // stream.period_ns) * stream.cost_ns for stream in streams)
