"""The estimator recovers a known linear system, and its bands match COMTEST's published ones."""

from math import tau

import numpy as np
import pytest

from decmesh.studies.posture.frequency_response import (
    BANDS,
    SHORT_CYCLE_S,
    FrequencyResponse,
    bands_of_long_cycle,
    centres_hz,
    frequency_response,
)
from decmesh.tabular.columns import Floats
from protocol.robot.stimuli import prts_positions

CENTRES_HZ = [0.05, 0.15, 0.30, 0.40, 0.55, 0.70, 0.90, 1.10, 1.35, 1.75, 2.20]
RATE_HZ = 100


def prts(cycles: int, state_s: float = 0.25) -> Floats:
    """Return several cycles of the sampled 80-state sequence."""
    positions = np.array(prts_positions(80), dtype=float)
    per_state = round(state_s * RATE_HZ)
    cycle = np.interp(np.arange(80 * per_state) / per_state, np.arange(81), positions)
    return np.tile(cycle, cycles)


def test_bands_match_the_published_ones() -> None:
    assert np.allclose(centres_hz(BANDS, SHORT_CYCLE_S), CENTRES_HZ)
    assert [len(band) for band in BANDS] == [1, 1, 2, 2, 3, 4, 4, 4, 5, 5, 6]
    assert BANDS[-1][-1] / SHORT_CYCLE_S == 2.45


def test_a_translation_of_half_the_period_has_twice_the_frequencies() -> None:
    assert np.allclose(centres_hz(BANDS, 10.0), 2.0 * np.array(CENTRES_HZ))


def test_a_longer_sequence_has_the_same_bands_with_more_harmonics() -> None:
    assert bands_of_long_cycle(SHORT_CYCLE_S) == BANDS
    peterka = bands_of_long_cycle(60.5)
    assert np.allclose(centres_hz(peterka, 60.5), CENTRES_HZ, rtol=0.01)
    assert [len(band) for band in peterka] == [3, 3, 6, 6, 9, 12, 12, 12, 15, 15, 19]
    assert all(n % 2 == 1 for band in peterka for n in band)


def test_gain_and_delay_are_recovered() -> None:
    """For y(t) = 0.8 x(t - 0.1 s), the gain is constant and the phase lag grows with frequency.

    Single harmonics are exact. Within a band of several, the phases of a delay differ, which
    slightly reduces the mean's magnitude and the coherence. Harmonics with more power weigh more.
    """
    x = prts(cycles=3)
    estimate = frequency_response(x, 0.8 * np.roll(x, 10), cycle_s=20.0, cycles=3)
    assert np.allclose(estimate.gain[:2], 0.8, rtol=1e-9)
    assert np.allclose(estimate.coherence[:2], 1.0)
    assert np.allclose(estimate.gain, 0.8, rtol=0.02)
    assert np.allclose(estimate.phase_deg, -360.0 * 0.1 * estimate.frequencies_hz, atol=3.5)
    assert estimate.phase_deg[-1] < -70.0


def test_response_is_mean_cross_spectrum_over_mean_stimulus_power() -> None:
    """The reference is the explicit sums, for a band of two harmonics and two evaluated cycles."""
    rng = np.random.default_rng(7)
    x, y = rng.normal(size=(2, 3 * 40))
    estimate = frequency_response(x, y, cycle_s=4.0, cycles=3, bands=[(1, 3)])
    basis = np.exp(-1j * tau * np.outer((1, 3), np.arange(40)) / 40)
    spectra_x = [basis @ x[40 * n : 40 * (n + 1)] for n in (1, 2)]
    spectra_y = [basis @ y[40 * n : 40 * (n + 1)] for n in (1, 2)]
    cross = sum(np.vdot(a, b) for a, b in zip(spectra_x, spectra_y, strict=True))
    power_x = sum(np.vdot(a, a).real for a in spectra_x)
    power_y = sum(np.vdot(b, b).real for b in spectra_y)
    assert np.isclose(estimate.response[0], cross / power_x)
    assert np.isclose(estimate.coherence[0], abs(cross) ** 2 / (power_x * power_y))
    assert estimate.frequencies_hz[0] == 0.5


def test_first_cycle_is_discarded() -> None:
    x = prts(cycles=3)
    y = 0.5 * x
    y[: len(y) // 3] += 1000.0 * np.random.default_rng(1).normal(size=len(y) // 3)
    estimate = frequency_response(x, y, cycle_s=20.0, cycles=3)
    assert np.allclose(estimate.response, 0.5)


def test_uncorrelated_output_has_low_coherence() -> None:
    cycles = 40
    x = prts(cycles)
    y = np.random.default_rng(3).normal(size=len(x))
    estimate = frequency_response(x, y, cycle_s=20.0, cycles=cycles)
    assert estimate.coherence.max() < 0.3


def test_stimulus_without_power_gives_nan_without_a_warning() -> None:
    estimate = frequency_response(np.zeros(400), np.ones(400), cycle_s=4.0, cycles=2, bands=[(1,)])
    assert np.isnan(estimate.gain[0])


def test_one_cycle_is_not_enough() -> None:
    with pytest.raises(AssertionError):
        frequency_response(np.zeros(400), np.zeros(400), cycle_s=4.0, cycles=1)


def test_phase_is_anchored_at_the_most_coherent_band() -> None:
    """A noisy first band does not shift all other phases by 360 degrees."""
    frequencies_hz = np.array([0.05, 0.15, 0.3, 0.4])
    responses = np.array([np.exp(2.8j), np.exp(-0.9j), np.exp(-2.0j), np.exp(-3.5j)])
    estimate = FrequencyResponse(frequencies_hz, responses, np.array([0.4, 1.0, 0.9, 0.9]))
    assert np.allclose(np.radians(estimate.phase_deg[1:]), [-0.9, -2.0, -3.5])
