"""Time for timeouts that the suspension of a process, by Ctrl-Z or SIGSTOP, must not expire.

1. No system clock stops with a process, and SIGSTOP cannot be caught. A waiting process therefore
   polls, and a long gap between two polls counts as a short one. So does a write to a full pipe.
2. Ctrl-Z suspends only a launcher, not its children. It then starts and ends no board, and a child
   blocks once its output fills the pipe. A child's clock can therefore stop with its parent.
"""

import time
from collections.abc import Callable

STEP_S_MAX = 0.1


class RunningClock:
    """The time since its creation, without suspensions. Read it at least once per `step_s_max`."""

    def __init__(
        self, step_s_max: float = STEP_S_MAX, is_paused: Callable[[], bool] = lambda: False
    ) -> None:
        self._step_s_max, self._is_paused = step_s_max, is_paused
        self._elapsed_s, self._read_s = 0.0, time.monotonic()

    def elapsed_s(self) -> float:
        """Advance the clock and return its time."""
        before_s, self._read_s = self._read_s, time.monotonic()
        if not self._is_paused():
            self._elapsed_s += min(self._read_s - before_s, self._step_s_max)
        return self._elapsed_s
