"""The measurements of one link, in any file format."""

from bisect import bisect
from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

SAMPLES_MAX = 100_000


class Sample(NamedTuple):
    """The state of a link until the next sample."""

    time_s: float
    """Counted from the first sample."""
    delay_ms: float
    """One way."""
    loss: float


class Trace(NamedTuple):
    """Samples in order of time."""

    samples: tuple[Sample, ...]
    duration_s: float | None = None
    """The time after which the trace repeats; None if its last sample lasts."""
    notes: tuple[str, ...] = ()
    """The assumptions with which the file was read."""
    advice: tuple[str, ...] = ()
    """The caveats on a log, with a better command. Unlike `notes`, never a Python warning."""

    def from_time(self, start_s: float) -> Trace:
        """Return the trace from `start_s` on. If it repeats, the earlier part follows its end."""
        if not start_s:
            return self
        first = bisect(self.samples, start_s, key=lambda sample: round(sample.time_s, 9)) - 1
        parts = [(self.samples[first + 1 :], -start_s)]
        if self.duration_s:
            earlier = (each for each in self.samples if round(each.time_s, 9) < start_s)
            parts.append((tuple(earlier), self.duration_s - start_s))
        shifted = (
            Sample(round(time_s + shift_s, 9), delay_ms, loss)
            for samples, shift_s in parts
            for time_s, delay_ms, loss in samples
        )
        return self._replace(samples=(self.samples[first]._replace(time_s=0.0), *shifted))


def median_low(values: Sequence[float]) -> float:
    """Return the middle value, or the lower of the two. Nothing is rounded."""
    return sorted(values)[(len(values) - 1) // 2]


def repeating(samples: Sequence[Sample], notes: Sequence[str]) -> Trace:
    """Return a trace whose last sample lasts for the median interval."""
    intervals_s = [later.time_s - earlier.time_s for earlier, later in pairwise(samples)]
    duration_s = samples[-1].time_s + median_low(intervals_s) if intervals_s else None
    return Trace(tuple(samples), duration_s, tuple(notes))
