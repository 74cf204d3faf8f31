"""Joint control laws: four correct ones, and mutants that each override one of their methods.

Every law takes its gains from the board, so it fits any joint of any body. The
docstring of a mutant states its error.
"""

import math

from decmesh import State

GRAVITY_M_S2 = 9.81


def clamp(value, limit):
    return math.copysign(limit, value) if abs(value) > limit else value


def toppling_nm_rad(load):
    """Return m g h of a supported mass."""
    return load.mass_kg * GRAVITY_M_S2 * math.hypot(load.x_m, load.y_m)


def weight_nm(load):
    """Return the torque of gravity about the joint."""
    return load.mass_kg * GRAVITY_M_S2 * load.x_m


class _Joint:
    """The configured gains, torque limit and gravity compensation of one joint."""

    def __init__(self, config):
        self.gains = config.gains
        self.tick_s = config.tick_s
        self.limit_nm = config.gains.torque_limit_nm

    def load(self, seen):
        return seen.body.supported

    def gravity_nm(self, seen):
        return self.gains.gravity_weight * weight_nm(self.load(seen))

    def feedback_nm(self, seen, error_rad, rate_rad_s, integral_rad_s=0.0):
        gains = seen._replace(body=seen.body._replace(supported=self.load(seen))).gains
        return (
            gains.kp_nm_rad * error_rad
            + gains.kd_nm_s_rad * rate_rad_s
            + gains.ki_nm_rad_s * integral_rad_s
        )


class ClampedPid(_Joint):
    """A PID whose integrator is clamped, and whose command is a 16-bit word for the drive."""

    INTEGRAL_MAX_RAD_S = 0.3
    WORD_MAX = 32767

    def __init__(self, config):
        super().__init__(config)
        self.integral_rad_s = 0.0

    def torque_nm(self, seen):
        error_rad = self.error_rad(seen)
        self.integral_rad_s = self.bounded(self.integral_rad_s + error_rad * self.tick_s)
        feedback_nm = self.feedback_nm(seen, error_rad, seen.rate_rad_s, self.integral_rad_s)
        return self.drive_nm(-(self.gravity_nm(seen) + feedback_nm))

    def error_rad(self, seen):
        return seen.error_rad

    def bounded(self, integral_rad_s):
        return clamp(integral_rad_s, self.INTEGRAL_MAX_RAD_S)

    def drive_nm(self, torque_nm):
        step_nm = self.limit_nm / self.WORD_MAX
        return step_nm * clamp(round(torque_nm / step_nm), self.WORD_MAX)


class FilteredPid(_Joint):
    """A PID that blends the reported rate with the filtered difference of its measurement."""

    FILTER_S = 0.002
    DIFFERENCE_SHARE = 0.5
    DISAGREEMENT_MAX_RAD_S = 0.2
    INTEGRAL_MAX_RAD_S = 0.4

    def __init__(self, config):
        super().__init__(config)
        self.previous = None
        self.correction_rad_s = 0.0
        self.integral_rad_s = 0.0

    def torque_nm(self, seen):
        if not self.is_continuous(seen):
            self.previous, self.correction_rad_s = None, 0.0
        rate_rad_s = self.rate_rad_s(seen)
        self.previous = seen
        self.integrate(seen)
        feedback_nm = self.feedback_nm(seen, seen.error_rad, rate_rad_s, self.integral_rad_s)
        return clamp(-(self.gravity_nm(seen) + feedback_nm), self.limit_nm)

    def is_continuous(self, seen):
        return self.previous is not None and seen.tick == self.previous.tick + 1

    def rate_rad_s(self, seen):
        # A step of the measurement, as when missing data return, is not a motion.
        disagreement_rad_s = clamp(
            self.difference_rad_s(seen) - seen.controlled.rad_s, self.DISAGREEMENT_MAX_RAD_S
        )
        share = self.tick_s / (self.FILTER_S + self.tick_s)
        self.correction_rad_s += share * (disagreement_rad_s - self.correction_rad_s)
        return self.reported_rad_s(seen) + self.DIFFERENCE_SHARE * self.correction_rad_s

    def reported_rad_s(self, seen):
        return seen.rate_rad_s

    def difference_rad_s(self, seen):
        previous = self.previous
        if previous is None or seen.state != State.RUNNING or previous.state != State.RUNNING:
            return seen.controlled.rad_s
        return (seen.controlled.rad - previous.controlled.rad) / self.tick_s

    def integrate(self, seen):
        integral_rad_s = self.integral_rad_s + seen.error_rad * self.tick_s
        self.integral_rad_s = clamp(integral_rad_s, self.INTEGRAL_MAX_RAD_S)


class ObserverPd(_Joint):
    """A PD with a slow observer of the static torque that the gravity compensation misses."""

    OBSERVER_S = 4.0
    ESTIMATE_MAX_RAD = 0.1
    """The bound of the estimate, as the error for which K_p gives that torque."""

    def __init__(self, config):
        super().__init__(config)
        self.estimate_nm = 0.0

    def torque_nm(self, seen):
        gravity_nm = self.gravity_nm(seen)
        feedback_nm = self.feedback_nm(seen, seen.error_rad, seen.rate_rad_s)
        torque_nm = self.command_nm(seen, -(gravity_nm + feedback_nm + self.estimate_nm))
        if self.may_adapt(seen):
            self.adapt(seen, -torque_nm - gravity_nm)
        return torque_nm

    def command_nm(self, _seen, wanted_nm):
        return clamp(wanted_nm, self.limit_nm)

    def may_adapt(self, _seen):
        return True

    def adapt(self, seen, residual_nm):
        change_nm = (residual_nm - self.estimate_nm) * self.tick_s / self.OBSERVER_S
        bound_nm = self.feedback_nm(seen, self.ESTIMATE_MAX_RAD, 0.0)
        self.estimate_nm = clamp(self.estimate_nm + change_nm, bound_nm)


class SmoothPid(_Joint):
    """A stiffer PID with a ramped reference, a gain schedule and a torque rate limit."""

    RAMP_RAD_S = math.radians(30.0)
    STIFFNESS = (1.2, 1.2, 1.15, 1.1, 1.05)
    """Factors of K_p at errors of 0, 1, 2, ... times `SCHEDULE_STEP_RAD`."""
    SCHEDULE_STEP_RAD = math.radians(10.0)
    SLEW_PER_S = 40.0
    """The largest torque rate, in multiples of m g h."""
    INTEGRAL_MAX_RAD_S = 0.3

    def __init__(self, config):
        super().__init__(config)
        self.setpoint_rad = None
        self.integral_rad_s = 0.0
        self.commanded_nm = 0.0

    def torque_nm(self, seen):
        error_rad = self.error_rad(seen)
        integral_rad_s = self.integral_rad_s + error_rad * self.tick_s
        self.integral_rad_s = clamp(integral_rad_s, self.INTEGRAL_MAX_RAD_S)
        feedback_nm = self.feedback_nm(
            seen, self.stiffness(error_rad) * error_rad, seen.rate_rad_s, self.integral_rad_s
        )
        wanted_nm = clamp(-(self.gravity_nm(seen) + feedback_nm), self.limit_nm)
        self.commanded_nm += clamp(wanted_nm - self.commanded_nm, self.change_max_nm(seen))
        return self.commanded_nm

    def error_rad(self, seen):
        if self.setpoint_rad is None:
            self.setpoint_rad = seen.reference_rad
        self.setpoint_rad += self.ramp_step_rad(seen.reference_rad - self.setpoint_rad)
        remaining_rad = seen.reference_rad - self.setpoint_rad
        return seen.error_rad + (remaining_rad if seen.enabled else 0.0)

    def ramp_step_rad(self, remaining_rad):
        return clamp(remaining_rad, self.RAMP_RAD_S * self.tick_s)

    def stiffness(self, error_rad):
        position = self.schedule_position(error_rad)
        low, high = self.STIFFNESS[math.floor(position)], self.STIFFNESS[math.ceil(position)]
        return low + (high - low) * (position % 1.0)

    def schedule_position(self, error_rad):
        return min(abs(error_rad) / self.SCHEDULE_STEP_RAD, len(self.STIFFNESS) - 1)

    def change_max_nm(self, seen):
        return self.SLEW_PER_S * toppling_nm_rad(self.load(seen)) * self.tick_s


class OneSidedClamp(ClampedPid):
    """The integrator is clamped only from above, so a negative error winds it up."""

    def bounded(self, integral_rad_s):
        return min(integral_rad_s, self.INTEGRAL_MAX_RAD_S)


class CachedMass(ClampedPid):
    """The supported mass is read once, in the first call, and never updated."""

    mass_kg = None

    def load(self, seen):
        if self.mass_kg is None:
            self.mass_kg = seen.body.supported.mass_kg
        return seen.body.supported._replace(mass_kg=self.mass_kg)


class WrappingCommand(ClampedPid):
    """The command is cast to 16 bits without saturation, so it changes sign at the limit."""

    def drive_nm(self, torque_nm):
        step_nm = self.limit_nm / self.WORD_MAX
        return step_nm * ((round(torque_nm / step_nm) + 0x8000) % 0x10000 - 0x8000)


class LatchedReference(ClampedPid):
    """The reference is copied in the first call, so later changes are ignored."""

    reference_rad = None

    def error_rad(self, seen):
        if self.reference_rad is None:
            self.reference_rad = seen.reference_rad
        return seen.controlled.rad - self.reference_rad if seen.enabled else seen.error_rad


class RawRate(FilteredPid):
    """A joint-angle servo takes the raw rate for its lower delay, with no check for NaN."""

    def reported_rad_s(self, seen):
        if seen.controlled == seen.body.joint:
            return seen.observation.readings.joint_rad_s
        return seen.rate_rad_s


class FirstCallAtTickZero(FilteredPid):
    """Only tick 0 counts as the first call, so a restarted board reads a sample that it lacks."""

    def is_continuous(self, seen):
        return seen.tick != 0 and seen.tick == self.previous.tick + 1


class FixedPeriod(FilteredPid):
    """The rate is the difference of two samples divided by a hard-coded period of 1 ms."""

    def rate_rad_s(self, seen):
        return self.difference_rad_s(seen) * self.tick_s / 0.001


class SoftResume(FilteredPid):
    """After a gap in the calls the torque fades in over 2 s, although the joint bears a load."""

    FADE_S = 2.0
    resumed_tick = None

    def torque_nm(self, seen):
        if self.previous is not None and not self.is_continuous(seen):
            self.resumed_tick = seen.tick
        torque_nm = super().torque_nm(seen)
        if self.resumed_tick is None:
            return torque_nm
        return torque_nm * min(1.0, (seen.tick - self.resumed_tick) * self.tick_s / self.FADE_S)


class LimpOnStaleData(ObserverPd):
    """Every state but `RUNNING` is taken for a failure, and gives zero torque."""

    def command_nm(self, seen, wanted_nm):
        return super().command_nm(seen, wanted_nm) if seen.state == State.RUNNING else 0.0


class LatchedOverspeed(ObserverPd):
    """One sample above the speed limit switches the motor off, and nothing resets the trip."""

    SPEED_MAX_RAD_S = 3.0
    tripped = False

    def command_nm(self, seen, wanted_nm):
        self.tripped = self.tripped or abs(seen.body.joint.rad_s) > self.SPEED_MAX_RAD_S
        return 0.0 if self.tripped else super().command_nm(seen, wanted_nm)


class TimerRollover(ObserverPd):
    """A new command needs a later time on a 16-bit millisecond timer, which rolls over."""

    updated_ms = -1
    held_nm = 0.0

    def command_nm(self, seen, wanted_nm):
        now_ms = round(1000 * seen.tick * self.tick_s) & 0xFFFF
        if now_ms > self.updated_ms:
            self.updated_ms, self.held_nm = now_ms, super().command_nm(seen, wanted_nm)
        return self.held_nm


class AdaptsOnlyNearTarget(ObserverPd):
    """The observer adapts only within 3 degrees of error, so it never removes a larger offset."""

    BAND_RAD = math.radians(3.0)

    def may_adapt(self, seen):
        return abs(seen.error_rad) < self.BAND_RAD


class UnsignedRamp(SmoothPid):
    """The ramp's arrival test lacks an absolute value, so the setpoint never decreases."""

    def ramp_step_rad(self, remaining_rad):
        return 0.0 if remaining_rad < 1e-9 else super().ramp_step_rad(remaining_rad)


class ScheduleOverrun(SmoothPid):
    """The index of the gain schedule is not limited, so an error above 40 degrees raises."""

    def schedule_position(self, error_rad):
        return abs(error_rad) / self.SCHEDULE_STEP_RAD


class SlowSlew(SmoothPid):
    """The torque rate limit is sized for quiet standing, and its lag destabilises large motion."""

    def change_max_nm(self, seen):
        return 0.2 * super().change_max_nm(seen)
