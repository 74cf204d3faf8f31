"""Turn-taking: a regular swing of a joint's torque that the elections cause, and that fades.

Two joints of similar urgency can take turns as the leader while the body straightens up. Each turn
moves their torques, as regularly as chatter does. An unstable loop can swing at the same frequency,
so an episode is harmless only if all of these hold:

1. A board becomes the leader about once per period. It may be another one, whose turns shake this
   joint.
2. The swing fades within `EPISODE_PERIODS` of the episode's start.
3. It fades by itself, not because a fault has ended or the robot's task has changed.
4. It does not return without a new fault or disturbance.

A swing is measured peak to peak in each period, after averaging out sensor noise. It has faded if,
for `QUIET_PERIODS`, it is irregular and on average below both the smallest swing of chatter and
half its former size. A quarter of that size always suffices, because noise keeps a light segment
moving by more than the smallest swing.
"""

from collections.abc import Sequence

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from decmesh.metrics.injected.fault_log import fault_intervals
from decmesh.metrics.injected.faults import Fault
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats, Integers

TURNS_PER_PERIOD_MIN, TURNS_PER_PERIOD_MAX = 0.7, 1.3
ELECTIONS_PER_PERIOD_MIN = 1.5
"""A joint needs two elections to win and lose the lead. The period of a torque scatters."""
EPISODE_PERIODS, QUIET_PERIODS = 60, 15
"""Harmless episodes last up to 25 periods. The quiet time is as long as the shortest chatter."""
PARTS_PER_PERIOD = 10
"""The torque is averaged in this many parts of each period."""


def is_paced_by_elections(run: Trajectory, period_ticks: float) -> bool:
    """Return whether an oscillation is slow enough for a joint to take one turn in each period."""
    election = run.scenario.election
    return election.enabled and period_ticks >= ELECTIONS_PER_PERIOD_MIN * election.period_ticks


def fade_tick(
    run: Trajectory, board: int, starts: Integers, periods_ticks: Integers, swing_nm: float
) -> int | None:
    """Return the duration that shows whether a joint's swings fade; None if they are chatter.

    The regular swings begin in the rows `starts`. They have faded if the run has that duration.
    """
    faults, faded_row = fault_intervals(run), 0
    while len(starts):
        first = int(starts[0])
        if faded_row and not _has_new_cause(run, faults, faded_row, first):
            return None
        period = round(float(np.median(periods_ticks[: 2 * QUIET_PERIODS])))
        end = first + (EPISODE_PERIODS + QUIET_PERIODS) * period
        quiet = _quiet_period(run.torques_nm[first:end, board], starts - first, period, swing_nm)
        quiet_row = end if quiet is None else first + quiet * period
        own = starts < quiet_row
        if not _take_turns(run, starts[own], periods_ticks[own]):
            return None
        if quiet is None:
            return run.start_tick + end if end > run.ticks else None
        if _was_ended(faults, range(run.start_tick + first, run.start_tick + quiet_row, period)):
            return None
        faded_row = quiet_row
        starts, periods_ticks = starts[~own], periods_ticks[~own]
    return run.start_tick + faded_row


def _take_turns(run: Trajectory, starts: Integers, periods_ticks: Integers) -> bool:
    """Return whether a board becomes the leader about once in each of some periods."""
    if not is_paced_by_elections(run, float(periods_ticks.min())):
        return False
    ends = starts + periods_ticks
    for leads in run.enabled[starts[0] : ends.max() + 1].T > 0:
        turn_rows = starts[0] + np.flatnonzero(leads[1:] & ~leads[:-1])
        turns = np.searchsorted(turn_rows, ends) - np.searchsorted(turn_rows, starts)
        if TURNS_PER_PERIOD_MIN <= turns.mean() <= TURNS_PER_PERIOD_MAX:
            return True
    return False


def _quiet_period(torques_nm: Floats, starts: Integers, period: int, swing_nm: float) -> int | None:
    """Return the number of periods after which an episode has faded; None if it has not."""
    periods = len(torques_nm) // period
    if periods <= QUIET_PERIODS:
        return None
    by_period = torques_nm[: periods * period].reshape(periods, period)
    parts = np.array_split(by_period, min(PARTS_PER_PERIOD, period), axis=1)
    swings_nm = np.ptp([part.mean(axis=1) for part in parts], axis=0)
    is_regular = np.isin(np.arange(periods), starts // period)
    means_nm = sliding_window_view(swings_nm, QUIET_PERIODS).mean(axis=1)
    size_nm = swings_nm[is_regular].mean()
    is_small = means_nm < np.clip(swing_nm, size_nm / 4.0, size_nm / 2.0)
    quiet = np.flatnonzero(is_small & ~sliding_window_view(is_regular, QUIET_PERIODS).any(axis=1))
    return int(quiet[0]) if len(quiet) else None


def _was_ended(faults: Sequence[Fault], periods: range) -> bool:
    """Return whether events can explain the end of an episode with periods from these ticks."""
    quiet_end = periods.stop + QUIET_PERIODS * periods.step
    ended = []
    for fault in faults:
        if fault.end_tick < quiet_end and not fault.is_lasting_change:
            ended.append(fault)
        elif periods.start < fault.first_tick < quiet_end:
            return True
    # A brief fault explains nothing, but one that recurs in most periods does.
    affected = sum(
        any(each.first_tick < tick + periods.step and each.end_tick > tick for each in ended)
        for tick in periods
    )
    return affected > len(periods) / 2


def _has_new_cause(run: Trajectory, faults: Sequence[Fault], from_row: int, row: int) -> bool:
    return any(from_row <= each.first_tick - run.start_tick <= row for each in faults)
