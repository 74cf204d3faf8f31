"""The distribution of start times: the whole scenario, more densely at motion and events."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Collection, Sequence
from itertools import cycle
from math import ceil
from operator import add
from random import Random

import numpy as np

from decmesh.metrics.network.timer_forecast import TimerForecast
from decmesh.tolerance.plans.faults import Plan
from protocol.robot.scenario import Scenario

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


def round_starts(
    scenario: Scenario,
    ticks: int,
    count_max: int,
    random: Random,
    *,
    is_tiled: bool,
    boards: Collection[int] = (),
) -> list[int]:
    """Return ticks in the elections of a whole run, equally many for the opening and each round.

    Consecutive elections form groups that have every round once. Their order is random, because
    the leaders can alternate regularly. For faults that are to leave no gap (`is_tiled`), the
    rounds descend instead, so that each fault covers the ticks that the next one vacates.

    Two legs with own timers elect at different times. The ticks are those of the leg with the
    fault's `boards`. If the fault hits both legs or neither, the legs alternate.
    """
    election = scenario.election
    epochs = ceil(ticks / election.period_ticks)
    timers = TimerForecast(scenario) if election.has_own_timers else None
    hit = [leg for leg in scenario.legs if any(board in leg for board in boards)]
    legs = [slice(leg.start, leg.stop) for leg in hit or scenario.legs]
    # The rounds of a late board end later. A lag beyond the rounds fails without any fault.
    lags = (np.ptp(timers.opening_ticks(epochs)[leg]) if timers else 0 for leg in legs)
    lag_ticks = min(round(max(lags)), election.rounds)
    phases = range(election.rounds + lag_ticks, -1, -1)
    count = min(max(epochs, len(phases)), count_max)
    if not is_tiled:  # With few elections, up to half of the faults try more rounds of each.
        count = max(count, min(epochs * len(phases), count_max // 2))
    openings = [
        round(timers.opening_ticks(epoch)[leg].min()) if timers else epoch * election.period_ticks
        for epoch, leg in zip((epochs * i // count for i in range(count)), cycle(legs))
    ]
    groups = []
    for first in range(0, count, len(phases)):
        order = phases if is_tiled else random.sample(phases, len(phases))
        groups.append(list(map(add, openings[first : first + len(phases)], order)))
    random.shuffle(groups)
    return [tick for group in groups for tick in group]


def moved_to(
    start_ticks: Sequence[int],
    plans: Sequence[Plan],
    fixed: Sequence[Plan],
    permits: Callable[[Plan], bool],
    *,
    is_tiled: bool,
) -> list[Plan]:
    """Move the nearest of some faults to each start tick. All are equally long, as are `fixed`.

    A plan that is impossible or a duplicate stays, because it costs no run where it is. The runs
    for `plans` and `fixed` therefore never become more. With `is_tiled`, no move opens a gap.
    """
    moved, counts = list(plans), Counter(filter(permits, (*plans, *fixed)))
    fault_ticks = plans[0].faults[0].ticks
    taken = sorted(map(_start, counts))
    movable = {_start(plan): i for i, plan in enumerate(plans) if counts[plan] == 1}
    for tick in start_ticks:
        if movable.pop(tick, None) is not None or tick in taken:
            continue
        with_tick = sorted([*taken, tick])
        free = [old for old in movable if not is_tiled or _is_covered(old, with_tick, fault_ticks)]
        if not free:
            continue
        old = min(free, key=lambda old: abs(old - tick))
        plan = Plan((plans[movable[old]].faults[0]._replace(start_tick=tick),))
        if permits(plan):
            moved[movable.pop(old)], taken = plan, with_tick
            taken.remove(old)
    return moved


def _start(plan: Plan) -> int:
    return plan.faults[0].start_tick


def _is_covered(start_tick: int, sorted_starts: list[int], fault_ticks: int) -> bool:
    """Return whether the faults before and after one of some faults meet or overlap."""
    i = bisect_left(sorted_starts, start_tick)
    has_neighbours = 0 < i < len(sorted_starts) - 1
    return has_neighbours and sorted_starts[i + 1] - sorted_starts[i - 1] <= fault_ticks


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
