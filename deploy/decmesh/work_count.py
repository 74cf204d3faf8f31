"""The work that a progress bar counts, including that of unfinished runs in other processes.

One run can take minutes, as the follow-up of emulated chips does. It therefore gets a `TickMeter`:
a counter in a mapped file, which workers and forks on this machine share with the bar. A run on
another host counts when it has finished. No result depends on a meter.

Only the run knows whether its follow-up is extended. It then adds the most that it may still
simulate to the bar's total, and whatever it has not needed is removed when it ends.
"""

import mmap
import os
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from tempfile import NamedTemporaryFile
from typing import IO, Any

METERS_MAX = 512
METER_BYTES = 16
"""Two counters: the ticks so far, and the limit of an extended run."""
REDRAW_S = 0.2
SAMPLE_S = 0.5
"""The shortest time between two samples for the estimate of the time left."""


class TickMeter:
    """The ticks that one run has simulated. With a file, it can be sent to a worker."""

    def __init__(self, path: str | None = None, row: int = 0) -> None:
        self._path, self.row = path, row
        memory = mmap.mmap(-1, METERS_MAX * METER_BYTES)
        if path is not None:
            with suppress(OSError, ValueError), open(path, "r+b") as file:  # noqa: PTH123
                memory = mmap.mmap(file.fileno(), METERS_MAX * METER_BYTES)
        self._counters = memoryview(memory)[row * METER_BYTES :].cast("q")
        self.redraw: Callable[[], None] = lambda: None

    def __reduce__(self) -> tuple[Any, ...]:
        """A worker opens the file before the run, so it is not taken for an input of that run."""
        return TickMeter, (self._path, self.row)

    @property
    def ticks(self) -> int:
        """The count."""
        return self._counters[0]

    @ticks.setter
    def ticks(self, ticks: int) -> None:
        self._counters[0] = ticks

    @property
    def limit_ticks(self) -> int:
        """The count that an extended run can reach; 0 for any other run."""
        return self._counters[1]

    @limit_ticks.setter
    def limit_ticks(self, ticks: int) -> None:
        self._counters[1] = ticks


_meter: ContextVar[TickMeter | None] = ContextVar("meter", default=None)


@contextmanager
def metered(meter: TickMeter | None) -> Iterator[None]:
    """Count the ticks of all simulations in this block, and in its forks."""
    with _meter.set(meter):
        yield


def count_ticks(ticks: int) -> None:
    """Add simulated ticks to the meter of the enclosing `metered`, if there is one."""
    if (meter := _meter.get()) is not None:
        meter.ticks += ticks
        meter.redraw()


def expect_ticks(ticks: int) -> None:
    """Report that the run in the enclosing `metered` is extended by up to so many ticks."""
    if (meter := _meter.get()) is not None:
        meter.limit_ticks = meter.ticks + ticks
        meter.redraw()


def redraw_bar() -> None:
    """Show the ticks that a fork has counted in the enclosing `metered`, while waiting for it."""
    if (meter := _meter.get()) is not None:
        meter.redraw()


class WorkCount:
    """The finished and the expected work of one bar. Calling it adds finished work."""

    def __init__(self, total: float, on_change: Callable[[], object] = lambda: None) -> None:
        self._total, self._on_change = total, on_change
        self._finished = self._highest = 0.0
        self._running: dict[TickMeter, int] = {}
        self._file: IO[bytes] | None = None
        self.is_polled = False
        """Whether a display reads `done` by itself. Only then do runs get meters."""
        self.status = ""
        """A line that a terminal shows instead of the bar, while the work cannot begin."""

    def __call__(self, amount: float) -> None:
        """Add finished work."""
        self._finished += amount
        self._on_change()

    def expect(self, amount: float) -> None:
        """Add work to the total. A negative amount removes work that is no longer needed."""
        self._total += amount

    @property
    def total(self) -> float:
        """The expected work, with the running extensions. Another thread may read it."""
        running = self._running.copy().items()
        return self._total + sum(max(meter.limit_ticks - ticks, 0) for meter, ticks in running)

    @property
    def done(self) -> float:
        """The finished work and the ticks of the running meters. Another thread may read it."""
        finished = self._finished  # First, so that a run that ends now is not counted twice.
        running = sum(_counted(meter, ticks) for meter, ticks in self._running.copy().items())
        self._highest = max(self._highest, finished + running)
        return min(self._highest, self.total)

    def start_run(self, ticks: int) -> TickMeter | None:
        """Return a meter that counts for up to so many ticks, if the bar can show one."""
        if not self.is_polled:
            return None
        used = {meter.row for meter in self._running}
        row = next((row for row in range(METERS_MAX) if row not in used), None)
        if row is None or (path := self._meters_path()) is None:
            return None
        meter = TickMeter(path, row)
        meter.ticks, meter.limit_ticks, self._running[meter] = 0, 0, ticks
        return meter

    @contextmanager
    def local_run(self, ticks: int) -> Iterator[TickMeter]:
        """Count the block as a run of this process and its forks, unless it raises an exception.

        Its meter has no file to leave behind. It redraws the bar, because a process with a thread
        for that could not fork.
        """
        meter, pid, due_s = TickMeter(), os.getpid(), 0.0

        def redraw() -> None:
            nonlocal due_s
            if os.getpid() == pid and time.monotonic() >= due_s:
                due_s = time.monotonic() + REDRAW_S
                self._on_change()

        meter.redraw = redraw
        self._running[meter] = ticks
        with metered(meter):
            yield meter
        self.end_run(meter, ticks)

    def end_run(self, meter: TickMeter | None, ticks: int) -> None:
        """Replace a meter by the finished work of its run."""
        added = 0
        if meter is not None:
            added = max(_counted(meter, ticks) - ticks, 0)
            self.expect(added)
            self._running.pop(meter, None)
        self(ticks + added)

    def close(self) -> None:
        """Remove the file of the meters."""
        self.is_polled = False
        if self._file is not None:
            with suppress(OSError):
                self._file.close()

    def _meters_path(self) -> str | None:
        """If the file cannot be written, only finished runs count."""
        if self._file is None:
            try:
                self._file = NamedTemporaryFile(prefix="decmesh-progress-")  # noqa: SIM115
                self._file.write(bytes(METERS_MAX * METER_BYTES))
                self._file.flush()
            except OSError:
                self.close()
                return None
        return self._file.name


def _counted(meter: TickMeter, ticks: int) -> int:
    """Return the work of a run whose share of the bar is `ticks`, unless it is extended."""
    return min(meter.ticks, max(ticks, meter.limit_ticks))


class TimeLeft:
    """An estimate from the speed in the later half of the time so far.

    It forgets a slow start and the stored results of a resumed command, and needs no frequent
    updates.
    """

    def __init__(self, started_s: float) -> None:
        self._started_s = started_s
        self._samples = deque([(started_s, 0.0)])
        """Times at which the work had advanced, with the work done."""

    def estimate_s(self, now_s: float, done: float, total: float) -> float | None:
        """Take a sample, and return the time left; None before any progress."""
        samples = self._samples
        if done > samples[-1][1] and now_s - samples[-1][0] >= SAMPLE_S:
            samples.append((now_s, done))
        middle_s = 0.5 * (self._started_s + samples[-1][0])
        while len(samples) > 2 and samples[1][0] <= middle_s:  # noqa: PLR2004
            samples.popleft()
        first_s, first_done = samples[0]
        if done <= first_done or now_s - self._started_s < SAMPLE_S:
            return None
        return max(total - done, 0.0) * (now_s - first_s) / (done - first_done)
