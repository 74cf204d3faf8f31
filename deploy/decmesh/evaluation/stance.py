"""The state of a body on two legs that its joint angles do not show.

With equal joint angles, the body can be tipping sideways, a foot can be creeping, and the legs can
press against each other. The comparison with the fault-free run therefore includes all three.
"""

from math import radians

import numpy as np

from decmesh.metrics.posture.stance import limit_shares
from decmesh.recording.legs import sole_column
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats
from plant_server.body.stance import TrunkState
from protocol.robot.biped import SIDES

FOOT_POSE = {
    **dict.fromkeys(("tilt_rad", "roll_rad", "yaw_rad"), (radians(0.5), radians(0.1))),
    **dict.fromkeys(("forward_m", "left_m"), (2e-3, 3e-4)),
}
"""The largest differences that match: of each value, and of its change per second.

A foot that went on at these rates would not reach its limits within the longest run.
"""
COM_LEFT = (2e-3, 5e-3)
"""The same for the sideways position of the centre of mass."""
COP_DIFFERENCE_M = 0.01
"""The same for the distance between the feet's centres of pressure, in the forward direction."""
STANCE_TOLERANCES = np.array(
    [*np.transpose([COM_LEFT, *(len(SIDES) * [*FOOT_POSE.values()])]).flat, COP_DIFFERENCE_M]
)
"""The tolerance of each column of `stance_states`."""


def stance_states(run: Trajectory, interval: int) -> Floats:
    """Sample a run every `interval` ticks. Rates and forces are means since the last sample."""
    assert run.stance is not None
    legs = range(len(SIDES))
    columns = [run.stance[:, TrunkState._fields.index("com_y_m")]]
    columns += [sole_column(run, leg, name) for leg in legs for name in FOOT_POSE]
    poses = np.column_stack([column[::interval] for column in columns])
    rates = np.diff(poses, axis=0, prepend=poses[:1]) / (interval * run.tick_s)
    left_m, right_m = (sole_column(run, leg, "cop_m") for leg in legs)
    sums_m = np.cumsum(left_m - right_m)[::interval]
    return np.column_stack([poses, rates, np.diff(sums_m, prepend=0.0) / interval])


def stance_load(run: Trajectory) -> Floats:
    """Return the largest share of a limit that each tick uses.

    The limits are the ends of the soles for the common centre of pressure, the whole weight on one
    foot, and the tilt and shift at which a foot fails.
    """
    scenario, shares = run.scenario, []
    forces_n, pressing_n = [], []
    for leg, ankle in enumerate(scenario.ankles):
        sole = scenario.boards[ankle].foot
        assert sole is not None
        force_n, cop_m = (sole_column(run, leg, name)[:-1] for name in ("force_n", "cop_m"))
        reach_m = np.maximum(np.where(cop_m > 0.0, sole.ahead_m, sole.behind_m), 1e-6)
        forces_n.append(force_n)
        pressing_n.append(force_n * cop_m / reach_m)
        shares.append(limit_shares(run, leg)[:, :-1].max(axis=0))
    total_n = np.maximum(forces_n[0] + forces_n[1], 1e-9)
    shares.append(np.abs(pressing_n[0] + pressing_n[1]) / total_n)
    shares.append(np.abs(forces_n[0] - forces_n[1]) / total_n)
    load: Floats = np.nan_to_num(np.max(shares, axis=0), nan=1.0)
    return load
