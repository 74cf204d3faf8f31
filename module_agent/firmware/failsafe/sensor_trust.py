"""The decision to replace a sensor with the neighbours' data (S30)."""

from math import fabs, inf, nan, sqrt

from module_agent.firmware.body_view import AngleAndRate, MeasuredAngles, Suspect
from module_agent.firmware.plausibility import NOISE_DEVIATIONS
from protocol.robot.sensors import SensorSpec

RECOVERY_TICKS_MIN, RECOVERY_TICKS_MAX = 50, 3200
SPIKE_RAD_S = 0.5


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


class SensorSelector:
    """The choice between a board's readings, the held ones, and their reconstruction."""

    def __init__(self, spec: SensorSpec, tick_s: float) -> None:
        self._joint, self._imu = SensorTrust(), SensorTrust()
        self._tick_s = tick_s
        noise_rad_s = spec.joint_rate_noise_rad_s_per_sqrt_hz * sqrt(2.0 / tick_s)
        self._spike_rad_s = (
            inf if spec.differentiates else SPIKE_RAD_S + NOISE_DEVIATIONS * noise_rad_s
        )
        self._previous = AngleAndRate(nan, nan)

    def without_spike(self, joint: AngleAndRate, *, consecutive: bool) -> AngleAndRate:
        """Replace a rate that agrees with neither the previous one nor the change of the angle.

        The plausibility check passes a single such rate, because a brake can change it at once.
        """
        previous = self._previous
        mean_rad_s = (joint.rad - previous.rad) / self._tick_s
        jumped = consecutive and fabs(joint.rad_s - previous.rad_s) > self._spike_rad_s
        if jumped and fabs(joint.rad_s - mean_rad_s) > self._spike_rad_s:
            joint = AngleAndRate(joint.rad, mean_rad_s)
        self._previous = joint
        return joint

    def select(
        self, fresh: MeasuredAngles, held: MeasuredAngles, *, good: tuple[bool, bool], failed: bool
    ) -> MeasuredAngles:
        """Return a tick's measurement. `good` has the verdicts of the encoder and the IMU.

        With exactly one suspect sensor, the other one is fresh. Otherwise the basic rules apply,
        which have produced `held`; `failed` tells that they no longer allow its use.
        """
        self._joint.update(good=good[0])
        self._imu.update(good=good[1])
        if not good[0]:
            self._previous = AngleAndRate(nan, nan)
        if self._joint.suspect == self._imu.suspect:
            return held
        if self._joint.suspect:
            return MeasuredAngles(held.joint, fresh.imu, suspect=Suspect.JOINT, failed=failed)
        return MeasuredAngles(fresh.joint, held.imu, suspect=Suspect.IMU, failed=failed)
