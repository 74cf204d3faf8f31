"""The IMU's accelerometer, which measures specific force in the frame of its segment.

    f = a - g        a: acceleration of the sensor in space; g: gravity, downward

It is sampled at the same instant as the other sensors, under everything that acted in the previous
tick: the sensed joint torques, external loads, brakes and the support. Before its release the body
is at rest.
"""

from math import nan

from plant_server.body.interface import SimulatedBody


def specific_force_m_s2(body: SimulatedBody, segment: int, at_m: float) -> tuple[float, float]:
    """Return the specific force at `at_m` from the joint: across the segment and along it.

    Across is positive forward and along is positive up. Both may be NaN if the body has diverged.
    """
    try:
        return body.specific_force_m_s2(segment, at_m)
    except ValueError, ArithmeticError:
        return nan, nan
