"""Growing sideways sway of a body on two legs, which the controlled variables hardly show.

The sway is the peak-to-peak sideways lean of the centre of mass, so a constant lean does not count.
The rules are those of `growing_sway`. A swing is slow, so windows and parts are longer.
"""

from collections.abc import Iterator
from math import degrees, radians

import numpy as np

from decmesh.metrics.posture.growing_sway import (
    LARGE_RAD,
    SwayGrowth,
    doubles_steadily,
    large_growth,
)
from decmesh.metrics.posture.indices import Samples
from decmesh.metrics.posture.stance import sideways_lean_rad
from decmesh.metrics.posture.steady_stretches import steady_stretches
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats

WINDOW_S = 2.0
"""Near its stability limit, a body takes several seconds for one swing."""
SMALL_RAD, PARTS = radians(0.5), 3


def growing_sideways_sway(
    run: Trajectory, samples: Samples, only_from_rad: float | None = None
) -> SwayGrowth | None:
    """Like `growing_sway`, for a run with two legs."""
    return next(_growths(run, samples, only_from_rad), None) if run.stance is not None else None


def peak_to_peak(values: Floats, parts: int) -> Floats:
    """Return the range of the values in each of so many equal parts."""
    return np.array([np.ptp(part) for part in np.array_split(values, parts)])


def _growths(
    run: Trajectory, samples: Samples, only_from_rad: float | None
) -> Iterator[SwayGrowth]:
    lean_rad = sideways_lean_rad(run, samples.states)
    for from_s, until_s, period_s in steady_stretches(run):
        length_s = until_s - from_s
        windows = int(length_s / max(WINDOW_S, period_s))
        values_rad = lean_rad[slice(*np.searchsorted(samples.times_s, (from_s, until_s)))]
        if length_s < max(2 * WINDOW_S, 3 * period_s) or len(values_rad) <= windows:
            continue
        sways_rad = peak_to_peak(values_rad, windows)
        found = large_growth(sways_rad, only_from_rad or LARGE_RAD)
        if found is None and only_from_rad is None:
            sways_rad = peak_to_peak(values_rad, PARTS)
            found = (0, PARTS - 1) if doubles_steadily(sways_rad, 1.0, SMALL_RAD) else None
        if found:
            low, high = found
            yield SwayGrowth(
                round(from_s + low * length_s / len(sways_rad), 2),
                degrees(sways_rad[low]),
                round(from_s + (high + 1) * length_s / len(sways_rad), 2),
                degrees(sways_rad[high]),
            )
