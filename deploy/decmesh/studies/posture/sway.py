"""How much a body sways: rms, peak to peak, and the way of its centre of mass.

Peak-to-peak gain and power are two of COMTEST's four indicators for sines (V. Lippi et al.,
EUROBENCH): of the answer over the stimulus, whatever that is. The others are gain and phase.
"""

from typing import NamedTuple

import numpy as np

from decmesh.tabular.columns import Floats


class Sway(NamedTuple):
    """One angle while its support moves, over whole cycles."""

    rms_deg: float
    """About its mean."""
    peak_to_peak_deg: float
    peak_to_peak_gain: float
    """Peak to peak of the answer over that of the stimulus, in its unit."""
    power: float
    """Mean square of the answer over that of the stimulus: a lean that stays counts."""


def sway(stimulus: Floats, answer_deg: Floats) -> Sway:
    """Sum up an answer beside its stimulus, both (S,)."""
    return Sway(
        float(np.std(answer_deg)),
        float(np.ptp(answer_deg)),
        float(np.ptp(answer_deg) / np.ptp(stimulus)),
        float(np.mean(answer_deg**2) / np.mean(stimulus**2)),
    )


def path_m(places_m: Floats) -> float:
    """Length of the way through places, (S, 2)."""
    return float(np.linalg.norm(np.diff(places_m, axis=0), axis=1).sum())
