"""The decision to replace a sensor with the neighbours' data (S30)."""

from math import fabs, inf, nan, sqrt

from module_agent.firmware.sensing.body_view import AngleAndRate, MeasuredAngles, Suspect
from module_agent.firmware.sensing.plausibility import NOISE_DEVIATIONS
from protocol.robot.sensors import SensorSpec

RECOVERY_TICKS_MIN, RECOVERY_TICKS_MAX = 50, 3200
SPIKE_RAD_S = 0.5
MISMATCH_RAD_S, MISMATCH_TICKS = 0.02, 3
"""A rate that misses the change of the angle by this much, for this long, is wrong."""


class SensorTrust:
    """Distrust that begins with one bad reading and ends after a run of good ones.

    Some faults, such as a delayed rate, show only while the joint moves, and the replacement calms
    the joint. The required run therefore doubles whenever the sensor fails again soon.
    """

    def __init__(self) -> None:
        self._required_ticks = RECOVERY_TICKS_MIN
        self._good_ticks = 2 * RECOVERY_TICKS_MAX

    @property
    def suspect(self) -> bool:
        """Whether the sensor is to be replaced."""
        return self._good_ticks < self._required_ticks

    def update(self, *, good: bool) -> None:
        """Count a reading."""
        if good:
            self._good_ticks = min(self._good_ticks + 1, 2 * RECOVERY_TICKS_MAX)
            return
        if self._good_ticks == 2 * RECOVERY_TICKS_MAX:
            self._required_ticks = RECOVERY_TICKS_MIN
        elif not self.suspect:
            self._required_ticks = min(2 * self._required_ticks, RECOVERY_TICKS_MAX)
        self._good_ticks = 0


class RateCheck:
    """A comparison of a joint's rate sensor with the change of its angle in each tick.

    It is much stricter than the plausibility check, because a false alarm only causes a
    reconstruction. A rate that is differentiated from the angle always passes.
    """

    def __init__(self, spec: SensorSpec, tick_s: float, *, uneven: bool) -> None:
        self._tick_s, self._uneven = tick_s, uneven
        noise_rad_s = spec.joint_rate_noise_rad_s_per_sqrt_hz * sqrt(2.0 / tick_s)
        self._error_rad_s = NOISE_DEVIATIONS * noise_rad_s + spec.encoder_step_rad / tick_s
        if spec.differentiates:
            self._error_rad_s = inf
        self._previous = AngleAndRate(nan, nan)
        self._mismatched_ticks = 0

    @property
    def passed(self) -> bool:
        """Whether the rate has not missed the angle for several ticks in a row."""
        return self._mismatched_ticks < MISMATCH_TICKS

    def filtered(self, joint: AngleAndRate, *, consecutive: bool, plausible: bool) -> AngleAndRate:
        """Check a reading. Replace a rate that agrees with neither the last one nor the angle.

        The plausibility check passes a single such rate, because a brake can change it at once.
        """
        previous = self._previous if consecutive else AngleAndRate(nan, nan)
        mean_rad_s = (joint.rad - previous.rad) / self._tick_s
        miss_rad_s, jump_rad_s = fabs(joint.rad_s - mean_rad_s), fabs(joint.rad_s - previous.rad_s)
        tolerance_rad_s = MISMATCH_RAD_S + self._error_rad_s + jump_rad_s
        if self._uneven:
            tolerance_rad_s += 2.0 * fabs(joint.rad_s)
        mismatched = miss_rad_s > tolerance_rad_s
        self._mismatched_ticks = (
            min(self._mismatched_ticks + 1, MISMATCH_TICKS) if mismatched else 0
        )
        spike_rad_s = SPIKE_RAD_S + self._error_rad_s
        if jump_rad_s > spike_rad_s and miss_rad_s > spike_rad_s:
            joint = AngleAndRate(joint.rad, mean_rad_s)
        self._previous = joint if plausible else AngleAndRate(nan, nan)
        return joint


class SensorSelector:
    """The choice between a board's readings, the held ones, and their reconstruction."""

    def __init__(self, spec: SensorSpec, tick_s: float, *, uneven: bool) -> None:
        self.rate_check = RateCheck(spec, tick_s, uneven=uneven)
        self._joint, self._imu = SensorTrust(), SensorTrust()

    def select(
        self, fresh: MeasuredAngles, held: MeasuredAngles, *, good: tuple[bool, bool], failed: bool
    ) -> MeasuredAngles:
        """Return a tick's measurement. `good` has the verdicts of the encoder and the IMU.

        With exactly one suspect sensor, the other one is fresh. Otherwise the basic rules apply,
        which have produced `held`; `failed` tells that they no longer allow its use.
        """
        self._joint.update(good=good[0] and self.rate_check.passed)
        self._imu.update(good=good[1])
        if self._joint.suspect == self._imu.suspect:
            return held
        if self._joint.suspect:
            return MeasuredAngles(held.joint, fresh.imu, suspect=Suspect.JOINT, failed=failed)
        return MeasuredAngles(fresh.joint, held.imu, suspect=Suspect.IMU, failed=failed)
