"""Whether a `Robot` has collapsed so far, cheaply enough to be asked in every tick."""

from collections.abc import Callable
from math import radians

import numpy as np

from decmesh.tabular.columns import Floats

MOVED_RAD = radians(5.0)
INTERVAL_MIN_S, INTERVAL_SHARE = 0.1, 0.05
"""The interval grows with the run, because each analysis reads all of it."""


class CollapseWatch:
    """Repeats the analysis of a run when a joint has moved or an interval has passed."""

    def __init__(self, angles_rad: Floats) -> None:
        self._time_s, self._angles_rad, self._collapsed = 0.0, angles_rad, False

    def collapsed(
        self, time_s: float, angles_rad: Floats, analyse: Callable[[], bool], *, final: bool
    ) -> bool:
        """Return the latest result of `analyse`, which is always current for a `final` state."""
        elapsed_s = time_s - self._time_s
        moved = np.abs(angles_rad - self._angles_rad).max() > MOVED_RAD
        due = elapsed_s >= max(INTERVAL_MIN_S, INTERVAL_SHARE * time_s)
        if elapsed_s > 0.0 and (final or moved or due):
            self._time_s, self._angles_rad, self._collapsed = time_s, angles_rad, analyse()
        return self._collapsed
