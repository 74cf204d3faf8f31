"""The published DEC equations of a single pendulum reproduce their published response.

The expected values come from a public DEC model, with the benchmark's own stimulus and estimator.
The sequence starts at its 913th sample and runs for three cycles. The stimulus is scaled by its
maximum instead of its range, which gives 1.0045 instead of 1 degree peak to peak. It is also
delayed by four samples, the time by which that platform lags its commands.
"""

from itertools import pairwise

import numpy as np
import pytest
from scipy.integrate import solve_ivp

from decmesh.studies.posture.frequency_response import FrequencyResponse, frequency_response
from decmesh.tabular.columns import Floats
from protocol.robot.stimuli import prts_positions
from tests.decmesh.studies.posture import theory
from tests.decmesh.studies.posture.theory import pendulum_sway_deg, sensed_rate_deg_s

GAINS = {
    0.5: [1.674, 1.963, 2.367, 2.591, 2.156, 1.524, 0.824, 0.499, 0.319, 0.172, 0.100],
    1.0: [1.555, 1.826, 2.197, 2.405, 2.003, 1.414, 0.766, 0.464, 0.297, 0.159, 0.093],
    4.0: [1.354, 1.589, 1.912, 2.092, 1.742, 1.230, 0.667, 0.404, 0.257, 0.139, 0.081],
}
PHASES_DEG = [13.2, -6.0, -29.3, -55.3, -90.3, -116.7, -142.3, -153.7, -160.7, -169.8, -172.6]
"""Phases for a tilt of 1 degree peak to peak."""
STEP_S, PER_CYCLE, CYCLES = 0.01, 2000, 3
FIRST_SAMPLE = 912
LAG_SAMPLES = 4
SCALE = 1.0045
HALF_A_SAMPLE_S = 0.5 * STEP_S
"""The published model holds each sample of the support's angle, which adds this delay."""
ROUNDING = 0.0005


def tilt_deg(peak_to_peak_deg: float) -> Floats:
    """Return the benchmark's stimulus, with one extra sample."""
    states = np.array(prts_positions(80), dtype=float)
    positions = np.interp(np.arange(PER_CYCLE) / 25.0, np.arange(81), states)
    shifted = np.roll(positions, -FIRST_SAMPLE) - positions[FIRST_SAMPLE]
    normalised: Floats = np.append(np.tile(shifted, CYCLES), 0.0) / np.ptp(positions)
    return peak_to_peak_deg * normalised


def response(peak_to_peak_deg: float) -> FrequencyResponse:
    tilt = tilt_deg(peak_to_peak_deg)
    sway = pendulum_sway_deg(tilt, STEP_S)[:-1]
    delayed = np.roll(tilt[:-1], LAG_SAMPLES)
    return frequency_response(SCALE * delayed, sway, cycle_s=20.0, cycles=CYCLES)


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("peak_to_peak_deg", GAINS)
def test_gains_are_the_published_ones_within_1_percent(peak_to_peak_deg: float) -> None:
    error = np.abs(response(peak_to_peak_deg).gain - GAINS[peak_to_peak_deg])
    assert np.all(error < 0.01 * np.array(GAINS[peak_to_peak_deg]) + ROUNDING)


def test_phases_are_the_published_ones() -> None:
    estimate = response(1.0)
    held_deg = 360.0 * estimate.frequencies_hz * HALF_A_SAMPLE_S
    assert np.allclose(estimate.phase_deg - held_deg, PHASES_DEG, atol=1.0)


@pytest.mark.slow
def test_the_gain_falls_as_the_tilt_grows() -> None:
    """The dead band hides slow tilts, so small tilts are compensated least."""
    gains = [response(size).gain for size in (0.5, 1.0, 2.0, 4.0)]
    for smaller, larger in pairwise(gains):
        assert np.all(larger < smaller)


def test_dead_band_subtracts_its_threshold() -> None:
    assert sensed_rate_deg_s(np.array([0.0]))[0] == 0.0
    fast = np.array([-50.0, 50.0])
    assert np.allclose(
        sensed_rate_deg_s(fast), fast - np.sign(fast) * theory.THRESHOLD_DEG_S, atol=1e-3
    )
    slow = sensed_rate_deg_s(np.array([0.1]))[0]
    assert 0.0 < slow < 0.02


@pytest.mark.slow
def test_exact_integration_matches_an_ode_solver() -> None:
    """The reference is a general ODE solver applied to the equations as published."""
    tilt = tilt_deg(1.0)[:401]
    mgh = 69.0 * 9.81 * 0.93 * np.pi / 180.0

    def slopes(_time_s: float, state: Floats, rate: float) -> list[float]:
        sway, sway_rate, first_lag, y, sensed_torque, sensed_tilt, support = state
        u = -(0.55 + 1.0) * sway - 0.25 * sensed_tilt + 1.0 * support + sensed_torque
        y_rate = (first_lag - y) / 0.08
        torque = mgh * y + 0.3 * mgh * y_rate
        sensed_rate = (
            rate
            + 0.5 * np.sqrt((rate - 0.3) ** 2 + 0.05 * 0.3**2)
            - 0.5 * np.sqrt((rate + 0.3) ** 2 + 0.05 * 0.3**2)
        )
        acceleration = (mgh * sway + torque) / (72.8 * np.pi / 180.0)
        sensed_torque_rate = (0.1 * torque - sensed_torque) / 20.0
        return [
            sway_rate,
            acceleration,
            (u - first_lag) / 0.08,
            y_rate,
            sensed_torque_rate,
            sensed_rate,
            rate,
        ]

    state, expected = np.zeros(7), [0.0]
    for rate in np.diff(tilt) / STEP_S:
        solution = solve_ivp(slopes, (0.0, STEP_S), state, args=(rate,), rtol=1e-9, atol=1e-12)
        state = solution.y[:, -1]
        expected.append(state[0])
    assert np.allclose(pendulum_sway_deg(tilt, STEP_S), expected, atol=1e-8)
