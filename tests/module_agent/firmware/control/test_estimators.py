"""The dead band, the disturbance estimators, and their lags and delay line."""

from math import cos, inf, nan, pi, radians, sin

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.control.estimators import (
    ZERO_ESTIMATE,
    DeadBand,
    DelayLine,
    Estimate,
    GravityEstimate,
    TiltEstimate,
    TorqueFeedback,
    TwoLags,
)

TICK_S = 1e-3
PROPERTY = settings(max_examples=100, deadline=None, derandomize=True)
VALUES = st.floats(-10.0, 10.0, allow_subnormal=False)
THRESHOLDS = st.floats(1e-3, 2.0)
SMOOTHNESS = st.floats(0.0, 1.0)


@PROPERTY
@given(VALUES, VALUES, THRESHOLDS, SMOOTHNESS)
def test_dead_band_is_odd_monotonic_and_contracting(
    a: float, b: float, threshold: float, smoothness: float
) -> None:
    band = DeadBand(threshold, smoothness)
    low, high = sorted((a, b))
    assert band.apply(-a) == pytest.approx(-band.apply(a), abs=1e-12)
    assert band.apply(low) <= band.apply(high) + 1e-12
    assert band.apply(high) - band.apply(low) <= high - low + 1e-12
    assert abs(band.apply(a)) <= abs(a) + 1e-12


@PROPERTY
@given(VALUES, THRESHOLDS)
def test_sharp_dead_band_subtracts_the_threshold(value: float, threshold: float) -> None:
    expected = max(0.0, abs(value) - threshold) * (1.0 if value > 0.0 else -1.0)
    assert DeadBand(threshold, 0.0).apply(value) == pytest.approx(expected, abs=1e-12)


@PROPERTY
@given(VALUES, SMOOTHNESS)
def test_zero_threshold_is_the_identity(value: float, smoothness: float) -> None:
    band = DeadBand(0.0, smoothness)
    assert band.apply(value) == value
    assert band.slope(value) == 1.0


@PROPERTY
@given(VALUES, THRESHOLDS, st.floats(0.01, 1.0))
def test_the_slope_is_the_derivative(value: float, threshold: float, smoothness: float) -> None:
    band, step = DeadBand(threshold, smoothness), 1e-6
    difference = (band.apply(value + step) - band.apply(value - step)) / (2.0 * step)
    assert band.slope(value) == pytest.approx(difference, abs=1e-3)


def test_slope_in_a_sharp_corner_is_one_half() -> None:
    band = DeadBand(0.5, 0.0)
    assert [band.slope(value) for value in (0.4, 0.5, 0.6)] == [0.0, 0.5, 1.0]


def test_tilt_integrates_the_rate_beyond_the_threshold() -> None:
    """The input is Vest minus Prop, so equal rates mean that the base is at rest."""
    tilt = TiltEstimate(threshold_rad_s=0.1, smoothness=0.0, tick_s=TICK_S)
    for _ in range(1000):
        output = tilt.update(2.5, 2.0)
    assert output == pytest.approx((0.4, 0.4))
    for _ in range(1000):
        output = tilt.update(0.55, 0.5)  # Within the dead band, so the angle stays.
    assert output == pytest.approx((0.4, 0.0))
    for _ in range(1000):
        output = tilt.update(3.0, 3.0)
    assert output == pytest.approx((0.4, 0.0))


@PROPERTY
@given(VALUES, VALUES)
def test_gravity_estimate_is_the_sway_after_the_dead_band(
    sway_rad: float, sway_rad_s: float
) -> None:
    estimate = GravityEstimate(threshold_rad=0.0, smoothness=0.0).update(sway_rad, sway_rad_s)
    assert estimate == (sway_rad, sway_rad_s)
    small = GravityEstimate(threshold_rad=11.0, smoothness=0.0).update(sway_rad, sway_rad_s)
    assert small == pytest.approx((0.0, 0.0), abs=1e-12)


def test_torque_feedback_is_a_first_order_lag() -> None:
    feedback = TorqueFeedback(gain_rad_nm=0.01, time_constant_s=0.5, limit_nm=100.0, tick_s=TICK_S)
    first = feedback.update(20.0)
    assert first.rad_s == pytest.approx(0.2 / 0.5, rel=1e-2)
    for _ in range(499):
        output = feedback.update(20.0)
    assert output.rad == pytest.approx(0.2 * (1.0 - 1.0 / 2.718281828), rel=1e-6)


@pytest.mark.parametrize("garbage", [nan, inf, -inf, 101.0])
def test_invalid_torque_is_replaced_by_the_previous_one(garbage: float) -> None:
    clean, disturbed = (
        TorqueFeedback(gain_rad_nm=0.01, time_constant_s=0.5, limit_nm=100.0, tick_s=TICK_S)
        for _ in range(2)
    )
    for torque_nm in (20.0, 20.0, 20.0):
        expected = clean.update(torque_nm)
    for torque_nm in (20.0, garbage, 20.0):
        output = disturbed.update(torque_nm)
    assert output == expected


@pytest.mark.slow
@pytest.mark.parametrize("hertz", [0.05, 0.5, 2.2])
def test_two_lags_have_the_analytic_frequency_response(hertz: float) -> None:
    """The gain is 1/(1 + (w tau)^2), the phase lag 2 atan(w tau), and the rate the derivative."""
    tau_s, omega = 0.08, 2.0 * pi * hertz
    lags = TwoLags(time_constant_s=tau_s, tick_s=TICK_S)
    response = 1.0 / (1.0 + 1j * omega * tau_s) ** 2
    before = lags.update(0.0)
    for tick in range(1, 40_000):
        output = lags.update(sin(omega * (tick + 0.5) * TICK_S))
        if tick > 20_000:
            phase = omega * (tick + 1) * TICK_S
            expected = response.real * sin(phase) + response.imag * cos(phase)
            assert output.rad == pytest.approx(expected, abs=2e-5)
            mean_rad_s = (output.rad - before.rad) / TICK_S
            assert 0.5 * (output.rad_s + before.rad_s) == pytest.approx(mean_rad_s, abs=1e-3)
        before = output


def test_lags_start_in_steady_state() -> None:
    lags = TwoLags(time_constant_s=0.08, tick_s=TICK_S)
    assert lags.update(radians(3.0)) == (radians(3.0), 0.0)


def test_delay_line_delays_by_its_length() -> None:
    line = DelayLine(3)
    inputs = [Estimate(float(n), 0.5) for n in range(8)]
    assert [line.update(estimate) for estimate in inputs] == [ZERO_ESTIMATE] * 3 + inputs[:5]
    assert DelayLine(0).update(inputs[1]) == inputs[1]


@pytest.mark.parametrize(("value", "output"), [(0.0, 0.0), (2.0, 1.0), (-2.0, -1.0)])
def test_smooth_dead_band_at_its_corners(value, output):
    """At a corner, the two roots are 3 and 5."""
    assert DeadBand(2.0, 2.25).apply(value) == output


def test_two_lags_reach_the_rate_of_a_ramp():
    lags = TwoLags(time_constant_s=0.05, tick_s=TICK_S)
    *_, last = (lags.update(0.3 * tick * TICK_S) for tick in range(1000))
    assert last.rad_s == pytest.approx(0.3, rel=1e-3)
