"""Estimators for translation of the support and for contact forces.

Both use the accelerations and forces that this board and those above compute (`dynamics`). These
contain differentiated rates, so they pass through a low-pass filter and then a dead band. The
result is an equivalent angle, as in `estimators`.
"""

from module_agent.firmware.control.estimators import ZERO_ESTIMATE, DeadBand, Estimate
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import GRAVITY_M_S2


class LowPass:
    """A first-order lag that starts at 0. A time constant of 0 disables it.

    The discretisation is exact for an input that is constant over a tick.
    """

    def __init__(
        self, *, time_constant_s: float, tick_s: float, arithmetic: Arithmetic = LIBM
    ) -> None:
        self._filter_gain = (
            1.0 - arithmetic.exp(-tick_s / time_constant_s) if time_constant_s > 0.0 else 1.0
        )
        self._per_s = 1.0 / tick_s
        self.value = self.rate_per_s = 0.0

    def update(self, value: float) -> None:
        """Filter one tick's value."""
        change = self._filter_gain * (value - self.value)
        self.value += change
        self.rate_per_s = change * self._per_s


class TranslationEstimate:
    """Linear acceleration of a joint's base: Vest, minus the effect of the segments' rotation.

    A body of mass m with its centre of mass at distance h needs the torque m h cos(alpha) a to
    follow the base. The equivalent angle is cos(alpha) a / g, because K_p is m g h.
    """

    def __init__(
        self,
        *,
        threshold_m_s2: float,
        smoothness: float,
        filter_s: float,
        tick_s: float,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        self._band = DeadBand(threshold_m_s2, smoothness)
        self._filter = LowPass(time_constant_s=filter_s, tick_s=tick_s, arithmetic=arithmetic)
        self._cos = arithmetic.cos
        self.m_s2 = 0.0
        """Forward acceleration after the dead band."""

    def update(self, joint_m_s2: float) -> None:
        """Filter one tick's horizontal acceleration of the joint."""
        self._filter.update(joint_m_s2)
        self.m_s2 = self._band.apply(self._filter.value)

    def hold(self) -> None:
        """Keep the value and zero its rate, for a tick without valid input."""
        self._filter.rate_per_s = 0.0

    def lean(self, sway_rad: float) -> Estimate:
        """Return the equivalent angle at the given body sway."""
        per_m_s2 = -self._cos(sway_rad) / GRAVITY_M_S2
        m_s3 = self._band.slope(self._filter.value) * self._filter.rate_per_s
        return Estimate(per_m_s2 * self.m_s2, per_m_s2 * m_s3)


class ContactEstimate:
    """External torque: the torque that the motion requires, minus the joint's actual torque.

    tau_ext = J alpha'' - (actuator + passive + gravity + inertial torque). The first term and the
    last two come from `dynamics`.
    """

    def __init__(
        self,
        *,
        threshold_nm: float,
        smoothness: float,
        filter_s: float,
        tick_s: float,
        arithmetic: Arithmetic = LIBM,
    ) -> None:
        self._band = DeadBand(threshold_nm, smoothness)
        self._filter = LowPass(time_constant_s=filter_s, tick_s=tick_s, arithmetic=arithmetic)
        self.nm = 0.0
        """External torque on the supported mass after the dead band; positive is forward."""

    def update(self, required_nm: float, actual_nm: float) -> None:
        """Filter the difference of one tick's required and actual torque."""
        self._filter.update(required_nm - actual_nm)
        self.nm = self._band.apply(self._filter.value)

    def hold(self) -> None:
        """Keep the value and zero its rate, for a tick without valid input."""
        self._filter.rate_per_s = 0.0

    def lean(self, load_nm_rad: float) -> Estimate:
        """Return the equivalent angle for a load with the given m g h."""
        if load_nm_rad == 0.0:
            return ZERO_ESTIMATE
        nm_s = self._band.slope(self._filter.value) * self._filter.rate_per_s
        return Estimate(self.nm / load_nm_rad, nm_s / load_nm_rad)
