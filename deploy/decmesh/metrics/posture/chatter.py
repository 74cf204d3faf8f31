"""Chatter: regular torque oscillations that do not decay.

A servo chatters when its loop is unstable at its delay. The body hardly moves, but motors and
joints wear and energy is wasted. Detection uses only the torques and the scenario, so a replay and
a report give the same result.

A swing is the change in a joint's torque from one turning point to the next. Swings smaller than
`SWING_LEAN` times the joint's gravitational stiffness are ignored as noise or motor quantisation.

A joint chatters while `SWINGS` consecutive swings are regular (nearly all similar in period and
size) and do not decay. Elections also change the torques, up to twenty times a second and more
often under link faults, but rarely this regularly. If they do, and the swing fades, it is no
chatter (`turn_taking`).
"""

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from decmesh.metrics.posture.turn_taking import fade_tick, is_paced_by_elections
from decmesh.recording.changing_body import bodies
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.column_statistics import finite_values
from decmesh.tabular.columns import ColumnBuffer, Flags, Floats, Integers, blocks
from protocol.robot.gains import load_stiffness_nm_rad

SWINGS = 30
"""Fifteen periods. An oscillation that lasts this long is self-sustained."""
SWING_LEAN = 0.01
"""Lean of the supported mass, in radians, whose gravity torque is the smallest swing counted."""
REGULAR_SHARE = 0.9
"""Required share of similar swings. Healthy runs reach 0.65, noise 0.8 and chatter 1."""
PERIOD_RATIO, SIZE_RATIO = 1.25, 2.0
"""A swing is similar if its period and size are within these factors of the median."""
SUSTAINED_RATIO = 0.8
"""Minimum mean size of the second half of the swings, relative to the first half."""
BLOCK_SWINGS = 4096
"""Swings examined at a time; each needs a window of `SWINGS` values."""
GROUP_EXTREMES = 32
"""Local extremes that are screened together. The result does not depend on it."""


class Chatter(NamedTuple):
    """A joint that chatters."""

    joint: str
    """Joint name."""
    from_s: float
    """Start of the oscillation, measured from the release of the body."""
    until_s: float
    """End of the oscillation."""
    frequency_hz: float
    """Frequency of the torque oscillation."""
    amplitude_nm: float
    """Half the median peak-to-peak value of the applied torque."""


class Oscillations(NamedTuple):
    """The chatter that a run shows by its end."""

    joints: list[Chatter]
    """From the ground up."""
    decided_tick: int
    """If all of it is turn-taking that may still fade, the duration that shows this; else 0."""


def chatter(trajectory: Trajectory) -> list[Chatter]:
    """Find the joints that chatter, from the ground up."""
    return oscillations(trajectory).joints


def oscillations(trajectory: Trajectory) -> Oscillations:
    """Find the regular oscillations of a run, except for turn-taking that has faded in it."""
    loads_nm_rad = list(load_stiffness_nm_rad(trajectory.scenario.boards))
    for socket in trajectory.scenario.sockets:  # Use the heaviest module of each socket.
        loads = (load_stiffness_nm_rad(boards)[socket] for _, boards in bodies(trajectory))
        loads_nm_rad[socket] = max(loads)
    for holder in trajectory.scenario.holders:  # It has no load, so use its own stiffness.
        kp_nm_rad = trajectory.scenario.boards[holder].servo.kp_nm_rad
        loads_nm_rad[holder] = min(loads_nm_rad[0], kp_nm_rad or loads_nm_rad[0])
    results = (_chatter(trajectory, i, SWING_LEAN * load) for i, load in enumerate(loads_nm_rad))
    found = [result for result in results if result is not None]
    ticks = [tick for _, tick in found] or [0]
    return Oscillations([joint for joint, _ in found], max(ticks) if all(ticks) else 0)


def _chatter(run: Trajectory, board: int, swing_nm: float) -> tuple[Chatter, int] | None:
    """Return the chatter of one joint, if it has any, with its `decided_tick`."""
    turns, peaks_nm = turning_points(run.torques_nm[:, board], swing_nm)
    if len(turns) < SWINGS:
        return None
    sizes, first, last, total_ticks = ColumnBuffer(np.float64), run.ticks, 0, 0
    for swings in _regular_swings(turns, peaks_nm):
        first, last = min(first, turns[swings[0]]), turns[swings[-1] + 2]
        total_ticks += int((turns[swings + 2] - turns[swings]).sum())
        sizes.append(np.abs(peaks_nm[swings + 1] - peaks_nm[swings]))
    sizes_nm = finite_values(sizes.finish())
    if not len(sizes_nm):
        return None
    period_ticks, decided_tick = total_ticks / len(sizes_nm), None
    if is_paced_by_elections(run, period_ticks):  # Such slow swings are few enough to keep.
        swings = np.concatenate([*_regular_swings(turns, peaks_nm)])
        starts = turns[swings]
        decided_tick = fade_tick(run, board, starts, turns[swings + 2] - starts, swing_nm)
    if decided_tick is not None and decided_tick <= run.end_tick:
        return None
    joint = Chatter(
        run.joints[board],
        from_s=float((run.start_tick + first) * run.tick_s),
        until_s=float((run.start_tick + last) * run.tick_s),
        frequency_hz=1.0 / (period_ticks * run.tick_s),
        amplitude_nm=float(np.median(sizes_nm, overwrite_input=True) / 2.0),
    )
    return joint, decided_tick or 0


def chatter_clauses(joints: Sequence[Chatter], end_s: float) -> list[str]:
    """Describe one or more chattering joints; the run or time range ends at `end_s`."""
    worst = max(joints, key=lambda joint: joint.amplitude_nm)
    to_the_end = worst.until_s > end_s - 1.0 / worst.frequency_hz
    until = "the end" if to_the_end else f"{worst.until_s:.2f} s"
    hertz, amplitude = (
        f"{float(f'{value:.3g}'):,g}" for value in (worst.frequency_hz, worst.amplitude_nm)
    )
    line = (
        f"{worst.joint} chatters from {worst.from_s:.2f} s to {until} "
        f"({hertz} Hz, ±{amplitude} N m)"
    )
    others = [joint.joint for joint in joints if joint is not worst]
    return [line, f"also affected: {', '.join(others)}"] if others else [line]


def turning_points(values: Floats, swing: float) -> tuple[Integers, Floats]:
    """Return the rows and values of the reversals that are at least `swing` apart."""
    rows, peaks = ColumnBuffer(np.int64), ColumnBuffer(np.float64)
    turns = _turns(values, swing)
    while batch := list(islice(turns, BLOCK_SWINGS)):
        rows.append([row for row, _ in batch])
        peaks.append([value for _, value in batch])
    return rows.finish(), peaks.finish()


def _extremes(values: Floats, swing: float) -> Iterator[tuple[int, float]]:
    """Yield the row and value of both ends and of the local extremes that can be turning points."""
    yield 0, float(values[0])
    for block in blocks(len(values)):
        steps = np.sign(np.diff(values[block.start : block.stop + 2]))
        rows = block.start + 1 + np.flatnonzero(steps[1:] * steps[:-1] <= 0.0)
        rows = rows[_can_turn(values[rows], swing)]
        yield from zip(rows.tolist(), values[rows].tolist(), strict=True)
    yield len(values) - 1, float(values[-1])


def _can_turn(values: Floats, swing: float) -> Flags:
    """Within a group that spans less than a swing, select only the first minimum and maximum."""
    selected = np.ones(len(values), np.bool_)
    end = len(values) - len(values) % GROUP_EXTREMES
    groups, first = values[:end].reshape(-1, GROUP_EXTREMES), np.arange(0, end, GROUP_EXTREMES)
    low, high = first + groups.argmin(axis=1), first + groups.argmax(axis=1)
    selected[:end] = np.repeat(~(values[high] - values[low] < swing), GROUP_EXTREMES)
    selected[low] = selected[high] = True
    return selected


def _turns(values: Floats, swing: float) -> Iterator[tuple[int, float]]:
    if not len(values):
        return
    high_row = low_row = 0
    high = low = float(values[0])
    rising: bool | None = None
    for row, value in _extremes(values, swing):
        if value > high:
            high_row, high = row, value
        if value < low:
            low_row, low = row, value
        if rising is not False and high - value >= swing:
            yield high_row, high
            rising, low_row, low = False, row, value
        elif rising is not True and value - low >= swing:
            yield low_row, low
            rising, high_row, high = True, row, value


def _regular_swings(turns: Integers, peaks_nm: Floats) -> Iterator[Integers]:
    """Yield the regular swings in non-empty batches, as indices of their first turning point."""
    for block in blocks(len(turns), BLOCK_SWINGS):
        around = slice(max(block.start - SWINGS, 0), block.stop + SWINGS + 1)
        swings = around.start + _regular(turns[around], peaks_nm[around])
        inside = swings[(swings >= block.start) & (swings < block.stop)]
        if len(inside):
            yield inside


def _regular(turns: Integers, peaks_nm: Floats) -> Integers:
    """Return the swings that are regular within any window of `SWINGS`."""
    # Use full periods, because rising and falling swings may differ in duration.
    periods_ticks = (turns[2:] - turns[:-2]).astype(np.float64)
    sizes_nm = np.abs(np.diff(peaks_nm))[:-1]
    if len(sizes_nm) < SWINGS:
        return np.array([], dtype=np.int64)
    periods, sizes = (sliding_window_view(each, SWINGS) for each in (periods_ticks, sizes_nm))
    similar = _near_median(periods, PERIOD_RATIO) & _near_median(sizes, SIZE_RATIO)
    half = SWINGS // 2
    sustained = sizes[:, half:].mean(axis=1) >= SUSTAINED_RATIO * sizes[:, :half].mean(axis=1)
    starts = np.flatnonzero((similar.mean(axis=1) >= REGULAR_SHARE) & sustained)
    window, offset = np.nonzero(similar[starts])
    return np.flatnonzero(np.bincount(starts[window] + offset))


def _near_median(windows: Floats, ratio: float) -> Flags:
    median = np.median(windows, axis=1, keepdims=True)
    similar: Flags = (windows > median / ratio) & (windows < median * ratio)
    return similar
