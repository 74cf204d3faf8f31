"""Runs that are no evidence, because the robot rests exactly.

A simulated body can balance in an unstable equilibrium without any torque. It then survives every
fault that does not disturb it, although a real robot would fall. Such runs are still made, since
they can fail, but their passes do not count.
"""

from math import inf

import numpy as np

from decmesh.recording.trajectory import Trajectory
from decmesh.tolerance.faults import Plan

REST_RAD_S = 1e-9
"""Slower joints move only by rounding errors."""
START_S = 0.05
"""A robot that moves by then has only waited for its boards' first commands."""


def first_motion_tick(run: Trajectory) -> int | None:
    """Return the first tick at whose start a joint moves; None if none ever does."""
    moves = (np.abs(run.rates_rad_s) > REST_RAD_S).any(axis=1)
    return int(moves.argmax()) if moves.any() else None


def has_rested(plan: Plan, moves_from: int | None, fault_free: int | None, tick_s: float) -> bool:
    """Return whether a robot rested until its faults were over, and they did not disturb it.

    `moves_from` and `fault_free` are the `first_motion_tick` of the run with and without them.
    """
    if moves_from is None:
        return True
    if not plan.ends or moves_from * tick_s <= START_S:
        return False
    undisturbed = moves_from >= (inf if fault_free is None else fault_free)
    return undisturbed and all(fault.end_tick < moves_from for fault in plan.faults)
