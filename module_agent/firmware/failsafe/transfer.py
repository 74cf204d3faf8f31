"""Bumpless transfer: a change of the servo's inputs causes no step in the torque (S31).

When a degraded state changes or ends, on the board or above it, the torque repeats that of the
previous tick. The difference from the controller's torque then fades linearly. `holding` is too
brief to count. An alert board treats a change of y in the same way, with the longer fade unless it
is isolated or paused.
"""

FADE_S = 0.05
SWITCH_FADE_S = 0.1
"""The fade after a change of y. It spans the period of the legs' fast mode."""


class BumplessTransfer:
    """An offset that cancels a step and then fades. Unlike a rate limit, it delays no feedback."""

    def __init__(self, tick_s: float) -> None:
        self._tick_s = tick_s
        self._fade_per_tick = 0.0
        self._offset_nm = 0.0
        self._share = 0.0
        """The share of the offset that still applies."""

    def begin(self, previous_nm: float, torque_nm: float, fade_s: float = FADE_S) -> float:
        """Return the previous torque instead of this tick's, and keep the difference."""
        self._offset_nm, self._share = previous_nm - torque_nm, 1.0
        self._fade_per_tick = self._tick_s / fade_s
        return previous_nm

    def fade(self, torque_nm: float) -> float:
        """Advance by one tick, and add the rest of the offset."""
        if self._share == 0.0:
            return torque_nm
        self._share = max(self._share - self._fade_per_tick, 0.0)
        return torque_nm + self._share * self._offset_nm
