"""The pause of two legs: knees and hips hold their posture while one leg is degraded (S35).

A paused board reports `running`, so the pause is recognised by its cause and its effect: a board of
either leg lacks measurements, and the paused board enters the election with an urgency of zero.
With a flapping link, the pause outlasts its cause by the ankle's hold-down time.
"""

import numpy as np

from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags, Integers
from module_agent.firmware.failsafe.ankle_link import HOLD_DOWN_TIMEOUTS
from module_agent.firmware.failsafe.parameters import failsafe_config
from protocol.robot.biped import LEGS
from protocol.robot.states import State

_HEALTHY = (State.RUNNING, State.HOLDING, State.EXTRAPOLATING)
_LEG_BOARDS = slice(LEGS[0].start, LEGS[-1].stop)


def paused(run: Trajectory, joint: str, rows: Integers) -> Flags:
    """Return whether a joint's board pauses in some rows of the whole robot's trajectory."""
    if not run.scenario.has_ankle_link or run.scenario.has_step_boards or not len(rows):
        return np.zeros(len(rows), bool)
    degraded = _recently_degraded(run, rows)
    epoch_rows = np.maximum(rows - (run.start_tick + rows) % run.scenario.election.period_ticks, 0)
    pauses: Flags = degraded & (run.urgency[epoch_rows, run.joints.index(joint)] == 0.0)
    return pauses


def _recently_degraded(run: Trajectory, rows: Integers) -> Flags:
    """Return whether a leg board lacks measurements in each row, or within the hold-down time."""
    failsafe = failsafe_config(run.scenario, 0, run.scenario.boards[0])
    assert failsafe is not None
    hold_down_ticks = run.scenario.measures_roll * HOLD_DOWN_TIMEOUTS * failsafe.timeout_ticks
    starts = np.maximum(rows - hold_down_ticks, 0)
    first = starts.min()
    degraded = ~np.isin(run.state[first : rows.max() + 1, _LEG_BOARDS], _HEALTHY).all(axis=1)
    counts = np.append(0, degraded.cumsum())
    recent: Flags = counts[rows + 1 - first] > counts[starts - first]
    return recent
