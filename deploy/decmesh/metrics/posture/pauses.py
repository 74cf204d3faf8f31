"""The pause of two legs: knees and hips hold their posture while one leg is degraded (S35).

A paused board reports `running`, so the pause is recognised by its cause and its effect: a board of
either leg lacks measurements, and the paused board enters the election with an urgency of zero.
"""

import numpy as np

from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags, Integers
from protocol.robot.biped import LEGS
from protocol.robot.states import State

_HEALTHY = (State.RUNNING, State.HOLDING, State.EXTRAPOLATING)
_LEG_BOARDS = slice(LEGS[0].start, LEGS[-1].stop)


def paused(run: Trajectory, joint: str, rows: Integers) -> Flags:
    """Return whether a joint's board pauses in some rows of the whole robot's trajectory."""
    if not run.scenario.has_ankle_link or run.scenario.has_step_boards:
        return np.zeros(len(rows), bool)
    degraded = ~np.isin(run.state[rows, _LEG_BOARDS], _HEALTHY).all(axis=1)
    epoch_rows = np.maximum(rows - (run.start_tick + rows) % run.scenario.election.period_ticks, 0)
    pauses: Flags = degraded & (run.urgency[epoch_rows, run.joints.index(joint)] == 0.0)
    return pauses
