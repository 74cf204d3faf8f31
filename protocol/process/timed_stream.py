"""Reads and writes on a non-blocking file descriptor, which share one wall-clock deadline."""

import os
import select
import time
from contextlib import suppress

READ_BYTES = 4096


class TimedStream:
    """A descriptor that the caller owns. Methods raise OSError if its other end is gone."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._deadline_s: float | None = None

    def start_timeout(self, timeout_s: float) -> None:
        """Set the deadline of the following calls."""
        self._deadline_s = time.monotonic() + timeout_s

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
        """Wait until it is ready. Look once after the deadline, in case this process was paused."""
        if self._deadline_s is None:
            return False
        remaining_s = self._deadline_s - time.monotonic()
        if remaining_s <= 0:
            self._deadline_s = None
        return any(select.select(reading, writing, [], max(0.0, remaining_s)))
