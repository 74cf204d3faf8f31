"""Median and range, the only statistics that a handful of repeats supports."""

import statistics
from collections.abc import Sequence
from typing import NamedTuple


class Spread(NamedTuple):
    """Median, minimum, maximum and number of values."""

    median: float
    low: float
    high: float
    repeats: int

    def is_disjoint(self, other: Spread) -> bool:
        """Return whether the two ranges do not overlap."""
        return self.high < other.low or other.high < self.low


def spread(values: Sequence[float]) -> Spread:
    """Summarise repeats. Raises ValueError if there are none."""
    if not values:
        raise ValueError("nothing was measured")
    return Spread(statistics.median(values), min(values), max(values), len(values))
