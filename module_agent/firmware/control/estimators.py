"""Disturbance estimators of one DEC module, based on its sensors and its neighbours' data.

    Vest    orientation, rate and specific force, from the local IMU or from the board above
    Prop    angle and rate of the joint, from its encoder
    Force   torque of the joint, from its torque sensor

An estimate is an angle and its rate, which the servo can act on: a torque of K_p times that angle
would compensate the disturbance. Dead bands make DEC nonlinear. The tilt estimate has one on the
support's velocity, and the gravity estimate has one on the sway (Assländer, Hettich, Mergner 2015).
"""

from collections import deque
from math import fabs, isfinite, sqrt
from typing import NamedTuple

from protocol.arithmetic.functions import LIBM, Arithmetic


class Estimate(NamedTuple):
    """A disturbance, expressed as an equivalent angle and its rate."""

    rad: float
    rad_s: float


ZERO_ESTIMATE = Estimate(0.0, 0.0)


class DeadBand:
    """A dead band, which suppresses small values and subtracts the threshold from larger ones.

    The output is x + 1/2 sqrt((x - l)^2 + a l^2) - 1/2 sqrt((x + l)^2 + a l^2). A smoothness a of 0
    gives sharp corners, and a threshold l of 0 gives the identity.
    """

    def __init__(self, threshold: float, smoothness: float) -> None:
        self._threshold = threshold
        self._smoothing = smoothness * threshold * threshold

    def apply(self, value: float) -> float:
        """Return the output for an input value."""
        below, above = value - self._threshold, value + self._threshold
        half = sqrt(below * below + self._smoothing) - sqrt(above * above + self._smoothing)
        return value + 0.5 * half

    def slope(self, value: float) -> float:
        """Return the derivative of the output: 0 to 1, and 0.5 in a sharp corner."""
        if self._threshold == 0.0:
            return 1.0
        below, above = value - self._threshold, value + self._threshold
        return 1.0 + 0.5 * (self._soft_sign(below) - self._soft_sign(above))

    def _soft_sign(self, distance: float) -> float:
        length = sqrt(distance * distance + self._smoothing)
        return distance / length if length > 0.0 else 0.0


class TiltEstimate:
    """Tilt of a joint's base in space: the integral of Vest minus Prop, after a dead band.

    The base is the support for the ankle, and the segment below for every other joint.
    """

    def __init__(self, *, threshold_rad_s: float, smoothness: float, tick_s: float) -> None:
        self._band = DeadBand(threshold_rad_s, smoothness)
        self._tick_s = tick_s
        self.now = ZERO_ESTIMATE

    def update(self, segment_rad_s: float, joint_rad_s: float) -> Estimate:
        """Integrate one tick's rates and return the new estimate."""
        tilt_rad_s = self._band.apply(segment_rad_s - joint_rad_s)
        self.now = Estimate(self.now.rad + tilt_rad_s * self._tick_s, tilt_rad_s)
        return self.now

    def hold(self) -> Estimate:
        """Keep the angle and zero the rate, for a tick without valid input."""
        self.now = Estimate(self.now.rad, 0.0)
        return self.now


class GravityEstimate:
    """Lean of the supported mass, after a dead band.

    See Ott et al. 2016, eq. 5, for small angles and K_p = m g h.
    """

    def __init__(self, *, threshold_rad: float, smoothness: float) -> None:
        self._band = DeadBand(threshold_rad, smoothness)

    def update(self, sway_rad: float, sway_rad_s: float) -> Estimate:
        """Return the estimate for one tick's sway."""
        rate_rad_s = self._band.slope(sway_rad) * sway_rad_s
        return Estimate(self._band.apply(sway_rad), rate_rad_s)


class TorqueFeedback:
    """Low-passed joint torque as an angle, which moves the body until no steady torque is left.

    x' = (K T - x) / tau. A reading that is non-finite or exceeds the motor's limit is replaced by
    the previous one.
    """

    def __init__(
        self,
        *,
        gain_rad_nm: float,
        time_constant_s: float,
        limit_nm: float,
        tick_s: float,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        self._gain_rad_nm = gain_rad_nm
        self._limit_nm = limit_nm
        self._filter_gain = 1.0 - arithmetic.exp(-tick_s / time_constant_s)
        self._tick_s = tick_s
        self._torque_nm = self._rad = 0.0

    def update(self, torque_nm: float) -> Estimate:
        """Filter one tick's torque and return the estimate, which has the torque's sign."""
        if isfinite(torque_nm) and fabs(torque_nm) <= self._limit_nm:
            self._torque_nm = torque_nm
        change_rad = self._filter_gain * (self._gain_rad_nm * self._torque_nm - self._rad)
        self._rad += change_rad
        return Estimate(self._rad, change_rad / self._tick_s)


class TwoLags:
    """Two first-order lags in series, as an alternative to a pure delay.

    The discretisation is exact for an input that is constant over a tick. The lags start in the
    steady state of their first input.
    """

    def __init__(
        self, *, time_constant_s: float, tick_s: float, arithmetic: Arithmetic = LIBM
    ) -> None:
        self._time_constant_s = time_constant_s
        self._relative_step = tick_s / time_constant_s
        self._decay = arithmetic.exp(-self._relative_step)
        self._first_rad: float | None = None
        self._second_rad = 0.0

    def update(self, rad: float) -> Estimate:
        """Apply an angle for one tick and return the output with its rate."""
        if self._first_rad is None:
            self._first_rad = self._second_rad = rad
        first_rad, second_rad = self._first_rad - rad, self._second_rad - rad
        second_rad = (second_rad + self._relative_step * first_rad) * self._decay
        first_rad *= self._decay
        self._first_rad, self._second_rad = rad + first_rad, rad + second_rad
        return Estimate(self._second_rad, (first_rad - second_rad) / self._time_constant_s)


class DelayLine:
    """A delay by a fixed number of ticks, whose output is zero until it has filled."""

    def __init__(self, ticks: int) -> None:
        self._line = deque([ZERO_ESTIMATE] * ticks)

    def update(self, estimate: Estimate) -> Estimate:
        """Append an estimate, and remove and return the oldest one."""
        self._line.append(estimate)
        return self._line.popleft()
