"""The parts of a robot with two legs that no election monitors: holders and the ankle link.

A holder has no turn to wait for, and small errors of a roll joint already move the centre of mass
to the edge of a foot. So its limit is `HOLDER_ERROR_RAD`, below that of the other joints.
"""

from collections.abc import Iterator
from math import degrees, radians

import numpy as np

from decmesh.metrics.injected.faults import dead_or_perfect, link_faults
from decmesh.metrics.injected.motor_faults import has_fault
from decmesh.metrics.posture.joint_limits import longest_stay
from decmesh.metrics.posture.lost_posture import FAR_RAD, Activity, LostPosture, SampledJoints
from decmesh.recording.trajectory import Trajectory
from protocol.robot.biped import ANKLES
from protocol.robot.states import DRIVING

HOLDER_ERROR_RAD = radians(5.0)
DEAD_LINK_S = 0.5


def strayed_holders(joints: SampledJoints) -> Iterator[LostPosture]:
    """Yield each holder that stayed off its angle, or was far from it when the run ended."""
    run = joints.run
    for board in run.scenario.holders if run.ticks else ():
        flags = [part.error_rad > HOLDER_ERROR_RAD for part in joints.blocks(board)]
        if not any(part.any() for part in flags):
            continue
        columns = [(part.times_s, part.error_rad, part.activity) for part in joints.blocks(board)]
        times_s, error_rad, activity = np.hstack(columns)
        if stay := next(longest_stay(joints, board, flags), None):
            first, end = np.searchsorted(times_s, [stay.from_s - 1e-9, stay.until_s - 1e-9])
        elif error_rad[-1] > FAR_RAD:
            first, end = np.flatnonzero(error_rad <= HOLDER_ERROR_RAD).max(initial=-1) + 1, None
        else:
            continue
        yield LostPosture(
            run.joints[board],
            float(times_s[first]),
            None if end is None or end >= len(times_s) else float(times_s[end]),
            degrees(error_rad[first:end].max()),
            undriven=activity[first:end][-1] in (Activity.UNDRIVEN, Activity.BRAKED),
        )


def holder_error_deg(joints: SampledJoints) -> float:
    """Return the largest distance of a holder from its reference; 0 without holders."""
    parts = (part for board in joints.run.scenario.holders for part in joints.blocks(board))
    return degrees(max((float(part.error_rad.max(initial=0.0)) for part in parts), default=0.0))


def undriven_holders(run: Trajectory) -> Iterator[str]:
    """Yield each holder that had no driving board or no working motor when the run ended."""
    for board in run.scenario.holders if run.ticks else ():
        failed = has_fault(run, board, np.array([run.ticks - 1]), "off", "stuck", "jammed")
        if failed[0] or run.state[-1, board] not in DRIVING:
            yield run.joints[board]


def dead_ankle_link(run: Trajectory) -> tuple[int, int] | None:
    """Return the ticks of the first long or final interval in which a direction lost all frames."""
    pairs = (ANKLES, ANKLES[::-1]) if run.scenario.has_ankle_link else ()
    intervals = [
        (first, end)
        for pair in pairs
        for first, end, _ in link_faults(run, pair, dead_or_perfect)
        if end > run.start_tick
        and (end >= run.end_tick or (end - first) * run.tick_s >= DEAD_LINK_S)
    ]
    return min(intervals, default=None)
