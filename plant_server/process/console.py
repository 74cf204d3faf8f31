"""The plant's console: its user reads standard error, its launcher reads standard output."""

import sys
import time
from collections.abc import Hashable
from typing import TextIO

from protocol.process.streams import one_line

SHOW_EVERY_S = 0.1
TELL_EVERY_S, TELL_EVERY_S_MAX = 1.0, 60.0


class Console:
    """Lines of one plant process, or of a twin; without a `launcher` nobody reads how far it is.

    `by_hand`: the launcher has started this process alone, and people start and end the boards.
    """

    def __init__(self, launcher: TextIO | None, *, by_hand: bool = False) -> None:
        self.launcher = launcher
        self.launches = launcher is not None and not by_hand
        """Whether the launcher starts and ends boards."""
        self._shown_s = 0.0
        self._last_line = ""
        self._seldom: dict[Hashable, tuple[float, float, int]] = {}
        """Of each kind, when a line is due, how long after the last, and how many are left out."""

    def tell(self, line: str) -> None:
        """Tell the user, once."""
        if line != self._last_line:
            self._last_line = line
            print(f"plant: {one_line(line)}", file=sys.stderr, flush=True)

    def tell_seldom(self, kind: Hashable, line: str) -> None:
        """Tell the user, but of each kind ever more seldom, and how many were left out."""
        now_s = time.monotonic()
        due_s, every_s, more = self._seldom.get(kind, (now_s, TELL_EVERY_S, 0))
        if now_s < due_s:
            self._seldom[kind] = due_s, every_s, more + 1
            return
        every_s = min(2.0 * every_s, TELL_EVERY_S_MAX) if more else TELL_EVERY_S
        self._seldom[kind] = now_s + every_s, every_s, 0
        self.tell(f"{line}; {more} similar lines suppressed" if more else line)

    def say(self, line: str) -> None:
        """Tell the launcher, if there is one."""
        if self.launcher is not None:
            print(line, file=self.launcher, flush=True)

    def ask(self, request: str) -> None:
        """Ask for a process to be started or ended, whoever does that here."""
        if self.launches:
            self.say(request)

    def show(self, tick: int, released_s: float | None) -> None:
        """Tell the launcher how far the run is, now and then."""
        if self.launcher is None or released_s is None:
            return
        now_s = time.monotonic()
        if now_s - self._shown_s >= SHOW_EVERY_S:
            self._shown_s = now_s
            self.say(f"{tick} {now_s - released_s:.6f}")
