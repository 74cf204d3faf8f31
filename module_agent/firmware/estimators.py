"""Disturbance estimators of one DEC module, each from what its own channels and neighbours say.

    Vest    orientation, rate and specific force: the own IMU, or the board above down the chain
    Prop    angle and rate of the own joint: its encoder
    Force   torque of the own joint: its torque sensor

An estimate is an angle that the servo can act on, with its rate: a torque of K_p times that angle
would compensate the disturbance. Dead bands are what makes DEC nonlinear: of the support's velocity
in the estimate of a tilt, of the sway itself in that of gravity (Assländer, Hettich, Mergner 2015).
"""

from collections import deque
from math import fabs, isfinite, sqrt
from typing import NamedTuple

from protocol.arithmetic.functions import LIBM, Arithmetic


class Estimate(NamedTuple):
    """What is made of a disturbance, as an angle to act on."""

    rad: float
    rad_s: float


NONE = Estimate(0.0, 0.0)


class DeadBand:
    """Lets small values not pass, and takes the threshold off those that do.

    x + 1/2 sqrt((x - l)^2 + a l^2) - 1/2 sqrt((x + l)^2 + a l^2); with a smoothness a of 0 it has
    corners, with a threshold l of 0 all passes.
    """

    def __init__(self, threshold: float, smoothness: float) -> None:
        self._threshold = threshold
        self._soft = smoothness * threshold * threshold

    def passed(self, value: float) -> float:
        """What passes of a value."""
        below, above = value - self._threshold, value + self._threshold
        half = sqrt(below * below + self._soft) - sqrt(above * above + self._soft)
        return value + 0.5 * half

    def slope(self, value: float) -> float:
        """By how much more passes when the value is larger: 0 to 1; in a corner half of that."""
        if self._threshold == 0.0:
            return 1.0
        below, above = value - self._threshold, value + self._threshold
        return 1.0 + 0.5 * (self._turn(below) - self._turn(above))

    def _turn(self, distance: float) -> float:
        length = sqrt(distance * distance + self._soft)
        return distance / length if length > 0.0 else 0.0


class TiltEstimate:
    """How far what the joint stands on has turned in space: Vest less Prop, felt and summed up.

    What the joint stands on is the support for the ankle, and the link below for every other joint.
    """

    def __init__(self, *, threshold_rad_s: float, smoothness: float, tick_s: float) -> None:
        self._band = DeadBand(threshold_rad_s, smoothness)
        self._tick_s = tick_s
        self.now = NONE

    def update(self, link_rad_s: float, joint_rad_s: float) -> Estimate:
        """Take in the rates of a tick."""
        felt_rad_s = self._band.passed(link_rad_s - joint_rad_s)
        self.now = Estimate(self.now.rad + felt_rad_s * self._tick_s, felt_rad_s)
        return self.now

    def hold(self) -> Estimate:
        """Nothing is known of this tick: it stays where it was."""
        self.now = Estimate(self.now.rad, 0.0)
        return self.now


class GravityEstimate:
    """How far the carried mass leans, beyond what is not felt.

    Ott et al. 2016, eq. 5, for small angles: K_p is m g h.
    """

    def __init__(self, *, threshold_rad: float, smoothness: float) -> None:
        self._band = DeadBand(threshold_rad, smoothness)

    def update(self, sway_rad: float, sway_rad_s: float) -> Estimate:
        """Take in the sway of a tick."""
        rate_rad_s = self._band.slope(sway_rad) * sway_rad_s
        return Estimate(self._band.passed(sway_rad), rate_rad_s)


class TorqueFeedback:
    """Torque that lasts, as an angle: the body is moved over its joint until none has to last.

    x' = (K T - x) / tau. A reading that no motor can have counts as the one before.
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
        self._share = 1.0 - arithmetic.exp(-tick_s / time_constant_s)
        self._tick_s = tick_s
        self._torque_nm = self._rad = 0.0

    def update(self, torque_nm: float) -> Estimate:
        """Take in the torque of a tick; what it asks for has the sign of the torque."""
        if isfinite(torque_nm) and fabs(torque_nm) <= self._limit_nm:
            self._torque_nm = torque_nm
        change_rad = self._share * (self._gain_rad_nm * self._torque_nm - self._rad)
        self._rad += change_rad
        return Estimate(self._rad, change_rad / self._tick_s)


class TwoLags:
    """Two first-order lags, one after the other, in place of a delay.

    Exact for what is held over a tick. They begin with what comes first, as if it had always been.
    """

    def __init__(
        self, *, time_constant_s: float, tick_s: float, arithmetic: Arithmetic = LIBM
    ) -> None:
        self._time_constant_s = time_constant_s
        self._ticks = tick_s / time_constant_s
        self._keeps = arithmetic.exp(-self._ticks)
        self._once_rad: float | None = None
        self._twice_rad = 0.0

    def update(self, rad: float) -> Estimate:
        """What comes out once an angle has been held for a tick, with its rate."""
        if self._once_rad is None:
            self._once_rad = self._twice_rad = rad
        once_rad, twice_rad = self._once_rad - rad, self._twice_rad - rad
        twice_rad = (twice_rad + self._ticks * once_rad) * self._keeps
        once_rad *= self._keeps
        self._once_rad, self._twice_rad = rad + once_rad, rad + twice_rad
        return Estimate(self._twice_rad, (once_rad - twice_rad) / self._time_constant_s)


class DelayLine:
    """What went in so many ticks ago; nothing before that."""

    def __init__(self, ticks: int) -> None:
        self._line = deque([NONE] * ticks)

    def update(self, estimate: Estimate) -> Estimate:
        """Put one in and take one out."""
        self._line.append(estimate)
        return self._line.popleft()
