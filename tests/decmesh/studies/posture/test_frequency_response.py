"""The estimator: a known linear system is found again; bands are COMTEST's as they are printed."""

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
from protocol.robot.stimuli import prts_places

CENTRES_HZ = [0.05, 0.15, 0.30, 0.40, 0.55, 0.70, 0.90, 1.10, 1.35, 1.75, 2.20]
RATE_HZ = 100


def prts(cycles: int, state_s: float = 0.25) -> Floats:
    """The 80-state sequence, sampled, over and over."""
    places = np.array(prts_places(80), dtype=float)
    per_state = round(state_s * RATE_HZ)
    one = np.interp(np.arange(80 * per_state) / per_state, np.arange(81), places)
    return np.tile(one, cycles)


def test_the_bands_are_the_printed_ones() -> None:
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


def test_a_gain_and_a_delay_are_found_again() -> None:
    """y(t) = 0.8 x(t - 0.1 s): the gain is the same everywhere, the phase goes with frequency.

    Single harmonics are exact. In a band of several the phases of a delay differ, so that their
    mean is a little shorter, and the coherence with it; harmonics with more power count more.
    """
    x = prts(cycles=3)
    found = frequency_response(x, 0.8 * np.roll(x, 10), cycle_s=20.0, cycles=3)
    assert np.allclose(found.gain[:2], 0.8, rtol=1e-9)
    assert np.allclose(found.coherence[:2], 1.0)
    assert np.allclose(found.gain, 0.8, rtol=0.02)
    assert np.allclose(found.phase_deg, -360.0 * 0.1 * found.frequencies_hz, atol=3.5)
    assert found.phase_deg[-1] < -70.0


def test_h_is_the_mean_of_cross_spectra_over_that_of_power() -> None:
    """Against the sums written out, for a band of two harmonics and two cycles that count."""
    chance = np.random.default_rng(7)
    x, y = chance.normal(size=(2, 3 * 40))
    found = frequency_response(x, y, cycle_s=4.0, cycles=3, bands=[(1, 3)])
    turns = np.exp(-1j * tau * np.outer((1, 3), np.arange(40)) / 40)
    spectra_x = [turns @ x[40 * n : 40 * (n + 1)] for n in (1, 2)]
    spectra_y = [turns @ y[40 * n : 40 * (n + 1)] for n in (1, 2)]
    cross = sum(np.vdot(a, b) for a, b in zip(spectra_x, spectra_y, strict=True))
    power_x = sum(np.vdot(a, a).real for a in spectra_x)
    power_y = sum(np.vdot(b, b).real for b in spectra_y)
    assert np.isclose(found.response[0], cross / power_x)
    assert np.isclose(found.coherence[0], abs(cross) ** 2 / (power_x * power_y))
    assert found.frequencies_hz[0] == 0.5


def test_the_first_cycle_does_not_count() -> None:
    x = prts(cycles=3)
    y = 0.5 * x
    y[: len(y) // 3] += 1000.0 * np.random.default_rng(1).normal(size=len(y) // 3)
    found = frequency_response(x, y, cycle_s=20.0, cycles=3)
    assert np.allclose(found.response, 0.5)


def test_what_has_nothing_to_do_with_the_stimulus_has_little_coherence() -> None:
    cycles = 40
    x = prts(cycles)
    y = np.random.default_rng(3).normal(size=len(x))
    found = frequency_response(x, y, cycle_s=20.0, cycles=cycles)
    assert found.coherence.max() < 0.3


def test_no_power_in_the_stimulus_is_no_number_and_no_warning() -> None:
    found = frequency_response(np.zeros(400), np.ones(400), cycle_s=4.0, cycles=2, bands=[(1,)])
    assert np.isnan(found.gain[0])


def test_one_cycle_is_not_enough() -> None:
    with pytest.raises(AssertionError):
        frequency_response(np.zeros(400), np.zeros(400), cycle_s=4.0, cycles=1)


def test_phases_begin_within_half_a_turn_where_there_is_an_answer() -> None:
    """A first band of noise does not lift all others by a turn."""
    frequencies_hz = np.array([0.05, 0.15, 0.3, 0.4])
    answers = np.array([np.exp(2.8j), np.exp(-0.9j), np.exp(-2.0j), np.exp(-3.5j)])
    found = FrequencyResponse(frequencies_hz, answers, np.array([0.4, 1.0, 0.9, 0.9]))
    assert np.allclose(np.radians(found.phase_deg[1:]), [-0.9, -2.0, -3.5])
