"""Joints without drive that no other warning reveals.

A board can enter the safe state without an injected fault, if its plausibility checks reject a
working sensor. And a limp joint can be folding when the run ends, before any limit of a fall or a
collapse is reached.
"""

from collections.abc import Iterator, Sequence
from math import degrees, radians
from typing import NamedTuple

from decmesh.metrics.collapse import load_bearing
from decmesh.metrics.event_timeline import SpanKind, commanded_spans, sensor_lane
from decmesh.metrics.faults import Fault, outages
from decmesh.metrics.lost_posture import FAR_RAD, undriven_rows
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.column_statistics import matching_spans
from module_agent.firmware.sensing.readings import HOLD_TICKS_MAX, RECOVERY_TICKS
from protocol.robot.states import State

SAFE_S = 0.5
"""The limit for a safe state, beyond the time that the recovery from a fault takes."""
FINAL_SAFE_S = 0.15
"""The limit for a safe state in which the run ends."""
FOLDING_RAD_S = radians(10.0)


class SafeBoard(NamedTuple):
    """A board's first time in the safe state that no injected fault explains."""

    joint: str
    from_s: float
    until_s: float | None
    """None if it lasted until the end of the run."""


class FoldingJoint(NamedTuple):
    """A load-bearing joint without drive that was still giving way when the run ended."""

    joint: str
    from_s: float
    turned_deg: float


def safe_boards(run: Trajectory) -> Iterator[SafeBoard]:
    """Yield the boards that stayed safe without a sensor fault, a cut or a missing board."""
    for board, joint in enumerate(run.joints):
        stays = matching_spans(run.state[:, board], State.SAFE)
        faults = _fault_ticks(run, board) if stays else []
        for first, end in ((run.start_tick + first, run.start_tick + end) for first, end in stays):
            is_final = end == run.end_tick
            explained = max((stop for start, stop in faults if start < end), default=first)
            if (end - max(first, explained)) * run.tick_s >= (FINAL_SAFE_S if is_final else SAFE_S):
                yield SafeBoard(joint, first * run.tick_s, None if is_final else end * run.tick_s)
                break


def _fault_ticks(run: Trajectory, board: int) -> Sequence[tuple[int, int]]:
    """Return the ticks of each fault that can deprive a board of readings, with its recovery."""
    settings = run.scenario.boards[board]
    readings = HOLD_TICKS_MAX + RECOVERY_TICKS
    recovery_ticks = readings * (settings.ticks_per_period or 1) + settings.lumped_delay_ticks
    faults = [
        Fault.of(span)
        for span in commanded_spans(run)
        if span.kind is SpanKind.CUT or span.lane == sensor_lane(settings.joint)
    ]
    faults += outages(run)
    return [(fault.first_tick, fault.end_tick + recovery_ticks) for fault in faults]


def folding_joints(run: Trajectory) -> Iterator[FoldingJoint]:
    """Yield the joints that have turned by `FAR_RAD` without drive, and still move that way."""
    for board in load_bearing(run.scenario) if run.scenario.run.fallen_below >= 0.0 else ():
        if rows := undriven_rows(run, board):
            turned_rad = float(run.angles_rad[-1, board] - run.angles_rad[rows.start, board])
            rate_rad_s = float(run.rates_rad_s[-1, board]) * (1.0 if turned_rad > 0.0 else -1.0)
            if abs(turned_rad) > FAR_RAD and rate_rad_s > FOLDING_RAD_S:
                from_s = (run.start_tick + rows.start) * run.tick_s
                yield FoldingJoint(run.joints[board], from_s, degrees(abs(turned_rad)))
