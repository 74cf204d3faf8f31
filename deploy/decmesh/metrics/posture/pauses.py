"""The pause of two legs: knees and hips hold their posture while one leg is degraded (S35).

A paused board reports `running`, so the pause is recognised by its cause and its effect: a board of
either leg lacks measurements, and the paused board enters the election with an urgency of zero.
With a flapping link, the pause outlasts its cause by the ankle's hold-down time.
"""

import numpy as np

from decmesh.recording.epochs import Epochs
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags, Integers
from module_agent.firmware.failsafe.ankle_link import HOLD_DOWN_TIMEOUTS
from module_agent.firmware.failsafe.parameters import failsafe_config
from protocol.robot.biped import LEGS
from protocol.robot.quorum import ZERO_URGENCY_MAX
from protocol.robot.states import State

_HEALTHY = (State.RUNNING, State.HOLDING, State.EXTRAPOLATING)
_LEG_BOARDS = slice(LEGS[0].start, LEGS[-1].stop)


def paused(run: Trajectory, joint: str, rows: Integers) -> Flags:
    """Return whether a joint's board pauses in some rows of the whole robot's trajectory."""
    if not (_can_pause(run) and len(rows)):
        return np.zeros(len(rows), bool)
    hold_down_ticks = run.scenario.measures_roll * HOLD_DOWN_TIMEOUTS * _timeout_ticks(run)
    degraded = _degraded_between(run, rows - hold_down_ticks, rows)
    board = run.joints.index(joint)
    urgency = run.urgency[_opening_rows(run, board, rows), board]
    pauses: Flags = degraded & (np.abs(urgency) <= ZERO_URGENCY_MAX)
    return pauses


def paused_winners(run: Trajectory, leg: int, elections: Epochs) -> Flags:
    """Mark a leg's elections whose winner a pause disabled, in the whole robot's trajectory.

    The pause begins after the winner has entered its urgency, and before the boards are compared.
    That time is a few ticks in lockstep, and nearly the whole epoch in realtime.
    """
    unled: Flags = elections.agreed() & (elections.enabled_boards == 0)
    if not _can_pause(run):
        return np.zeros_like(unled)
    ankle = LEGS[leg].start
    for i in np.flatnonzero(unled).tolist():
        first = elections.first_tick[i : i + 1] - run.start_tick - _timeout_ticks(run)
        latch = elections.latch_tick[i : i + 1] - run.start_tick
        member = ankle + elections.members[i].argmax()
        is_ankle = run.candidate[latch[0], member] == ankle  # An ankle never pauses.
        unled[i] = not is_ankle and _degraded_between(run, first, latch)[0]
    return unled


def _opening_rows(run: Trajectory, board: int, rows: Integers) -> Integers:
    """Return the last opening up to each row. Only there does a board report its own urgency."""
    period_ticks = run.scenario.election.period_ticks
    if not run.scenario.election.has_own_timers:
        return np.asarray(np.maximum(rows - (run.start_tick + rows) % period_ticks, 0))
    first = max(int(rows.min()) - 2 * period_ticks, 0)  # A late tick can hide one opening.
    openings = first + np.flatnonzero(run.round[first : rows.max() + 1, board] == 0)
    latest: Integers = np.append(first, openings)[np.searchsorted(openings, rows, side="right")]
    return latest


def _can_pause(run: Trajectory) -> bool:
    return run.scenario.has_ankle_link and not run.scenario.has_step_boards


def _timeout_ticks(run: Trajectory) -> int:
    failsafe = failsafe_config(run.scenario, 0, run.scenario.boards[0])
    assert failsafe is not None
    return failsafe.timeout_ticks


def _degraded_between(run: Trajectory, starts: Integers, rows: Integers) -> Flags:
    """Return whether a leg board lacks measurements at any time from each start to its row."""
    starts = np.maximum(starts, 0)
    first = starts.min()
    degraded = ~np.isin(run.state[first : rows.max() + 1, _LEG_BOARDS], _HEALTHY).all(axis=1)
    counts = np.append(0, degraded.cumsum())
    recent: Flags = counts[rows + 1 - first] > counts[starts - first]
    return recent
