"""The accelerometer of an IMU: the specific force at its place, in the frame of its link.

    f = a - g        a: acceleration of the place in space; g: gravity, downward

Rule: it is that of the moment in which the other sensors are read, with all that acted during the
      tick before: the torques that the torque sensors show, loads from outside, brakes, the
      support. A body that has yet to be released is held, so it is at rest.
"""

from math import nan

from plant_server.body.interface import SimulatedBody


def specific_force_m_s2(body: SimulatedBody, link: int, at_m: float) -> tuple[float, float]:
    """Across the link, forward, and along it, upward, at a place so far from its joint.

    Of a body that is flying apart it may be no number.
    """
    try:
        return body.specific_force_m_s2(link, at_m)
    except (ValueError, ArithmeticError):
        return nan, nan
