"""The frequency response from the motion of a support to the sway of a body.

The estimator is that of COMTEST, the posture benchmark of EUROBENCH (V. Lippi, T. Mergner et al.),
which follows Peterka (J. Neurophysiol. 88, 2002):

    H = mean(conj(X) Y) / mean(|X|^2)
    coherence = |mean(conj(X) Y)|^2 / (mean(|X|^2) mean(|Y|^2))

X and Y are the discrete Fourier transforms of stimulus and output, one per cycle of the stimulus.
Means are over cycles and over the harmonics of a band. A pseudorandom ternary sequence (PRTS) has
power only in its odd harmonics. That power decreases with frequency, so the bands become wider.

The first cycle is discarded, because it contains the transient.
"""

from collections.abc import Sequence
from math import ceil
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from decmesh.tabular.columns import Floats

Complexes = NDArray[np.complex128]
Band = tuple[int, ...]
"""Harmonic numbers; harmonic 1 has one period per cycle."""

CYCLES_MIN = 2
"""One discarded cycle and one evaluated cycle."""
_ODD = (
    (1, 1),
    (2, 2),
    (3, 4),
    (4, 5),
    (5, 7),
    (6, 9),
    (8, 11),
    (10, 13),
    (12, 16),
    (16, 20),
    (20, 25),
)
BANDS: tuple[Band, ...] = tuple(tuple(range(2 * first - 1, 2 * last, 2)) for first, last in _ODD)
"""COMTEST's eleven bands of odd harmonics of the 80-state sequence."""
SHORT_CYCLE_S = 20.0
"""The period of the 80-state sequence, whose bands are centred on 0.05 to 2.2 Hz."""


class FrequencyResponse(NamedTuple):
    """The response of an output to a stimulus in each of B bands."""

    frequencies_hz: Floats
    """Centres of the bands, (B,)."""
    response: Complexes
    """H, in units of the output per unit of the stimulus, (B,)."""
    coherence: Floats
    """Fraction of the output's power that the stimulus explains, 0 to 1, (B,)."""

    @property
    def gain(self) -> Floats:
        """The magnitude of H."""
        return np.abs(self.response)

    @property
    def phase_deg(self) -> Floats:
        """The phase of H, unwrapped across the bands; positive where the output leads.

        It is within 180 degrees of 0 in the band with the highest coherence.
        """
        unwrapped_deg = np.degrees(np.unwrap(np.angle(self.response)))
        most_coherent = int(np.argmax(np.nan_to_num(self.coherence)))
        whole_turns_deg = 360.0 * np.round(unwrapped_deg[most_coherent] / 360.0)
        phase_deg: Floats = unwrapped_deg - whole_turns_deg
        return phase_deg


def frequency_response(
    stimulus: Floats, output: Floats, *, cycle_s: float, cycles: int, bands: Sequence[Band] = BANDS
) -> FrequencyResponse:
    """Estimate H from whole cycles of a stimulus and an output, both (cycles * n,).

    The response is NaN in a band in which the stimulus has no power.
    """
    assert cycles >= CYCLES_MIN, "the first cycle does not count"
    x, y = _spectra(stimulus, cycles), _spectra(output, cycles)
    with np.errstate(divide="ignore", invalid="ignore"):
        cross = _band_means(np.conj(x) * y, bands)
        stimulus_power = _band_means(np.abs(x) ** 2, bands)
        output_power = _band_means(np.abs(y) ** 2, bands)
        coherence = np.abs(cross) ** 2 / (stimulus_power.real * output_power.real)
        return FrequencyResponse(centres_hz(bands, cycle_s), cross / stimulus_power, coherence)


def centres_hz(bands: Sequence[Band], cycle_s: float) -> Floats:
    """Return the mean frequency of each band, (B,)."""
    return np.array([np.mean(band) / cycle_s for band in bands])


def bands_of_long_cycle(cycle_s: float) -> tuple[Band, ...]:
    """Group the odd harmonics of a longer sequence into COMTEST's bands, for comparison.

    On both sides, a band extends halfway to the next odd harmonic of the 80-state sequence. With
    Peterka's 242 states in 60.5 s, each band has three times as many harmonics.
    """
    ratio = cycle_s / SHORT_CYCLE_S
    assert ratio >= 1.0, "a shorter cycle leaves bands empty"
    return tuple(_odd(ratio * (band[0] - 1), ratio * (band[-1] + 1)) for band in BANDS)


def _odd(low: float, high: float) -> Band:
    """Return the odd numbers n with low <= n < high."""
    return tuple(n for n in range(ceil(low), ceil(high)) if n % 2 == 1)


def _spectra(values: Floats, cycles: int) -> Complexes:
    """Return the transform of each cycle except the first, (cycles - 1, n / 2 + 1)."""
    per_cycle = values.reshape(cycles, -1)[1:]
    spectra: Complexes = np.fft.rfft(per_cycle, axis=1)
    return spectra


def _band_means(spectra: Complexes | Floats, bands: Sequence[Band]) -> Complexes:
    return np.array([np.mean(spectra[:, list(band)]) for band in bands], dtype=np.complex128)
