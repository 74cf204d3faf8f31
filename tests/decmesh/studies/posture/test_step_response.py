"""Step-response indices, checked against COMTEST's example and a second-order system."""

from math import exp, pi, sqrt

import numpy as np
import pytest

from decmesh.studies.posture.step_response import crossing_time_s, step_response

BUMP = (
    -0.2, -0.4, -0.6, -0.8, -0.1, 0.6, 1.3, 2.0, 2.7, 2.8, 2.7, 2.6, 2.5, 2.4, 2.3, 2.2, 2.1, 2.0,
    1.9, 1.8, 1.7, 1.6, 1.5,
)  # fmt: skip


def test_indices_match_the_comtest_example() -> None:
    """The output, at 100 Hz, is 0 for 1.6 s, then `BUMP`, then 1.

    COMTEST's delay time is not compared. It prints 1.67429 s, which is after its rise time,
    although the output passes half of its final value at 1.659 s.
    """
    output = np.concatenate([np.zeros(161), BUMP, np.ones(1021)])
    indices = step_response(np.arange(len(output)) / 100, output)
    published = {
        "settling_s": 1.84,
        "peak_s": 1.7,
        "most": 2.8,
        "least": 1.0,
        "overshoot_percent": 180.0,
        "rise_s": 1.66429,
    }
    for name, value in published.items():
        assert getattr(indices, name) == pytest.approx(value, rel=1e-5), name
    assert indices.delay_s == pytest.approx(1.65 + 0.01 * 0.6 / 0.7)


@pytest.mark.parametrize("damping", [0.2, 0.5, 0.7])
def test_second_order_system_has_the_theoretical_overshoot(damping: float) -> None:
    """At 1 rad/s, the overshoot is exp(-pi z / sqrt(1 - z^2)), after half a damped period."""
    damped = sqrt(1.0 - damping**2)
    times_s = np.arange(0.0, 60.0, 0.001)
    swing = np.cos(damped * times_s) + damping / damped * np.sin(damped * times_s)
    indices = step_response(times_s, 1.0 - np.exp(-damping * times_s) * swing)
    assert indices.overshoot_percent == pytest.approx(100.0 * exp(-pi * damping / damped), rel=1e-4)
    assert indices.peak_s == pytest.approx(pi / damped, abs=1e-3)
    envelope_s = -np.log(0.02 * damped) / damping
    assert 0.5 * envelope_s < indices.settling_s <= envelope_s


def test_constant_output_has_zero_times_and_no_overshoot() -> None:
    indices = step_response(np.arange(4.0), np.ones(4))
    assert indices[:4] == (0.0, 0.0, 0.0, 0.0)
    assert indices.overshoot_percent == 0.0


def test_crossing_time_is_interpolated_between_samples() -> None:
    assert crossing_time_s(np.array([0.0, 1.0, 2.0]), np.array([0.0, 0.2, 1.0]), 0.6) == 1.5
