"""Detection of floods of invalid frames.

A flood is only reported, at a limited rate. No other action is needed, because rejected frames are
harmless. The module reads no clock; the caller passes the time and the tick.

A link carries one frame per tick, so a merely faulty link is never a flood, at any tick rate.
"""

from collections.abc import Mapping
from typing import NamedTuple

from protocol.wire.frames import Reason

CHECK_EVERY_S = 1.0
REPORT_EVERY_S = 10.0
PER_S_MAX = 1000.0
PER_TICK_MAX = 4.0
"""A flood exceeds both this limit and `PER_S_MAX`."""

RejectionCounts = Mapping[str, Mapping[Reason, int]]
"""Cumulative counts of rejected frames, by origin and reason."""


class FrameFlood(NamedTuple):
    """A flood of rejected frames from one origin."""

    origin: str
    per_s: float
    reason: Reason
    """The most frequent reason for rejection."""

    def __str__(self) -> str:
        return (
            f"flood: rejecting {self.per_s:,.0f} {self.origin} per second, mostly as {self.reason}"
        )


class FloodDetector:
    """Detects floods by periodically comparing rejection counts."""

    def __init__(self) -> None:
        self.active: list[FrameFlood] = []
        """The floods detected between the last two checks."""
        self.due_s = 0.0
        """Time of the next check."""
        self._last_counts: dict[str, dict[Reason, int]] = {}
        self._last_s = self._last_tick = 0.0
        self._reported_s: dict[str, float] = {}

    def check(self, now_s: float, tick: int, rejected: RejectionCounts) -> list[FrameFlood]:
        """Compare the counts with the last check and return the floods to report now."""
        elapsed_s = max(now_s - self._last_s, CHECK_EVERY_S / 2)
        limit = max(PER_S_MAX * elapsed_s, PER_TICK_MAX * (tick - self._last_tick))
        self.active = []
        for origin, counts in rejected.items():
            previous = self._last_counts.get(origin)
            if previous is not None:  # Without an earlier count, the rate is unknown.
                increase = {
                    reason: count - previous.get(reason, 0) for reason, count in counts.items()
                }
                if sum(increase.values()) > limit:
                    per_s = sum(increase.values()) / elapsed_s
                    self.active.append(
                        FrameFlood(origin, per_s, max(increase, key=increase.__getitem__))
                    )
            self._last_counts[origin] = dict(counts)
        self._last_s, self._last_tick, self.due_s = now_s, tick, now_s + CHECK_EVERY_S
        return [flood for flood in self.active if self._claim_report(flood.origin, now_s)]

    def _claim_report(self, origin: str, now_s: float) -> bool:
        reported_s = self._reported_s.get(origin)
        if reported_s is not None and now_s - reported_s < REPORT_EVERY_S:
            return False
        self._reported_s[origin] = now_s
        return True
