"""Forces in the body as one board reckons them: what its joint must give for the motion it sees.

Newton's and Euler's equations, link by link from the top down (Luh, Walker, Paul 1980). An IMU says
how its place on the highest link is accelerated; from there each board goes on to its own joint,
and adds what moves its own link to what it heard of those above. What the joint really gives is its
torque: the rest comes from outside.

Axes and signs are those of `kinematics`.
"""

from collections.abc import Sequence
from math import fabs
from typing import NamedTuple

from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import GRAVITY_M_S2, Segment
from protocol.wire.frames import MAGNITUDE_MAX


class MeasuredAccelerations(NamedTuple):
    """What a board's own sensors say of accelerations in one tick; 0 without an IMU but `joint`."""

    joint_rad_s2: float
    link_rad_s2: float
    across_m_s2: float
    """Specific force at the IMU, across and along the link."""
    along_m_s2: float


class JointDynamics(NamedTuple):
    """How a joint is accelerated, and what it gives all that it carries: as in a link frame."""

    lower_link_rad_s2: float
    """Angular acceleration of the link below the joint."""
    x_m_s2: float
    """Acceleration of the joint in space."""
    y_m_s2: float
    force_x_n: float
    force_y_n: float
    moment_nm: float
    """About the joint, forward."""


UNLOADED = JointDynamics(0.0, 0.0, 0.0, 0.0, 0.0, 0.0)


def acting_together(above: Sequence[JointDynamics | None]) -> JointDynamics | None:
    """Of all that stands on the end of one link, and so is accelerated alike; None: not known."""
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


def felt_at_upper_end(
    own: MeasuredAccelerations,
    above_imu_m: float,
    angle_rad: float,
    rate_rad_s: float,
    arithmetic: Arithmetic = LIBM,
) -> tuple[float, float]:
    """Acceleration in space of the upper end of a link, by the IMU that is so far below it."""
    across_m_s2 = own.across_m_s2 + above_imu_m * own.link_rad_s2
    along_m_s2 = own.along_m_s2 - above_imu_m * (rate_rad_s * rate_rad_s)
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    return (
        across_m_s2 * cosine + along_m_s2 * sine,
        (along_m_s2 * cosine - across_m_s2 * sine) - GRAVITY_M_S2,
    )


def add_forces(
    link: Segment,
    angle_rad: float,
    rate_rad_s: float,
    joint_rad_s2: float,
    above: JointDynamics,
    arithmetic: Arithmetic = LIBM,
) -> JointDynamics | None:
    """Go on from the joint at a link's upper end to that at its lower end, which turns so.

    None if something is larger than a frame can tell, or no number.
    """
    sine, cosine = arithmetic.sin(angle_rad), arithmetic.cos(angle_rad)
    rad_s2, inward = above.lower_link_rad_s2, rate_rad_s * rate_rad_s
    # Acceleration of a point of the link, as seen from its lower end, for each metre up the link.
    swing, rise = rad_s2 * cosine - inward * sine, -(rad_s2 * sine + inward * cosine)
    x_m_s2 = above.x_m_s2 - link.length_m * swing
    y_m_s2 = above.y_m_s2 - link.length_m * rise
    own_x_n = link.mass_kg * (x_m_s2 + link.com_m * swing)
    own_y_n = link.mass_kg * ((y_m_s2 + link.com_m * rise) + GRAVITY_M_S2)
    if link.com_forward_m != 0.0:
        own_x_n += link.mass_kg * link.com_forward_m * rise
        own_y_n -= link.mass_kg * link.com_forward_m * swing
    own_nm = link.inertia_kg_m2 * rad_s2 + link.com_m * (own_x_n * cosine - own_y_n * sine)
    if link.com_forward_m != 0.0:
        own_nm -= link.com_forward_m * (own_x_n * sine + own_y_n * cosine)
    end_nm = link.length_m * (above.force_x_n * cosine - above.force_y_n * sine)
    below = JointDynamics(
        rad_s2 - joint_rad_s2,
        x_m_s2,
        y_m_s2,
        own_x_n + above.force_x_n,
        own_y_n + above.force_y_n,
        own_nm + (end_nm + above.moment_nm),
    )
    size = 0.0
    for value in below:
        size += fabs(value)
    return below if size <= MAGNITUDE_MAX else None
