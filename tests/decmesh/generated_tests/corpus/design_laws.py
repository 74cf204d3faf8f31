"""Correct control laws that differ from the built-in one on purpose, and mistakes in them.

Each takes its gains from the board, so it fits any body. A mistake's docstring states it.
"""

import math

from decmesh import State

GRAVITY_M_S2 = 9.81


def clamp(value, limit):
    return max(-limit, min(limit, value))


class Pd:
    """Full gravity compensation and a PD servo."""

    share = 1.0

    def __init__(self, config):
        self.tick_s = config.tick_s
        self.limit_nm = config.gains.torque_limit_nm

    def torque_nm(self, seen):
        return self.limited_nm(self.wanted_nm(seen), seen)

    def wanted_nm(self, seen):
        gains = seen.gains
        feedback_nm = gains.kp_nm_rad * self.error_rad(seen)
        feedback_nm += gains.kd_nm_s_rad * self.rate_rad_s(seen)
        return -(self.gravity_nm(seen) + self.share * feedback_nm)

    def load_nm_rad(self, seen):
        load = seen.body.supported
        return load.mass_kg * GRAVITY_M_S2 * math.hypot(load.x_m, load.y_m)

    def gravity_nm(self, seen):
        return seen.body.supported.mass_kg * GRAVITY_M_S2 * seen.body.supported.x_m

    def error_rad(self, seen):
        return seen.error_rad

    def rate_rad_s(self, seen):
        return seen.rate_rad_s

    def limited_nm(self, torque_nm, _seen):
        return clamp(torque_nm, self.limit_nm)


class SoftPd(Pd):
    share = 0.6


class StiffPd(Pd):
    share = 1.3


class Ramped(Pd):
    """The reference moves at 10°/s, and the torque by at most ten times m g h per second."""

    speed_rad_s = math.radians(10)
    reference_rad, last_nm = None, None

    def first_reference_rad(self, seen):
        return seen.reference_rad

    def error_rad(self, seen):
        if self.reference_rad is None:
            self.reference_rad = self.first_reference_rad(seen)
        step_rad = self.speed_rad_s * self.tick_s
        self.reference_rad += clamp(seen.reference_rad - self.reference_rad, step_rad)
        return seen.error_rad + (seen.reference_rad - self.reference_rad) * seen.enabled

    def limited_nm(self, torque_nm, seen):
        last_nm = torque_nm if self.last_nm is None else self.last_nm
        change_nm = clamp(torque_nm - last_nm, 10 * self.load_nm_rad(seen) * self.tick_s)
        self.last_nm = clamp(last_nm + change_nm, self.limit_nm)
        return self.last_nm


class Pid(Pd):
    """A fast integrator, which back-calculation keeps within the torque limit."""

    integral_nm, tracking_per_s = 0.0, 10.0

    def torque_nm(self, seen):
        wanted_nm = self.wanted_nm(seen) - self.integral_nm
        torque_nm = self.limited_nm(wanted_nm, seen)
        growth_nm_s = 0.5 * self.share * seen.gains.kp_nm_rad * seen.error_rad
        self.integral_nm += self.tick_s * (growth_nm_s + self.tracking_nm_s(wanted_nm - torque_nm))
        return torque_nm

    def tracking_nm_s(self, excess_nm):
        return self.tracking_per_s * excess_nm


class NoGravity(Pd):
    """The gravity term of the top joint is missing."""

    def gravity_nm(self, seen):
        return 0.0 if seen.controlled == seen.body.link else super().gravity_nm(seen)


class NoAntiWindUp(Pid):
    """Nothing limits the integrator."""

    tracking_per_s = 0.0


class OneSidedAntiWindUp(Pid):
    """Only the upper torque limit stops the integrator."""

    def tracking_nm_s(self, excess_nm):
        return super().tracking_nm_s(max(excess_nm, 0.0))


class LimitLosesSign(Pd):
    """A saturated torque is always positive."""

    def limited_nm(self, torque_nm, _seen):
        return torque_nm if abs(torque_nm) <= self.limit_nm else self.limit_nm


class SoftLimitWithWrongSign(Pd):
    """Beyond 45° backward, a soft limit pushes the segment further out."""

    def wanted_nm(self, seen):
        beyond_rad = max(abs(seen.body.link.rad) - math.radians(45), 0.0)
        return super().wanted_nm(seen) - 3 * self.load_nm_rad(seen) * beyond_rad


class RampStartsAtZero(Ramped):
    """After a restart, the ramped reference starts at 0 instead of the commanded one."""

    speed_rad_s = math.radians(40)

    def first_reference_rad(self, _seen):
        return 0.0


class IgnoresElection(Pd):
    """A disabled joint moves to its reference too."""

    def error_rad(self, seen):
        return seen.controlled.rad - seen.reference_rad


class FirstDifferenceFromZero(Pd):
    """The rate is a filtered difference, whose first sample is compared with 0."""

    filtered_rad = 0.0

    def rate_rad_s(self, seen):
        rate_rad_s = (seen.controlled.rad - self.filtered_rad) / 0.003
        self.filtered_rad += rate_rad_s * self.tick_s
        return rate_rad_s


class ZeroTorqueOnLoss(Pd):
    """A held or extrapolated sample gives no torque."""

    def limited_nm(self, torque_nm, seen):
        return super().limited_nm(torque_nm, seen) if seen.state == State.RUNNING else 0.0


class JointRate(Pd):
    """The damping acts on the joint's rate instead of the controlled one."""

    def rate_rad_s(self, seen):
        return seen.body.joint.rad_s


class ClippedReference(Pd):
    """The reference is stored in a format that ends at 0.5 rad."""

    def error_rad(self, seen):
        lost_rad = seen.reference_rad - clamp(seen.reference_rad, 0.5)
        return seen.error_rad + lost_rad * seen.enabled


class SignedTick(Pd):
    """A start-up ramp counts a signed tick of 16 bits, which turns negative."""

    def limited_nm(self, torque_nm, seen):
        is_starting = (seen.tick + 0x8000) % 0x10000 < 0x8000
        return 0.0 if is_starting else super().limited_nm(torque_nm, seen)


class SoftLimits(Pd):
    """A correct law that refuses references beyond the range of a human joint."""

    JOINT_RAD = math.radians(-120), math.radians(8)
    SEGMENT_RAD = math.radians(-15), math.radians(50)

    def error_rad(self, seen):
        low, high = self.JOINT_RAD if seen.controlled == seen.body.joint else self.SEGMENT_RAD
        refused_rad = seen.reference_rad - max(low, min(high, seen.reference_rad))
        return seen.error_rad + refused_rad * seen.enabled
