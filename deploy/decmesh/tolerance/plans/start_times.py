"""The distribution of start times: the whole scenario, more densely at motion and events."""

from collections.abc import Callable, Collection, Sequence
from random import Random

import numpy as np

from decmesh.tolerance.plans.faults import Plan

UNIFORM_SHARE, MOTION_SHARE, EVENT_SHARE = 0.6, 0.25, 0.15
AFTER_EVENT_BINS = 4
"""The number of parts of the run, from an event's own on, that count as following it."""
EARLY_S, EARLY_RUNS = 0.5, 50
"""The start of a scenario, where a robot is most vulnerable, and the faults that begin in it."""


def early_starts(
    plan_at: Callable[[int], Plan], permits: Callable[[Plan], bool], ticks: int, random: Random
) -> list[Plan]:
    """Draw one plan from each of `EARLY_RUNS` equal parts of the possible starts before `ticks`.

    If a tenth of these starts fail, all draws miss them with a probability of at most 0.9 ** 50, or
    0.5 %, however they are scattered: the mean of the parts' passing shares is 0.9, which bounds
    their product. One window of that size contains whole parts, so it is always found. A regular
    grid could miss failures that recur with the period of the elections.
    """
    plans = list(filter(permits, map(plan_at, range(ticks))))
    if len(plans) > EARLY_RUNS:
        places = ((part + random.random()) / EARLY_RUNS for part in range(EARLY_RUNS))
        plans = [plans[min(int(place * len(plans)), len(plans) - 1)] for place in places]
    random.shuffle(plans)
    return plans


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
        self._speeds = speeds = np.array(motion or [0.0])
        self._travelled = np.concatenate([[0.0], np.cumsum(speeds)])
        events = np.zeros(len(speeds))
        for tick in self.event_ticks:
            first = tick * len(speeds) // ticks
            events[first : first + AFTER_EVENT_BINS] = 1.0
        weights = np.full(len(speeds), UNIFORM_SHARE / len(speeds))
        for share, values in ((MOTION_SHARE, speeds), (EVENT_SHARE, events)):
            if values.any():
                weights += share * values / values.sum()
        self._cumulative = np.concatenate([[0.0], np.cumsum(weights) / weights.sum()])

    def motion(self, start_tick: int, end_tick: int) -> float:
        """Return how far the joints move between two ticks, in an arbitrary unit."""
        edges = np.linspace(0, self.ticks, len(self._travelled))
        before, after = np.interp([start_tick, end_tick], edges, self._travelled)
        return round(float(after - before), 9)  # Rounding noise must not break ties.

    def around_peak_speed(self) -> list[int]:
        """Return the tick of the highest joint speed, then those at twice and half its rise time.

        The rise begins with the run or the last event. A robot at rest has no such ticks.
        """
        if not self._speeds.any():
            return []
        peak_tick = (int(self._speeds.argmax()) + 0.5) * self.ticks / len(self._speeds)
        onset_tick = max((tick for tick in self.event_ticks if tick < peak_tick), default=0)
        rise_ticks = peak_tick - onset_tick
        return [self.free(onset_tick + int(factor * rise_ticks)) for factor in (1.0, 2.0, 0.5)]

    def quantile(self, fraction: float) -> int:
        """Return the tick before which this fraction of the start times lies."""
        edges = np.linspace(0, self.ticks, len(self._cumulative))
        return self.free(min(int(np.interp(fraction, self._cumulative, edges)), self.ticks - 1))

    def free(self, tick: int) -> int:
        """Return the first tick from `tick` on in which a fault can start."""
        while tick in self.busy_ticks:
            tick += 1
        return tick
