"""Joints that their motors no longer hold, before the timers of `lost_posture` reveal it.

A joint is *loose* while no board drives it, its motor is off or stuck, or its command is at the
torque limit. Two motions of a loose joint are a lost posture:

1. Folding. When the run ends, a load-bearing joint has turned by `FAR_RAD` and still moves that
   way. The rate that it has gained is extrapolated for `LOOK_AHEAD_S`, or until its fault ends.
   A joint at its limit must move against its torque and away from its reference. If its motor has
   failed for good within the last `UNDECIDED_S`, any motion counts.
2. Swinging. A joint leaves the `FAR_RAD` around its reference again and again for `SUSTAINED_S`.
   If it has a motor or sensor fault when the run ends, one such departure in that time counts.
"""

from collections.abc import Iterator
from itertools import pairwise
from math import degrees, inf, radians
from typing import NamedTuple

import numpy as np

from decmesh.metrics.injected.motor_faults import has_fault, motor_intervals
from decmesh.metrics.posture.collapse import load_bearing
from decmesh.metrics.posture.indices import SAMPLES_PER_S
from decmesh.metrics.posture.joint_limits import AT_LIMIT
from decmesh.metrics.posture.lost_posture import (
    FAR_RAD,
    SUSTAINED_S,
    Activity,
    JointSamples,
    LostPosture,
    SampledJoints,
    undriven_rows,
)
from decmesh.recording.trajectory import Trajectory, spans
from decmesh.tabular.columns import Flags
from protocol.robot.events import MotorFault, Plug, SensorFault, Unplug
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import ALL, OK

FOLDING_RAD_S, CREEP_RAD_S = radians(10.0), radians(0.01)
LOOK_AHEAD_S = 0.3
"""About the time in which the lean of an undriven human body doubles."""
UNDECIDED_S = 3.0
"""By then, a joint that cannot stand without its motor has visibly given way."""
GAP_S = 0.1
"""A command that leaves its limit for no longer, through noise or an election, stays at it."""


class FoldingJoint(NamedTuple):
    """A loose, load-bearing joint that was still giving way when the run ended."""

    joint: str
    from_s: float
    turned_deg: float
    rate_deg_s: float
    saturated: bool
    """Whether its motor worked, but at its torque limit."""


def supporting_joints(scenario: Scenario) -> list[int]:
    """Return the joints that the body needs to stand; none if the scenario allows it to fall."""
    if scenario.run.fallen_below < 0.0:
        return []
    return [*load_bearing(scenario), *scenario.holders]


def folding_joints(joints: SampledJoints) -> Iterator[FoldingJoint]:
    """Yield the joints to which rule 1 applies."""
    run = joints.run
    for board in supporting_joints(run.scenario):
        undriven = undriven_rows(run, board)
        if not (rows := undriven or _overpowered_rows(joints, board)):
            continue
        turned_rad = float(run.angles_rad[-1, board] - run.angles_rad[rows.start, board])
        rates_rad_s = run.rates_rad_s[[rows.start, -1], board]
        first_rad_s, rate_rad_s = (np.sign(rates_rad_s[-1]) * rates_rad_s).tolist()
        turned_rad *= float(np.sign(rates_rad_s[-1]))
        gained_rad_s = max(rate_rad_s - max(first_rad_s, 0.0), 0.0)
        motor_s = _motor_outage_left_s(run, board)
        left_s = max(motor_s, _board_outage_left_s(run, board)) if undriven else inf
        ahead_rad = turned_rad + gained_rad_s * min(left_s, LOOK_AHEAD_S)
        folds = ahead_rad > FAR_RAD and rate_rad_s > FOLDING_RAD_S
        undecided = motor_s == inf and len(rows) * run.tick_s < UNDECIDED_S
        if folds or (undecided and rate_rad_s > CREEP_RAD_S):
            from_s = (run.start_tick + rows.start) * run.tick_s
            motion = degrees(abs(turned_rad)), degrees(rate_rad_s)
            yield FoldingJoint(run.joints[board], from_s, *motion, saturated=not undriven)


def _overpowered_rows(joints: SampledJoints, board: int) -> range:
    """Return the last rows, in which a joint at its limit gave way to its load."""
    run, first_row, latest_s = joints.run, 0, -inf
    errors_rad: list[float] = []
    for part in joints.blocks(board):
        against = run.asked_nm[part.rows, board] * run.rates_rad_s[part.rows, board] < 0.0
        for start, end in spans(_saturated(run, board, part) & against):
            if part.times_s[start] - latest_s > GAP_S:
                first_row = int(part.rows[start])
            latest_s = float(part.times_s[end - 1])
        errors_rad = [*errors_rad, *part.error_rad[-2:].tolist()][-2:]
    recedes = bool(errors_rad) and errors_rad[-1] > errors_rad[0]
    lasts = bool(errors_rad) and part.times_s[-1] - latest_s <= GAP_S
    return range(first_row, run.ticks) if recedes and lasts else range(0)


def _saturated(run: Trajectory, board: int, part: JointSamples) -> Flags:
    saturated: Flags = np.abs(run.asked_nm[part.rows, board]) > AT_LIMIT * part.torque_limit_nm
    return saturated


def _motor_outage_left_s(run: Trajectory, board: int) -> float:
    """Return how long a motor would remain stuck or without torque after the run."""
    intervals = motor_intervals(run, board)
    if not intervals or intervals[-1].end_tick < run.end_tick:
        return 0.0
    if (command := intervals[-1].command).fault == "jammed" or command.share > 0.0:
        return 0.0
    start = max(tick for tick, event in run.events if event == command)
    return _left_s(run, start, command)


def _board_outage_left_s(run: Trajectory, board: int) -> float:
    """Return how long a board would remain unplugged, or keep a sensor fault.

    A scenario does not keep a plug beyond its end, so an absent board counts as lost for good.
    """
    left_s: dict[str, float] = {}
    for tick, event in run.events:
        if isinstance(event, Unplug | Plug) and event.board == board:
            left_s["board"] = inf if isinstance(event, Unplug) else 0.0
        elif isinstance(event, SensorFault) and event.board == board:
            if event.fault != OK:
                left_s[event.sensor] = max(left_s.get(event.sensor, 0.0), _left_s(run, tick, event))
            elif event.sensor == ALL:
                left_s = {"board": left_s.get("board", 0.0)}
            else:
                left_s[event.sensor] = 0.0
    return max(left_s.values(), default=0.0)


def _left_s(run: Trajectory, tick: int, fault: MotorFault | SensorFault) -> float:
    return (tick + fault.ticks - run.end_tick) * run.tick_s if fault.ticks else inf


def swinging_joints(joints: SampledJoints) -> Iterator[LostPosture]:
    """Yield the first swing of each joint to which rule 2 applies."""
    for board in range(len(joints.run.joints)):
        if swing := next(_swings(joints, board), None):
            yield swing


def _swings(joints: SampledJoints, board: int) -> Iterator[LostPosture]:
    run, sustained = joints.run, SUSTAINED_S * SAMPLES_PER_S
    parts = [_swing_flags(run, board, part) for part in joints.blocks(board)]
    if not any((loose & far).any() for loose, far, _ in parts):
        return
    loose, far, faulty = np.hstack(parts)
    for (_, left), (returned, _) in pairwise(list(spans(loose))):
        loose[left:returned] = returned - left <= GAP_S * SAMPLES_PER_S
    for start, end in spans(loose):
        first = previous = -1
        for left, returned in ((start + a, start + b) for a, b in spans(far[start:end])):
            again = previous >= 0 and left - previous < sustained
            first, previous = first if again else left, returned
            cut_short = end == len(loose) and faulty[-1] and end - returned < sustained
            if (again and returned - first >= sustained) or (left > start and cut_short):
                yield _swing(joints, board, first, end)


def _swing_flags(run: Trajectory, board: int, part: JointSamples) -> Flags:
    """Return whether a joint is loose, far from its reference, and faulty, (3, S)."""
    saturated = _saturated(run, board, part)
    faulty = part.activity == Activity.FAILED
    faulty |= saturated & has_fault(run, board, part.rows, "weak")
    loose = faulty | saturated | (part.activity == Activity.UNDRIVEN)
    return np.array([loose, part.error_rad > FAR_RAD, faulty])


def _swing(joints: SampledJoints, board: int, first: int, end: int) -> LostPosture:
    """Describe the swing between two samples."""
    columns = [(part.times_s, part.error_rad, part.activity) for part in joints.blocks(board)]
    times_s, error_rad, activity = np.hstack(columns)
    return LostPosture(
        joints.run.joints[board],
        float(times_s[first]),
        float(times_s[end]) if end < len(times_s) else None,
        degrees(error_rad[first:end].max()),
        undriven=bool(activity[end - 1] == Activity.UNDRIVEN),
    )
