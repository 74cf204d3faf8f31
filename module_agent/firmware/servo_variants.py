"""What the paper's text can also mean by its servo; nothing of it is used unless a scenario asks.

Rule: each reading is a controller around another, which it tells something else, or does not ask.
"""

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import Controller, ServoInput


class ErrorDerivative:
    """K_d on d(eps)/dt, as the equation's `eps (K_p + s K_d)` has it to the letter.

    By differences from tick to tick. Before the release eps was 0, as it is for a body at rest in a
    posture that was its reference until then. So where the reference jumps, at the release and
    whenever the board is enabled or disabled, the torque has a spike of one tick.
    """

    def __init__(self, inner: Controller, tick_s: float) -> None:
        self._inner = inner
        self._tick_s = tick_s
        self._error_rad = 0.0

    def torque_nm(self, seen: ServoInput) -> float:
        """Torque of the servo within, for the rate of the error."""
        before_rad, self._error_rad = self._error_rad, seen.error_rad
        rate_rad_s = (seen.error_rad - before_rad) / self._tick_s
        return self._inner.torque_nm(seen._replace(rate_rad_s=rate_rad_s))


class EmptyDelayLine:
    """Nothing comes out of the delay line until one lumped delay after the release.

    A sample of the upright body at rest stands in it, so torque and integral are 0 until then.
    """

    def __init__(self, inner: Controller, lumped_delay_ticks: int) -> None:
        self._inner = inner
        self._lumped_delay_ticks = lumped_delay_ticks

    def torque_nm(self, seen: ServoInput) -> float:
        """Torque of the servo within, once there is a sample for it; 0 before."""
        if seen.tick < self._lumped_delay_ticks:
            return 0.0
        return self._inner.torque_nm(seen)


def as_read(plain: Controller, config: BoardConfig) -> Controller:
    """The servo as a scenario reads the paper; the very same one by default."""
    read = plain
    if config.gains.derives_error:
        read = ErrorDerivative(read, config.tick_s)
    if config.gains.starts_empty:
        read = EmptyDelayLine(read, config.lumped_delay_ticks)
    return read
