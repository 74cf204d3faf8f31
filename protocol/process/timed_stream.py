"""Reads and writes on a non-blocking file descriptor, which share one deadline.

Time in which this process is suspended does not count.
"""

import os
import select
from contextlib import suppress

from protocol.process.suspension import STEP_S_MAX, RunningClock

READ_BYTES = 4096


class TimedStream:
    """A descriptor that the caller owns. Methods raise OSError if its other end is gone."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._clock = RunningClock()
        self._deadline_s: float | None = None

    def start_timeout(self, timeout_s: float) -> None:
        """Set the deadline of the following calls."""
        self._deadline_s = self._clock.elapsed_s() + timeout_s

    def write(self, data: bytes) -> None:
        """Write as much as the deadline allows."""
        while data and self._wait([], [self._descriptor]):
            with suppress(BlockingIOError):
                data = data[os.write(self._descriptor, data) :]

    def read(self) -> bytes | None:
        """Return the next bytes, or None after the deadline."""
        while self._wait([self._descriptor], []):
            with suppress(BlockingIOError):
                if data := os.read(self._descriptor, READ_BYTES):
                    return data
                raise BrokenPipeError
        return None

    def _wait(self, reading: list[int], writing: list[int]) -> bool:
        """Wait until it is ready. Look once after the deadline."""
        while self._deadline_s is not None:
            wait_s = min(self._deadline_s - self._clock.elapsed_s(), STEP_S_MAX / 2)
            if wait_s <= 0:
                self._deadline_s = None
            if any(select.select(reading, writing, [], max(0.0, wait_s))):
                return True
        return False
