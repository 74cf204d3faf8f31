"""Runs that are no evidence, because the robot rests exactly.

A simulated body can balance in an unstable equilibrium without any torque. It then survives every
fault that does not disturb it, although a real robot would fall. Such runs are still made, since
they can fail, but their passes do not count.

A body on two legs can also rest sideways while it moves forward, if its legs are mirror images. A
fault of a holder therefore counts only if the roll or yaw joints move.

The initial sideways velocity of two legs decays at once and loads no joint, so it is no such
motion. Rest is therefore measured in a copy of the run without that velocity.
"""

from math import inf

import numpy as np
from msgspec import structs
from numpy.typing import NDArray

from decmesh.recording.trajectory import Trajectory
from decmesh.tolerance.faults import Plan
from protocol.robot.scenario import Scenario

REST_RAD_S = 1e-9
"""Slower joints move only by rounding errors."""
SEGMENT_REST_RAD, HOLDER_REST_RAD = 5e-4, 1e-4
"""With two legs, smaller changes of a segment's pitch or a holder's angle come from soft soles."""
DISTURBING_KINDS = ("sensor", "offset", "drift", "push")
"""The faults that can move a body at rest. All others only take something from its control."""
START_S = 0.05
"""A robot that moves by then has only waited for its boards' first commands."""


def without_initial_velocity(scenario: Scenario) -> Scenario:
    """Return the scenario in which rest is measured."""
    if scenario.body is None:
        return scenario
    return structs.replace(scenario, body=structs.replace(scenario.body, initial_left_m_s=0.0))


def first_motion_tick(run: Trajectory) -> int | None:
    """Return the first tick at whose start a joint moves; None if none ever does."""
    if not run.scenario.has_two_legs:
        return _first_tick(np.abs(run.rates_rad_s) > REST_RAD_S)
    segments_rad = run.orientations_rad[:, : run.scenario.holders.start]
    pitching = np.abs(segments_rad - segments_rad[0]) > SEGMENT_REST_RAD
    ticks = _first_tick(pitching), first_holder_motion_tick(run)
    return min((tick for tick in ticks if tick is not None), default=None)


def first_holder_motion_tick(run: Trajectory) -> int | None:
    """Return the same for the roll and yaw joints of two legs."""
    angles_rad = run.angles_rad[:, run.scenario.holders.start :]
    return _first_tick(np.abs(angles_rad - angles_rad[0]) > HOLDER_REST_RAD)


def _first_tick(moving: NDArray[np.bool_]) -> int | None:
    moves = moving.any(axis=1)
    return int(moves.argmax()) if moves.any() else None


def hits_only_holders(plan: Plan, scenario: Scenario) -> bool:
    """Return whether all faults of a plan are those of boards that hold a roll or yaw joint."""
    boards = [fault.target.boards for fault in plan.faults]
    return bool(boards) and all(each and each[0] in scenario.holders for each in boards)


def only_amplifies(plan: Plan, scenario: Scenario) -> bool:
    """Return whether any motion that a plan causes at rest grows from the settling of the soles."""
    disturbs = any(fault.target.kind in DISTURBING_KINDS for fault in plan.faults)
    return scenario.has_two_legs and not disturbs


def moves_at_once(moves_from: int | None, tick_s: float) -> bool:
    """Return whether a robot moves from the start, so that every fault counts."""
    return moves_from is not None and moves_from * tick_s <= START_S


def has_rested(plan: Plan, moves_from: int | None, fault_free: int | None, tick_s: float) -> bool:
    """Return whether a robot rested until its faults were over, and they did not disturb it.

    `moves_from` and `fault_free` are the `first_motion_tick` of the run with and without them.
    """
    if moves_from is None:
        return True
    if not plan.ends or moves_at_once(moves_from, tick_s):
        return False
    undisturbed = moves_from >= (inf if fault_free is None else fault_free)
    return undisturbed and all(fault.end_tick < moves_from for fault in plan.faults)
