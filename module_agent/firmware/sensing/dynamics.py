"""Inverse dynamics on one board: the joint torque that the observed motion requires.

This is the recursive Newton-Euler algorithm, applied segment by segment from the top down (Luh,
Walker, Paul 1980). An IMU measures the acceleration of its mounting point on the highest segment.
Each board propagates that acceleration to its joint, and adds the forces on its segment to those
received from above. The difference between the required and the actual joint torque is due to
external forces.

Axes and signs are those of `kinematics`.
"""

from collections.abc import Sequence
from math import fabs
from typing import NamedTuple

from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import GRAVITY_M_S2, Segment
from protocol.wire.frames import MAGNITUDE_MAX


class MeasuredAccelerations(NamedTuple):
    """One tick's accelerations from the board's sensors. All but the joint's need an IMU."""

    joint_rad_s2: float
    segment_rad_s2: float
    across_m_s2: float
    """Specific force at the IMU, across and along the segment."""
    along_m_s2: float


class JointDynamics(NamedTuple):
    """A joint's acceleration and its force and moment on the supported mass, in frame order."""

    lower_link_rad_s2: float
    """Angular acceleration of the segment below the joint."""
    x_m_s2: float
    """Acceleration of the joint in space."""
    y_m_s2: float
    force_x_n: float
    force_y_n: float
    moment_nm: float
    """Moment about the joint; positive is forward."""


UNLOADED = JointDynamics(0.0, 0.0, 0.0, 0.0, 0.0, 0.0)


def sum_dynamics(above: Sequence[JointDynamics | None]) -> JointDynamics | None:
    """Sum the forces of the joints on one segment's upper end, or return None if any is unknown.

    The joints share one acceleration, which is taken from the first.
    """
    total: JointDynamics | None = None
    for part in above:
        if part is None:
            return None
        if total is None:
            total = part
            continue
        total = total._replace(
            force_x_n=total.force_x_n + part.force_x_n,
            force_y_n=total.force_y_n + part.force_y_n,
            moment_nm=total.moment_nm + part.moment_nm,
        )
    return total


def upper_end_acceleration(
    measured: MeasuredAccelerations,
    above_imu_m: float,
    angle_rad: float,
    rate_rad_s: float,
    arithmetic: Arithmetic = LIBM,
) -> tuple[float, float]:
    """Return the acceleration in space of a segment's upper end, `above_imu_m` above the IMU."""
    across_m_s2 = measured.across_m_s2 + above_imu_m * measured.segment_rad_s2
    along_m_s2 = measured.along_m_s2 - above_imu_m * (rate_rad_s * rate_rad_s)
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    return (
        across_m_s2 * cosine + along_m_s2 * sine,
        (along_m_s2 * cosine - across_m_s2 * sine) - GRAVITY_M_S2,
    )


def add_forces(
    segment: Segment,
    angle_rad: float,
    rate_rad_s: float,
    joint_rad_s2: float,
    above: JointDynamics,
    arithmetic: Arithmetic = LIBM,
) -> JointDynamics | None:
    """Propagate the dynamics from the joint at a segment's upper end to the one at its lower end.

    `joint_rad_s2` is the angular acceleration of the lower joint. Returns None if the result is NaN
    or too large for a link frame.
    """
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    rad_s2, centripetal = above.lower_link_rad_s2, rate_rad_s * rate_rad_s
    # Acceleration of a point on the segment relative to its lower end, per metre of distance.
    x_per_m, y_per_m = rad_s2 * cosine - centripetal * sine, -(rad_s2 * sine + centripetal * cosine)
    x_m_s2 = above.x_m_s2 - segment.length_m * x_per_m
    y_m_s2 = above.y_m_s2 - segment.length_m * y_per_m
    segment_x_n = segment.mass_kg * (x_m_s2 + segment.com_m * x_per_m)
    segment_y_n = segment.mass_kg * ((y_m_s2 + segment.com_m * y_per_m) + GRAVITY_M_S2)
    if segment.com_forward_m != 0.0:
        segment_x_n += segment.mass_kg * segment.com_forward_m * y_per_m
        segment_y_n -= segment.mass_kg * segment.com_forward_m * x_per_m
    segment_nm = segment.inertia_kg_m2 * rad_s2 + segment.com_m * (
        segment_x_n * cosine - segment_y_n * sine
    )
    if segment.com_forward_m != 0.0:
        segment_nm -= segment.com_forward_m * (segment_x_n * sine + segment_y_n * cosine)
    end_nm = segment.length_m * (above.force_x_n * cosine - above.force_y_n * sine)
    below = JointDynamics(
        rad_s2 - joint_rad_s2,
        x_m_s2,
        y_m_s2,
        segment_x_n + above.force_x_n,
        segment_y_n + above.force_y_n,
        segment_nm + (end_nm + above.moment_nm),
    )
    size = 0.0
    for value in below:
        size += fabs(value)
    return below if size <= MAGNITUDE_MAX else None
