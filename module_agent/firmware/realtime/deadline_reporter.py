"""Rate-limited warnings about a board's deadline misses.

1. A warning gives the number of misses since the previous one, the worst lateness and the cause.
2. Warnings are at least 1 s apart. While the problem persists, the interval doubles up to 8 s.
3. If an iteration needs more CPU time than a period, the computation is the cause. Otherwise it
   started late or was interrupted. Only the plant measures why (`protocol.process.host_load`).
4. A gap in the observations that is long enough to stop the board from driving is reported in the
   same way, and attributed to the plant or the network.
"""

from collections.abc import Iterator
from typing import NamedTuple

INTERVAL_NS_MIN = 1_000_000_000
INTERVAL_NS_MAX = 8 * INTERVAL_NS_MIN
MS = 1e-6
"""Milliseconds per nanosecond."""


class IterationTiming(NamedTuple):
    """The timing of one completed loop iteration."""

    done_ns: int
    missed: int
    """Number of periods whose torque was late or not sent."""
    late_ns: int
    """Time from the end of the iteration's first period to its completion."""
    computing_ns: int
    """CPU time of the iteration."""
    silent_ns: int
    """Time since the latest observation arrived."""


class DeadlineReporter:
    """Collects one board's deadline misses into warnings for the user."""

    def __init__(self, *, period_ns: int, silent_ns_max: int) -> None:
        self.period_ns = period_ns
        self.silent_ns_max = silent_ns_max
        self.missed = 0
        """Total number of missed deadlines."""
        self._reported = 0
        self._since_ns: int | None = None
        self._interval_ns = INTERVAL_NS_MIN
        self._worst_ns = 0
        self._computing_ns = 0
        self._silent_ns = 0

    def add_iteration(self, iteration: IterationTiming) -> str | None:
        """Add a loop iteration. Return a warning if one is due."""
        self.missed += iteration.missed
        if iteration.missed:
            self._worst_ns = max(self._worst_ns, iteration.late_ns)
            self._computing_ns = max(self._computing_ns, iteration.computing_ns)
        if iteration.silent_ns > self.silent_ns_max:
            self._silent_ns = max(self._silent_ns, iteration.silent_ns)
        if self._since_ns is None:
            self._since_ns = iteration.done_ns
        since_ns = iteration.done_ns - self._since_ns
        if since_ns < self._interval_ns:
            return None
        lines = [*self._missed_lines(since_ns), *self._silent_lines()]
        self._interval_ns = (
            min(2 * self._interval_ns, INTERVAL_NS_MAX) if lines else INTERVAL_NS_MIN
        )
        self._reported, self._since_ns = self.missed, iteration.done_ns
        self._worst_ns = self._computing_ns = self._silent_ns = 0
        return "; ".join(lines) or None

    def _silent_lines(self) -> Iterator[str]:
        if self._silent_ns:
            yield (
                f"no observation for up to {self._silent_ns * MS:.0f} ms, and no torque "
                "meanwhile: the plant is stalled or unreachable"
            )

    def _missed_lines(self, since_ns: int) -> Iterator[str]:
        missed = self.missed - self._reported
        if not missed:
            return
        plural = "deadline" if missed == 1 else "deadlines"
        count = f"{missed} {plural} missed in the last {since_ns * 1e-9:.0f} s"
        if self._worst_ns == 0:
            yield f"{count}: the loop was on time, but skipped periods while the plant caught up"
            return
        if self._computing_ns >= self.period_ns:
            cause = (
                f"a loop iteration takes up to {self._computing_ns * MS:.1f} ms, but the period "
                f"is {self.period_ns * MS:g} ms; choose a lower --rate or rate_hz"
            )
        else:
            cause = "the loop started late or was interrupted"
        yield f"{count}, worst {self._worst_ns * MS:.1f} ms late: {cause}"
