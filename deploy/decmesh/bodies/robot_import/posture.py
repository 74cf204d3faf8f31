"""The posture in which an imported robot stands.

It is the posture nearest to that of the robot's file in which the centre of mass is above the
lowest joint and every joint is clear of its end stops. The stops themselves are never moved.
A requested pose replaces the file's. Its knee angle is kept, and its trunk turns only if necessary.
"""

from math import atan2, inf, radians
from typing import NamedTuple

import numpy as np
from scipy.optimize import least_squares

from decmesh.bodies.robot_import.chain import SagittalChain
from decmesh.tabular.columns import Floats

CLEARANCE_RAD = radians(5.0)
"""Distance from an end stop, or a quarter of the joint's range if that is less."""
BALANCE_WEIGHT = 1e3
"""Weight of the body's sway in the fit, relative to the orientation of one segment."""
TRUNK_WEIGHT = 10.0
"""The same for the segments above the thigh in a requested pose."""
RANGE_MIN_RAD = 1e-9
"""The solver needs an open interval, even for a joint whose stops coincide."""


class Posture(NamedTuple):
    """A standing posture. Arrays are ordered from the ground up, (n,)."""

    joints_rad: Floats
    """Angle of each segment relative to the one below; positive is forward."""
    in_file_rad: Floats
    """The same angles in the robot's file, or in the requested pose."""
    sway_rad: float
    """Lean of the centre of mass; zero unless the stops prevent balance."""

    @property
    def segments_rad(self) -> Floats:
        """Angle of each segment from the vertical."""
        return np.cumsum(self.joints_rad)


def standing_posture(chain: SagittalChain) -> Posture:
    """Fit the segments' orientations to those in the file, within the stops and in balance."""
    in_file_rad = segments_in_file_rad(chain)
    low_rad, high_rad = np.array(
        [_clear_range_rad(segment.stops_rad) for segment in chain.segments]
    ).T
    weights, balance_weight = np.ones(len(in_file_rad)), BALANCE_WEIGHT
    if (pose := chain.pose) is not None:
        in_file_rad = np.cumsum(pose.joints_rad)
        if (knee := pose.knee) is not None:
            stops_rad = chain.segments[knee].stops_rad or (-inf, inf)
            low_rad[knee] = np.clip(pose.joints_rad[knee], *stops_rad)
            high_rad[knee] = low_rad[knee] + RANGE_MIN_RAD
            weights[knee + 1 :], balance_weight = TRUNK_WEIGHT, TRUNK_WEIGHT * BALANCE_WEIGHT

    def residuals(joints_rad: Floats) -> Floats:
        segments_rad = np.cumsum(joints_rad)
        sway_rad = np.arctan2(*carried_moments_kg_m(chain, segments_rad)[0])
        return np.append(weights * (segments_rad - in_file_rad), balance_weight * sway_rad)

    joints_rad = np.diff(in_file_rad, prepend=0.0)
    start_rad = np.clip(joints_rad, low_rad, high_rad)
    fit = least_squares(residuals, start_rad, bounds=(low_rad, high_rad), jac="3-point")
    return Posture(fit.x, joints_rad, float(fit.fun[-1]) / balance_weight)


def carried_moments_kg_m(chain: SagittalChain, segments_rad: Floats) -> Floats:
    """Return the first moment, forward and up, of the mass above each joint, (n, 2)."""
    moments, above_kg = np.zeros((len(chain.segments) + 1, 2)), 0.0
    for i, segment in reversed(list(enumerate(chain.segments))):
        along = segment.mass_kg * segment.com_m + above_kg * segment.length_m
        across = segment.mass_kg * segment.com_forward_m
        sin, cos = np.sin(segments_rad[i]), np.cos(segments_rad[i])
        moments[i] = moments[i + 1] + (along * sin + across * cos, along * cos - across * sin)
        above_kg += segment.mass_kg
    return moments[:-1]


def segments_in_file_rad(chain: SagittalChain) -> Floats:
    """Return the segment orientations: towards the next joint, or the last centre of mass."""
    top = chain.segments[-1].bodies
    com = np.average([body.com for body in top], axis=0, weights=[body.mass_kg for body in top])
    points = np.array([*(segment.joints[0].place for segment in chain.segments), com])
    return np.unwrap([atan2(forward_m, up_m) for forward_m, up_m in np.diff(points, axis=0)])


def _clear_range_rad(stops_rad: tuple[float, float] | None) -> tuple[float, float]:
    if stops_rad is None:
        return -inf, inf
    low_rad, high_rad = stops_rad
    clearance_rad = min(CLEARANCE_RAD, (high_rad - low_rad) / 4.0)
    return low_rad + clearance_rad, high_rad - clearance_rad + RANGE_MIN_RAD
