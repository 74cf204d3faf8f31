"""Growing sideways sway of a body on two legs, which the controlled variables hardly show.

The sway is the peak-to-peak sideways lean of the centre of mass, so a constant lean does not count.
Within a steady stretch of the run, it grows if it

- has a `large_growth` over windows of `WINDOW_S`, or
- rises in each third of the stretch, by `TOTAL_RATIO` in total, and ends above `SWAY_MIN_RAD`.
"""

from collections.abc import Iterator
from math import degrees, radians

import numpy as np

from decmesh.metrics.posture.growing_sway import (
    STEADY_RATIO,
    SwayGrowth,
    large_growth,
    steady_stretches,
)
from decmesh.metrics.posture.indices import Samples
from decmesh.metrics.posture.stance import sideways_lean_rad
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats

WINDOW_S = 2.0
"""Near its stability limit, a body takes several seconds for one swing."""
SWAY_MIN_RAD, TOTAL_RATIO = radians(0.5), 2.0


def growing_sideways_sway(run: Trajectory, samples: Samples) -> SwayGrowth | None:
    """Return the first growth in a run with two legs, or None."""
    return next(_growths(run, samples), None) if run.stance is not None else None


def peak_to_peak(values: Floats, parts: int) -> Floats:
    """Return the range of the values in each of so many equal parts."""
    return np.array([np.ptp(part) for part in np.array_split(values, parts)])


def _growths(run: Trajectory, samples: Samples) -> Iterator[SwayGrowth]:
    lean_rad = sideways_lean_rad(run, samples.states)
    for from_s, until_s, period_s in steady_stretches(run):
        length_s = until_s - from_s
        windows = int(length_s / max(WINDOW_S, period_s))
        values_rad = lean_rad[slice(*np.searchsorted(samples.times_s, (from_s, until_s)))]
        if length_s < max(2 * WINDOW_S, 3 * period_s) or len(values_rad) <= windows:
            continue
        for parts, rule in ((windows, large_growth), (3, _steady_growth)):
            sways_rad = peak_to_peak(values_rad, parts)
            if found := rule(sways_rad):
                low, high = found
                yield SwayGrowth(
                    round(from_s + low * length_s / parts, 2),
                    degrees(sways_rad[low]),
                    round(from_s + (high + 1) * length_s / parts, 2),
                    degrees(sways_rad[high]),
                )


def _steady_growth(sways_rad: Floats) -> tuple[int, int] | None:
    first, middle, last = sways_rad
    limit_rad = max(TOTAL_RATIO * first, STEADY_RATIO * middle, SWAY_MIN_RAD)
    return (0, 2) if first < middle and last >= limit_rad else None
