"""The distribution of start times: the whole scenario, more densely at motion and events."""

from collections.abc import Collection, Sequence

import numpy as np

UNIFORM_SHARE, MOTION_SHARE, EVENT_SHARE = 0.6, 0.25, 0.15
AFTER_EVENT_BINS = 4
"""The number of parts of the run, from an event's own on, that count as following it."""


class StartTimes:
    """Start ticks for the faults of one scenario."""

    def __init__(
        self,
        ticks: int,
        motion: Sequence[float],
        event_ticks: Sequence[int],
        busy_ticks: Collection[int] = (),
    ) -> None:
        """Weigh `ticks` by the joint speed in equal parts of the run, and by its events."""
        self.busy_ticks = busy_ticks
        """The ticks in which no fault can start, because the plant executes another command."""
        self.ticks = ticks
        self.event_ticks = sorted({tick for tick in event_ticks if tick < ticks})
        speeds = np.array(motion or [0.0])
        events = np.zeros(len(speeds))
        for tick in self.event_ticks:
            first = tick * len(speeds) // ticks
            events[first : first + AFTER_EVENT_BINS] = 1.0
        weights = np.full(len(speeds), UNIFORM_SHARE / len(speeds))
        for share, values in ((MOTION_SHARE, speeds), (EVENT_SHARE, events)):
            if values.any():
                weights += share * values / values.sum()
        self._cumulative = np.concatenate([[0.0], np.cumsum(weights) / weights.sum()])

    def quantile(self, fraction: float) -> int:
        """Return the tick before which this fraction of the start times lies."""
        edges = np.linspace(0, self.ticks, len(self._cumulative))
        return self.free(min(int(np.interp(fraction, self._cumulative, edges)), self.ticks - 1))

    def free(self, tick: int) -> int:
        """Return the first tick from `tick` on in which a fault can start."""
        while tick in self.busy_ticks:
            tick += 1
        return tick
