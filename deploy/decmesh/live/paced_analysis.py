"""Background analysis of a running robot's spool, for a limited share of the time."""

import time
from collections.abc import Callable
from math import inf
from threading import Thread

PAUSE_FACTOR = 4.0
"""The pause after an analysis, in multiples of its duration."""


class PacedAnalysis:
    """Runs one analysis at a time in a thread. The caller serialises `start_if_idle`."""

    def __init__(self, analyse: Callable[[], None]) -> None:
        self._analyse = analyse
        self._idle_from_s = -inf
        """In wall time; infinite during an analysis."""

    def start_if_idle(self) -> bool:
        """Start an analysis unless the last one or its pause lasts, and return whether it did."""
        if time.monotonic() < self._idle_from_s:
            return False
        self._idle_from_s = inf
        Thread(target=self._run, name="analysis", daemon=True).start()
        return True

    def _run(self) -> None:
        start_s = time.monotonic()
        self._analyse()
        now_s = time.monotonic()
        self._idle_from_s = now_s + PAUSE_FACTOR * (now_s - start_s)
