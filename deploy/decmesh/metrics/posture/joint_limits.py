"""Joints that stay at their torque limit or on an end stop.

A joint stays at a limit if it is there in `SHARE` of the samples of a window of `SUSTAINED_S`, so
that sensor noise does not hide it. A shorter run of at least `WINDOW_MIN_S` is one window. A joint
that returns to its stop within `BOUNCE_S` counts as on it.

Resting on a stop is intended in two cases: the controlled variable is at its reference (a locked
knee), or the joint started on the stop and its board still holds that position.
"""

from collections.abc import Iterator
from itertools import pairwise
from math import inf, radians
from typing import NamedTuple

import numpy as np

from decmesh.metrics.posture.indices import SAMPLES_PER_S
from decmesh.metrics.posture.lost_posture import SUSTAINED_S, Activity, JointSamples, SampledJoints
from decmesh.recording.trajectory import Trajectory, spans
from decmesh.tabular.columns import Flags, Floats
from protocol.robot.scenario import BoardSettings

SHARE = 0.8
WINDOW_MIN_S, BOUNCE_S = 1.0, 0.25
SAMPLES_PER_BIN = 10
AT_LIMIT = 0.999
"""Fraction of the torque limit, which a custom board may compute in single precision."""
ON_STOP_RAD, AT_REFERENCE_RAD = radians(0.1), radians(2.0)


class AtLimit(NamedTuple):
    """The longest interval in which a joint stayed at a limit."""

    joint: str
    from_s: float
    until_s: float


def saturated_joints(joints: SampledJoints) -> Iterator[AtLimit]:
    """Yield each joint whose commanded torque stayed at its limit, which a fault may lower."""
    for board in range(len(joints.run.joints)):
        flags = [is_saturated(joints.run, board, part) for part in joints.blocks(board)]
        yield from longest_stay(joints, board, flags)


def is_saturated(run: Trajectory, board: int, part: JointSamples) -> Flags:
    """Return whether the commanded torque is at its limit in each sample."""
    saturated: Flags = np.abs(run.asked_nm[part.rows, board]) > AT_LIMIT * part.torque_limit_nm
    return saturated


def stopped_joints(joints: SampledJoints) -> Iterator[AtLimit]:
    """Yield each joint that stayed on an end stop, unless that was intended."""
    for board, settings in enumerate(joints.run.scenario.boards):
        if settings.stops is None:
            continue
        flags, never_left = [], True
        for part in joints.blocks(board):
            on_stop = np.logical_or(*on_stops(settings, joints.run.angles_rad[part.rows, board]))
            since_start = np.logical_and.accumulate(on_stop) & never_left
            never_left = bool(since_start[-1])
            holds = since_start & (part.activity != Activity.TRACKING)
            flags.append(on_stop & ~holds & (part.error_rad > AT_REFERENCE_RAD))
        yield from longest_stay(joints, board, flags, BOUNCE_S)


def on_stops(settings: BoardSettings, angles_rad: Floats) -> tuple[Flags, Flags]:
    """Return whether each angle of a joint is on its low stop, and whether on its high stop."""
    stops = settings.stops
    low_rad = -inf if stops is None or stops.low_rad is None else stops.low_rad
    high_rad = inf if stops is None or stops.high_rad is None else stops.high_rad
    return angles_rad <= low_rad + ON_STOP_RAD, angles_rad >= high_rad - ON_STOP_RAD


def longest_stay(
    joints: SampledJoints, board: int, parts: list[Flags], gap_max_s: float = 0.0
) -> Iterator[AtLimit]:
    """Yield the longest stretch of overlapping windows at the limit, if there is one."""
    if not any(part.any() for part in parts):
        return
    flags, bins_per_s = np.concatenate(parts), SAMPLES_PER_S / SAMPLES_PER_BIN
    for (_, left), (returned, _) in pairwise(list(spans(flags))):
        flags[left:returned] = returned - left <= gap_max_s * SAMPLES_PER_S
    bins = len(flags) // SAMPLES_PER_BIN
    window = min(bins, round(SUSTAINED_S * bins_per_s))
    if window < WINDOW_MIN_S * bins_per_s:
        return
    counts = flags[: bins * SAMPLES_PER_BIN].reshape(bins, -1).sum(axis=1)
    stays = np.convolve(counts, np.ones(window, int), "valid") >= SHARE * window * SAMPLES_PER_BIN
    if stays.any():
        first, end = max(spans(stays), key=lambda span: span[1] - span[0])
        first, end = first * SAMPLES_PER_BIN, (end - 1 + window) * SAMPLES_PER_BIN
        inside = flags[first:end]
        first, end = first + int(inside.argmax()), end - int(inside[::-1].argmax())
        run = joints.run
        start_s = run.start_tick * run.tick_s
        yield AtLimit(run.joints[board], *(start_s + at / SAMPLES_PER_S for at in (first, end)))
