"""Alternative interpretations of the paper's servo, used only if a scenario selects them.

Each variant wraps another controller, and either modifies its input or bypasses it.
"""

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import Controller, ServoInput


class ErrorDerivative:
    """K_d applied to d(eps)/dt, the literal meaning of the equation's `eps (K_p + s K_d)`.

    The derivative is a difference between ticks. Before the release eps is 0, as for a body that
    rests at its previous reference. Each step of the reference therefore causes a torque spike of
    one tick: at the release, and whenever the board is enabled or disabled.
    """

    def __init__(self, inner: Controller, tick_s: float) -> None:
        self._inner = inner
        self._tick_s = tick_s
        self._error_rad = 0.0

    def torque_nm(self, seen: ServoInput) -> float:
        """Return the wrapped servo's torque, with the rate replaced by the error's derivative."""
        before_rad, self._error_rad = self._error_rad, seen.error_rad
        rate_rad_s = (seen.error_rad - before_rad) / self._tick_s
        return self._inner.torque_nm(seen._replace(rate_rad_s=rate_rad_s))


class EmptyDelayLine:
    """A delay line that is empty until one lumped delay after the release.

    This is equivalent to samples of an upright body at rest, so the torque and the integral are 0
    until then.
    """

    def __init__(self, inner: Controller, lumped_delay_ticks: int) -> None:
        self._inner = inner
        self._lumped_delay_ticks = lumped_delay_ticks

    def torque_nm(self, seen: ServoInput) -> float:
        """Return 0 during the first lumped delay, and the wrapped servo's torque afterwards."""
        if seen.tick < self._lumped_delay_ticks:
            return 0.0
        return self._inner.torque_nm(seen)


def with_variants(plain: Controller, config: BoardConfig) -> Controller:
    """Wrap a servo in the configured variants. By default it is returned unchanged."""
    servo = plain
    if config.gains.derives_error:
        servo = ErrorDerivative(servo, config.tick_s)
    if config.gains.starts_empty:
        servo = EmptyDelayLine(servo, config.lumped_delay_ticks)
    return servo
