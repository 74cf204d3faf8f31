"""A watchdog thread that reports where the main thread is stuck.

1. It reads only the loop's iteration count or position. A loop that is waiting still iterates
   several times per second. A loop that hangs does not, whatever the cause.
2. It takes no action. In lockstep no clock may force a decision, because a controller may be
   stopped in a debugger. A caller with deadlines passes its own `on_stuck`.
3. It counts its checks, not seconds, so a process that was suspended and resumed is not reported.
"""

import sys
import threading
import traceback
from collections.abc import Callable
from pathlib import PurePath
from typing import Self

from module_agent.custom.calls import call_counter

TIMEOUT_S = 1.0
CHECKS = 10
"""Number of checks per timeout. If none of them sees an iteration, the loop is stuck."""
QUIET_CALLS_MAX = 10
"""Maximum number of `on_quiet` calls between two checks."""
FRAMES_SHOWN = 3
PACKAGES = "-packages"
"""Part of the path of installed packages, which can be inside the standard library's folder."""


class Watchdog:
    """A context manager that watches the thread that enters it.

    Both callbacks run on the watchdog's thread. `on_stuck` receives the watched thread's location,
    once each time that it gets stuck. `on_quiet` is called after each check that sees no progress,
    and repeatedly until the next check while it returns True or the thread is stuck.
    """

    def __init__(
        self,
        iterations: Callable[[], object],
        on_stuck: Callable[[str], None],
        *,
        timeout_s: float = TIMEOUT_S,
        on_quiet: Callable[[], bool] = lambda: False,
    ) -> None:
        self.iterations = iterations
        self.on_stuck = on_stuck
        self.on_quiet = on_quiet
        self.timeout_s = timeout_s
        self._watched = threading.get_ident()
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._watch, name="watchdog", daemon=True)

    def __enter__(self) -> Self:
        self._watched = threading.get_ident()
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._thread.join()

    def _watch(self) -> None:
        last_count: object = None
        idle_checks = quiet_calls = 0
        while not self._stopped.wait(
            (self.timeout_s / CHECKS) * (1 - quiet_calls / QUIET_CALLS_MAX)
        ):
            count = self.iterations()
            idle_checks = idle_checks + 1 if count == last_count else 0
            last_count = count
            if idle_checks == CHECKS:
                owner = "the baseline: " * call_counter.published.is_baseline
                self.on_stuck(call_counter.awaited or owner + self._location())
            quiet_calls = 0
            is_stuck = idle_checks >= CHECKS
            while idle_checks and quiet_calls < QUIET_CALLS_MAX and (self.on_quiet() or is_stuck):
                quiet_calls += 1
                self._stopped.wait(self.timeout_s / CHECKS / QUIET_CALLS_MAX)

    def _location(self) -> str:
        """Return the watched thread's innermost calls, without those of the standard library."""
        frame = sys._current_frames().get(self._watched)  # noqa: SLF001 - its documented name
        stack = traceback.extract_stack(frame) if frame is not None else []
        calls = [call for call in reversed(stack) if not _is_standard_library(call.filename)]
        return " < ".join(
            f"{PurePath(call.filename).name}:{call.lineno} in {call.name}"
            for call in calls[:FRAMES_SHOWN]
        )


def _is_standard_library(file: str) -> bool:
    prefixes = str(PurePath(traceback.__file__).parent), "<frozen "
    return file.startswith(prefixes) and PACKAGES not in file
