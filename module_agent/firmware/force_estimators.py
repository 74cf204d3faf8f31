"""Estimators of what accelerates and pushes a body: translation of the support, contact forces.

Both go by what the boards above and this one reckon of accelerations and forces (`dynamics`), are
low-passed, since rates have been differentiated for them, and have a dead band behind that. What
comes out is an angle to act on, as in `estimators`.
"""

from module_agent.firmware.estimators import NONE, DeadBand, Estimate
from protocol.arithmetic.functions import LIBM, Arithmetic
from protocol.robot.hardware import GRAVITY_M_S2


class LowPass:
    """A first-order lag from 0, exact for what is held over a tick; none with a time of 0."""

    def __init__(
        self, *, time_constant_s: float, tick_s: float, arithmetic: Arithmetic = LIBM
    ) -> None:
        self._share = (
            1.0 - arithmetic.exp(-tick_s / time_constant_s) if time_constant_s > 0.0 else 1.0
        )
        self._per_s = 1.0 / tick_s
        self.value = self.rate_per_s = 0.0

    def update(self, value: float) -> None:
        """Take in the value of a tick."""
        change = self._share * (value - self.value)
        self.value += change
        self.rate_per_s = change * self._per_s


class TranslationEstimate:
    """How what the joint stands on is accelerated: Vest, less what the links turn by themselves.

    A body of mass m whose centre is h away needs the torque m h cos(alpha) a to go along. As an
    angle that is cos(alpha) a / g, since K_p is m g h.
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
        self._felt = LowPass(time_constant_s=filter_s, tick_s=tick_s, arithmetic=arithmetic)
        self._cos = arithmetic.cos
        self.m_s2 = 0.0
        """Forward, beyond what is not felt."""

    def update(self, joint_m_s2: float) -> None:
        """Take in the acceleration of the joint in a tick."""
        self._felt.update(joint_m_s2)
        self.m_s2 = self._band.passed(self._felt.value)

    def hold(self) -> None:
        """Nothing is known of this tick: it stays as it was."""
        self._felt.rate_per_s = 0.0

    def lean(self, sway_rad: float) -> Estimate:
        """The angle to act on, of a body that sways by so much."""
        per_m_s2 = -self._cos(sway_rad) / GRAVITY_M_S2
        m_s3 = self._band.slope(self._felt.value) * self._felt.rate_per_s
        return Estimate(per_m_s2 * self.m_s2, per_m_s2 * m_s3)


class ContactEstimate:
    """What pushes from outside: the torque that the motion needs, less what the joint gives.

    tau_ext = J alpha'' - (actuator + passive + gravity + inertial torque), with the first and the
    last two as the boards above and this one reckon them (`dynamics`).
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
        self._felt = LowPass(time_constant_s=filter_s, tick_s=tick_s, arithmetic=arithmetic)
        self.nm = 0.0
        """On all that the joint carries, forward, beyond what is not felt."""

    def update(self, needed_nm: float, given_nm: float) -> None:
        """Take in the torques of a tick."""
        self._felt.update(needed_nm - given_nm)
        self.nm = self._band.passed(self._felt.value)

    def hold(self) -> None:
        """Nothing is known of this tick: it stays as it was."""
        self._felt.rate_per_s = 0.0

    def lean(self, load_nm_rad: float) -> Estimate:
        """The angle to act on, of a body with so much m g h."""
        if load_nm_rad == 0.0:
            return NONE
        nm_s = self._band.slope(self._felt.value) * self._felt.rate_per_s
        return Estimate(self.nm / load_nm_rad, nm_s / load_nm_rad)
