"""The frequency response of posture: what a body does of what its support does, by frequency.

The estimator is the one of COMTEST, the benchmark of posture of EUROBENCH (V. Lippi, T. Mergner
et al.), and before it of Peterka (J. Neurophysiol. 88, 2002):

    H = mean(conj(X) Y) / mean(|X|^2)
    coherence = |mean(conj(X) Y)|^2 / (mean(|X|^2) mean(|Y|^2))

X and Y are the discrete Fourier transforms of stimulus and answer, one per cycle of the stimulus.
Means are over cycles and over the harmonics of a band. A pseudorandom ternary sequence (PRTS) has
power in its odd harmonics only, less and less of it, so bands become wider with frequency.

Rule: the first cycle does not count; in it the body only gets used to the stimulus.
"""

from collections.abc import Sequence
from math import ceil
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from decmesh.tabular.columns import Floats

Complexes = NDArray[np.complex128]
Band = tuple[int, ...]
"""Harmonics of a cycle, 1 being one period in a cycle."""

CYCLES_MIN = 2
"""The one that does not count, and one that does."""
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
"""COMTEST's eleven, of the 80-state sequence: the first odd harmonic, the second, two more, ..."""
SHORT_CYCLE_S = 20.0
"""In which the 80-state sequence turns a support: its bands are around 0.05 to 2.2 Hz."""


class FrequencyResponse(NamedTuple):
    """How an answer follows a stimulus, for each of B bands."""

    frequencies_hz: Floats
    """Centres of the bands, (B,)."""
    response: Complexes
    """H, in units of the answer per unit of the stimulus, (B,)."""
    coherence: Floats
    """Share of the answer that follows the stimulus, 0 to 1, (B,)."""

    @property
    def gain(self) -> Floats:
        """The magnitude of H."""
        return np.abs(self.response)

    @property
    def phase_deg(self) -> Floats:
        """The phase of H, positive where the answer leads; without jumps from band to band.

        Within half a turn of 0 where the coherence is highest.
        """
        turned_deg = np.degrees(np.unwrap(np.angle(self.response)))
        surest = int(np.argmax(np.nan_to_num(self.coherence)))
        whole_turns_deg = 360.0 * np.round(turned_deg[surest] / 360.0)
        phase_deg: Floats = turned_deg - whole_turns_deg
        return phase_deg


def frequency_response(
    stimulus: Floats, answer: Floats, *, cycle_s: float, cycles: int, bands: Sequence[Band] = BANDS
) -> FrequencyResponse:
    """Estimate H from whole cycles of a stimulus and of what answers it, both (cycles * n,).

    A stimulus without power in a band has no response there: not a number.
    """
    assert cycles >= CYCLES_MIN, "the first cycle does not count"
    x, y = _spectra(stimulus, cycles), _spectra(answer, cycles)
    with np.errstate(divide="ignore", invalid="ignore"):
        cross = _band_means(np.conj(x) * y, bands)
        stimulus_power = _band_means(np.abs(x) ** 2, bands)
        answer_power = _band_means(np.abs(y) ** 2, bands)
        coherence = np.abs(cross) ** 2 / (stimulus_power.real * answer_power.real)
        return FrequencyResponse(centres_hz(bands, cycle_s), cross / stimulus_power, coherence)


def centres_hz(bands: Sequence[Band], cycle_s: float) -> Floats:
    """Mean frequency of each band, (B,)."""
    return np.array([np.mean(band) / cycle_s for band in bands])


def bands_of_long_cycle(cycle_s: float) -> tuple[Band, ...]:
    """The odd harmonics of a longer sequence that lie in COMTEST's bands, so that they compare.

    A band reaches to half way to the next odd harmonic of the 80-state sequence, to both sides.
    With Peterka's 242 states in 60.5 s there are three times as many harmonics in each.
    """
    ratio = cycle_s / SHORT_CYCLE_S
    assert ratio >= 1.0, "a shorter cycle leaves bands empty"
    return tuple(_odd(ratio * (band[0] - 1), ratio * (band[-1] + 1)) for band in BANDS)


def _odd(low: float, high: float) -> Band:
    """Odd numbers from low up to, not including, high."""
    return tuple(n for n in range(ceil(low), ceil(high)) if n % 2 == 1)


def _spectra(values: Floats, cycles: int) -> Complexes:
    """One transform for each cycle that counts, (cycles - 1, n / 2 + 1)."""
    per_cycle = values.reshape(cycles, -1)[1:]
    spectra: Complexes = np.fft.rfft(per_cycle, axis=1)
    return spectra


def _band_means(spectra: Complexes | Floats, bands: Sequence[Band]) -> Complexes:
    return np.array([np.mean(spectra[:, list(band)]) for band in bands], dtype=np.complex128)
