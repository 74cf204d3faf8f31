"""A range of simulated time that selects part of a recording."""

from math import inf
from typing import NamedTuple

from decmesh.failure import FailedError
from decmesh.scenario.ticks import ticks_for
from protocol.process.exit_codes import ExitCode
from protocol.wire.frames import TICK_MAX

ALL_TICKS = range(TICK_MAX)
EXCERPT = "excerpt"
"""The termination reason of a time range that ends before the run does."""
IN_RANGE = "in the time range"
"""The words that mark a statement as one that need not hold for the whole run."""


class TimeRange(NamedTuple):
    """Seconds since the release: the start is included, the end is not. None means unbounded."""

    start_s: float | None = None
    end_s: float | None = None

    def ticks(self, tick_s: float) -> range:
        """Return the ticks that start within the range. Raises `FailedError` if there is none."""
        start_s, end_s = self.start_s or 0.0, inf if self.end_s is None else self.end_s
        if 0.0 <= start_s < end_s:
            first, end = (ticks_for(min(at, TICK_MAX * tick_s), tick_s) for at in (start_s, end_s))
            if first < end:
                return range(first, end)
        raise FailedError(
            ExitCode.BAD_INPUT,
            f"invalid time range {start_s:g} s to {end_s:g} s; the start must be at least 0 and"
            f" one tick ({tick_s:g} s) before the end",
        )


WHOLE_RUN = TimeRange()
