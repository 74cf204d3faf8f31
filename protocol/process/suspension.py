"""Time for timeouts that the suspension of a process, by Ctrl-Z or SIGSTOP, must not expire.

1. No system clock stops with a process, and SIGSTOP cannot be caught. A waiting process therefore
   polls, and a long gap between two polls counts as a short one. So does a write to a full pipe.
2. Ctrl-Z suspends only a launcher, not its children. It then starts and ends no board, and a child
   blocks once its output fills the pipe. A child's clock can therefore stop with its parent.
3. A parent that has died is not suspended, because the child then has another.
"""

import os
import time
from collections.abc import Callable
from contextlib import suppress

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


def is_suspended(pid: int) -> bool:
    """Return whether a signal or a debugger has stopped a process."""
    with suppress(OSError, IndexError), open(f"/proc/{pid}/stat", "rb") as file:  # noqa: PTH123 - pathlib is slow to import
        return file.read().rpartition(b")")[2].split()[0] in (b"T", b"t")
    import psutil  # noqa: PLC0415 - slow to import, and needed only without /proc

    with suppress(psutil.Error):
        return psutil.Process(pid).status() in (psutil.STATUS_STOPPED, psutil.STATUS_TRACING_STOP)
    return False


def is_parent_suspended() -> bool:
    """Return whether the parent of this process is suspended."""
    return is_suspended(os.getppid())
