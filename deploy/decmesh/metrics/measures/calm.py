"""`calm_s`: the time that the body takes to return to its posture after the last disturbance.

With elections, the sway can pause for seconds and come back, so the end of a run shows little. The
run is therefore repeated until `HORIZON_S` after its last event, or to its own end if that is
later. A short run thus has the value of a long one.

- The time starts at the last change of the inputs (`steady_stretches`), even a harmless one, or
  else at the release of the body. It includes the rest of the rise from the start pose.
- Events that are due after the end of the run count too, as far as a follow-up would await them.
- The time is infinite after a fall, and unless the repeat ends with `CONFIRMATION_S` of calm.
"""

from math import degrees, inf, radians

from decmesh.metrics.measures.record import Outcome, Undefined
from decmesh.metrics.posture.indices import SAMPLES_PER_S
from decmesh.metrics.posture.steady_stretches import disturbance_times_s
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import Trajectory
from plant_server.session.record import DIVERGED

CALM_RAD = radians(2.0)
HORIZON_S, CONFIRMATION_S = 40.0, 10.0
"""Sway has been seen to pause for 3 s, so a calm of several times that length counts as final."""
NEVER_CALM = f"the body fell or did not stay within {degrees(CALM_RAD):g}° of its references"


def calm_time_s(longer: Trajectory) -> Outcome:
    """Return the measure, given a repeat that lasts until `HORIZON_S` after the last event."""
    repeat = RunMetrics(longer)
    if repeat.fell:
        return inf
    if longer.ending == DIVERGED:
        return Undefined("the repeat of the run diverged")
    if longer.lost.faults:  # A crash would restart the time, and so shorten it.
        return Undefined("a board's code failed in the repeat")
    *_, from_s, end_s = disturbance_times_s(longer)
    calm_from_s = from_s
    for board in range(len(longer.joints)):
        for part in repeat.sampled_joints.blocks(board):
            next_samples_s = part.times_s[part.error_rad > CALM_RAD] + 1.0 / SAMPLES_PER_S
            calm_from_s = float(next_samples_s.max(initial=calm_from_s))
    return inf if calm_from_s > end_s - CONFIRMATION_S else round(calm_from_s - from_s, 6)
