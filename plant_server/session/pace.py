"""Pacing: ties simulated time to the wall clock.

Rule 1: tick k is due k tick lengths, divided by the pace, after tick 0, so lateness does not
        accumulate.
Rule 2: a late run catches up as fast as it can. If it is more than `SLIP_S` late, the schedule
        slips instead and the lost time is added up. This quantifies a slow host and avoids a burst
        of ticks after a pause in a debugger.
Rule 3: a paused run waits between two ticks indefinitely. No simulated result depends on the
        pause.

The caller supplies the time and does the waiting.
"""

from math import inf

SLIP_S = 0.1


class Pace:
    """The wall-clock schedule of the ticks. The first tick that is queried is due at once."""

    def __init__(
        self, *, tick_s: float, pace: float | None = 1.0, held_at_tick: int | None = None
    ) -> None:
        self.pace = pace
        """Simulated seconds per wall-clock second; None for no limit."""
        self.held_at_tick = held_at_tick
        """The tick before which the run pauses; None for no pause."""
        self.kept_throughout = True
        """Whether the pace was never changed. Only then does `slipped_s` measure the host."""
        self._tick_s = tick_s
        self.slipped_s = 0.0
        """Total wall time by which the schedule has slipped."""
        self.behind_s_max = 0.0
        """The greatest lateness of any tick."""
        self._zero_s: float | None = None

    def change(self, pace: float | None) -> None:
        """Change the pace, starting with the next tick that is queried."""
        self.pace, self._zero_s, self.kept_throughout = pace, None, False

    def holds(self, tick: int) -> bool:
        """Return whether a tick must wait until the run is resumed."""
        return self.held_at_tick is not None and tick >= self.held_at_tick

    def wait_s(self, tick: int, now_s: float) -> float:
        """Return the time until a tick is due: 0.0 if it is due, infinity if it is paused."""
        if self.holds(tick):
            self._zero_s = None
            return inf
        if self.pace is None:
            return 0.0
        tick_wall_s = self._tick_s / self.pace
        if self._zero_s is None:
            self._zero_s = now_s - tick * tick_wall_s
        early_s = self._zero_s + tick * tick_wall_s - now_s
        if early_s >= 0.0:
            return early_s
        self.behind_s_max = max(self.behind_s_max, -early_s)
        if -early_s > SLIP_S:
            self._zero_s -= early_s
            self.slipped_s -= early_s
        return 0.0
