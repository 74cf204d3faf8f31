"""Sway measures: RMS, peak-to-peak amplitude and the path length of the centre of mass.

Peak-to-peak gain and power are two of COMTEST's four indices for sines (V. Lippi et al.,
EUROBENCH); the others are gain and phase. Both are ratios of output to stimulus, and are computed
here for any stimulus.
"""

from typing import NamedTuple

import numpy as np

from decmesh.tabular.columns import Floats


class Sway(NamedTuple):
    """The sway of one angle over whole cycles of the stimulus."""

    rms_deg: float
    """RMS about the mean."""
    peak_to_peak_deg: float
    peak_to_peak_gain: float
    """Peak-to-peak amplitude of the output, per unit of that of the stimulus."""
    power: float
    """Ratio of the mean squares of output and stimulus, which includes a constant lean."""


def sway(stimulus: Floats, output_deg: Floats) -> Sway:
    """Compute the sway measures of an output and its stimulus, both (S,)."""
    return Sway(
        float(np.std(output_deg)),
        float(np.ptp(output_deg)),
        float(np.ptp(output_deg) / np.ptp(stimulus)),
        float(np.mean(output_deg**2) / np.mean(stimulus**2)),
    )


def path_m(positions_m: Floats) -> float:
    """Return the length of the path through positions, (S, 2)."""
    return float(np.linalg.norm(np.diff(positions_m, axis=0), axis=1).sum())
