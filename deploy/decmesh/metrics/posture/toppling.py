"""A fall that has become inevitable when the run ends.

A fail-operational ankle never asks for more than its sole, so the centre of pressure alone does not
reveal it. The body topples if its capture point is beyond an edge of the sole while the ankle
presses on that edge, and it still moves that way. Otherwise a body that leans against a force would
count.
"""

from math import sqrt

import numpy as np

from decmesh.metrics.posture.indices import Samples
from decmesh.recording.changing_body import measure_body
from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats
from plant_server.session.record import COMPLETE
from protocol.robot.hardware import GRAVITY_M_S2, FootSpec

WINDOW_SAMPLES = 5
"""The velocity and the centre of pressure are averaged over these last intervals."""
RESTING_M_S = 0.005
PRESSING_SHARE = 0.5
"""The share of the way to the edge from which the centre of pressure counts as pressing on it."""


def toppling_capture_m(
    run: Trajectory, sampled: Samples, sole: FootSpec, cop_m: Floats
) -> float | None:
    """Return the final capture point, forward of the ankle, if the body is toppling."""
    if run.ending != COMPLETE or len(sampled.states) <= WINDOW_SAMPLES:
        return None
    ends = [-1 - WINDOW_SAMPLES, -1]
    rows = sampled.states[ends]
    (before_m, _), (x_m, y_m) = measure_body(run, rows, sampled.orientations_rad[ends], com_m)
    first, last = rows.tolist()
    if not y_m > 0.0 or first == last:
        return None
    speed_m_s = (x_m - before_m) / ((last - first) * run.tick_s)
    capture_m = float(x_m + speed_m_s * sqrt(y_m / GRAVITY_M_S2))
    edge_m = sole.ahead_m if capture_m > 0.0 else -sole.behind_m
    if not abs(capture_m) > abs(edge_m) or speed_m_s * np.sign(capture_m) < RESTING_M_S:
        return None
    pressing_m = float(np.mean(np.nan_to_num(cop_m[first:last], posinf=0.0, neginf=0.0)))
    return capture_m if pressing_m * edge_m > PRESSING_SHARE * edge_m * edge_m else None
