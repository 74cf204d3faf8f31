"""The plant's console: standard error is for the user, standard output for the launcher."""

import sys
import time
from collections.abc import Hashable
from typing import TextIO

from protocol.process.streams import one_line

SHOW_EVERY_S = 0.1
LOG_EVERY_S, LOG_EVERY_S_MAX = 1.0, 60.0


class Console:
    """The output of a plant process or an in-process run. Progress goes to `launcher`, if any.

    With `by_hand`, the launcher has started only this process, and the user starts and ends the
    boards.
    """

    def __init__(self, launcher: TextIO | None, *, by_hand: bool = False) -> None:
        self.launcher = launcher
        self.launches = launcher is not None and not by_hand
        """Whether the launcher starts and ends boards."""
        self._shown_s = 0.0
        self._last_line = ""
        self._throttles: dict[Hashable, tuple[float, float, int]] = {}
        """For each kind of line: the next allowed time, the interval and the suppressed count."""

    def log(self, line: str) -> None:
        """Print a line for the user, unless it repeats the previous one."""
        if line != self._last_line:
            self._last_line = line
            self.write(f"plant: {line}")

    def write(self, line: str) -> None:
        """Print a line for the user without a prefix."""
        print(one_line(line), file=sys.stderr, flush=True)

    def log_throttled(self, kind: Hashable, line: str) -> None:
        """Log a line with exponential backoff per kind, and count the suppressed lines."""
        now_s = time.monotonic()
        due_s, every_s, suppressed = self._throttles.get(kind, (now_s, LOG_EVERY_S, 0))
        if now_s < due_s:
            self._throttles[kind] = due_s, every_s, suppressed + 1
            return
        every_s = min(2.0 * every_s, LOG_EVERY_S_MAX) if suppressed else LOG_EVERY_S
        self._throttles[kind] = now_s + every_s, every_s, 0
        self.log(f"{line}; {suppressed} similar lines suppressed" if suppressed else line)

    def send(self, line: str) -> None:
        """Send a line to the launcher, if there is one."""
        if self.launcher is not None:
            print(line, file=self.launcher, flush=True)

    def request(self, request: str) -> None:
        """Ask the launcher to start or end a process, if it manages the boards."""
        if self.launches:
            self.send(request)

    def show(self, tick: int, released_s: float | None) -> None:
        """Send the run's progress to the launcher, at most once per `SHOW_EVERY_S`."""
        if self.launcher is None or released_s is None:
            return
        now_s = time.monotonic()
        if now_s - self._shown_s >= SHOW_EVERY_S:
            self._shown_s = now_s
            self.send(f"{tick} {now_s - released_s:.6f}")
