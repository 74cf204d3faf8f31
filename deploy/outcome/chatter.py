"""Chatter: torques that swing to and fro, regularly and without dying out.

That is what a servo does whose loop is not stable at its delay: the body hardly moves, motors and
joints wear, and energy is spent on nothing. It is found in the torques alone.

Rule 1: a swing is the way from one turning point of a joint's torque to the next. Swings that are
        smaller than `SWING_LEAN` of what gravity asks of the joint per radian do not count: noise,
        steps of a motor.
Rule 2: a joint chatters while `SWINGS` in a row are regular, that is nearly all alike in length and
        size, and do not become smaller. Elections move torques too, up to twenty times a second and
        more under link faults, but not like that.
Rule 3: all of it follows from torques and scenario, so a replay and a report say the same.
"""

from collections.abc import Iterator, Mapping, Sequence
from operator import itemgetter
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from deploy.analysis.gains import load_stiffness_nm_rad
from deploy.columns import Floats, Integers
from deploy.recording.trajectory import Trajectory

SWINGS = 30
"""Fifteen periods: what rings so long does so by itself."""
SWING_LEAN = 0.01
"""A swing counts from the torque that this lean, in radians, of all above the joint would need."""
REGULAR = 0.9
"""The share of swings that are alike: in healthy runs 0.65 at most, in noise 0.8, in chatter 1."""
PERIOD_RATIO, SIZE_RATIO = 1.25, 2.0
"""Alike: within these ratios of the middle."""
LASTING = 0.8
"""The later half of the swings has at least so much of the size of the first."""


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


def chatter(trajectory: Trajectory) -> list[Chatter]:
    """Find the joints that chatter, from the ground up."""
    boards, found = trajectory.scenario.boards, []
    loads = load_stiffness_nm_rad(boards)
    for i, (board, weight_nm_rad) in enumerate(zip(boards, loads, strict=True)):
        torques_nm = trajectory.torques_nm[:, i]
        turns = turning_points(torques_nm, SWING_LEAN * weight_nm_rad)
        swings = _regular_swings(turns, torques_nm)
        if len(swings):
            found.append(_chatter(board.joint, torques_nm, turns, swings, trajectory.tick_s))
    return found


def _chatter(
    joint: str, torques_nm: Floats, turns: Integers, swings: Integers, tick_s: float
) -> Chatter:
    periods_ticks = turns[swings + 2] - turns[swings]
    sizes_nm = np.abs(torques_nm[turns[swings + 1]] - torques_nm[turns[swings]])
    return Chatter(
        joint,
        from_s=float(turns[swings[0]] * tick_s),
        until_s=float(turns[swings[-1] + 2] * tick_s),
        frequency_hz=float(1.0 / (periods_ticks.mean() * tick_s)),
        amplitude_nm=float(np.median(sizes_nm) / 2.0),
    )


def chatter_line(found: Sequence[Mapping[str, Any]], simulated_s: float) -> str:
    """Say of `chatter` in a summary, with something in it, what it comes to."""
    worst = max(found, key=itemgetter("amplitude_nm"))
    to_the_end = worst["until_s"] > simulated_s - 1.0 / worst["frequency_hz"]
    until = "the end" if to_the_end else f"{worst['until_s']:.2f} s"
    line = (
        f"{worst['joint']} chatters from {worst['from_s']:.2f} s to {until} "
        f"({worst['frequency_hz']:.3g} Hz, ±{worst['amplitude_nm']:.3g} N m)"
    )
    others = [joint["joint"] for joint in found if joint is not worst]
    return f"{line}; also affected: {', '.join(others)}" if others else line


def turning_points(values: Floats, swing: float) -> Integers:
    """Indices where values turn round, with at least `swing` between one and the next."""
    return np.array(list(_turns(values, swing)), dtype=np.int64)


def _turns(values: Floats, swing: float) -> Iterator[int]:
    steps = np.sign(np.diff(values))
    extremes = np.flatnonzero(steps[1:] * steps[:-1] <= 0.0) + 1
    candidates = [0, *extremes.tolist(), len(values) - 1]
    high = low = candidates[0]
    rising: bool | None = None
    for at in candidates if len(values) else ():
        value = values[at]
        if value > values[high]:
            high = at
        if value < values[low]:
            low = at
        if rising is not False and values[high] - value >= swing:
            yield high
            rising, low = False, at
        elif rising is not True and value - values[low] >= swing:
            yield low
            rising, high = True, at


def _regular_swings(turns: Integers, torques_nm: Floats) -> Integers:
    """Which swings are regular, by the turning point where they begin; each has one after it."""
    # There and back: a swing up need not take as long as one down.
    periods_ticks = (turns[2:] - turns[:-2]).astype(np.float64)
    sizes_nm = np.abs(np.diff(torques_nm[turns]))[:-1]
    if len(sizes_nm) < SWINGS:
        return np.array([], dtype=np.int64)
    sizes = _windows(sizes_nm)
    alike = _alike(_windows(periods_ticks), PERIOD_RATIO) & _alike(sizes, SIZE_RATIO)
    half = SWINGS // 2
    lasts = sizes[:, half:].mean(axis=1) >= LASTING * sizes[:, :half].mean(axis=1)
    starts = np.flatnonzero((alike.mean(axis=1) >= REGULAR) & lasts)
    found = [start + np.flatnonzero(alike[start]) for start in starts]
    return np.unique(np.concatenate([np.array([], dtype=np.int64), *found]))


def _windows(values: Floats) -> Floats:
    """All stretches of `SWINGS` values in a row, (., SWINGS)."""
    return np.lib.stride_tricks.sliding_window_view(values, SWINGS)


def _alike(windows: Floats, ratio: float) -> NDArray[np.bool_]:
    middle = np.median(windows, axis=1, keepdims=True)
    alike: NDArray[np.bool_] = (windows > middle / ratio) & (windows < middle * ratio)
    return alike
