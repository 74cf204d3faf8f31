"""A raised cosine's indicators: COMTEST's own example, and a system of which the theory knows."""

from math import exp, pi, sqrt

import numpy as np
import pytest

from decmesh.studies.posture.step_response import passing_s, step_response

BUMP = (
    -0.2, -0.4, -0.6, -0.8, -0.1, 0.6, 1.3, 2.0, 2.7, 2.8, 2.7, 2.6, 2.5, 2.4, 2.3, 2.2, 2.1, 2.0,
    1.9, 1.8, 1.7, 1.6, 1.5,
)  # fmt: skip


def test_comtests_example_has_the_indicators_that_it_prints() -> None:
    """At rest for 1.6 s, then this, then 1 for good, at 100 Hz.

    Its delay time is not compared: printed is 1.67429 s, after the rise time, where half of the end
    is passed at 1.659 s.
    """
    answer = np.concatenate([np.zeros(161), BUMP, np.ones(1021)])
    found = step_response(np.arange(len(answer)) / 100, answer)
    printed = {
        "settling_s": 1.84,
        "peak_s": 1.7,
        "most": 2.8,
        "least": 1.0,
        "overshoot_percent": 180.0,
        "rise_s": 1.66429,
    }
    for name, value in printed.items():
        assert getattr(found, name) == pytest.approx(value, rel=1e-5), name
    assert found.delay_s == pytest.approx(1.65 + 0.01 * 0.6 / 0.7)


@pytest.mark.parametrize("damping", [0.2, 0.5, 0.7])
def test_a_second_order_system_overshoots_as_the_textbook_says(damping: float) -> None:
    """Of frequency 1 rad/s: by exp(-pi z / sqrt(1 - z^2)), half a damped period after the step."""
    damped = sqrt(1.0 - damping**2)
    times_s = np.arange(0.0, 60.0, 0.001)
    swing = np.cos(damped * times_s) + damping / damped * np.sin(damped * times_s)
    found = step_response(times_s, 1.0 - np.exp(-damping * times_s) * swing)
    assert found.overshoot_percent == pytest.approx(100.0 * exp(-pi * damping / damped), rel=1e-4)
    assert found.peak_s == pytest.approx(pi / damped, abs=1e-3)
    envelope_s = -np.log(0.02 * damped) / damping
    assert 0.5 * envelope_s < found.settling_s <= envelope_s


def test_what_is_there_from_the_start_takes_no_time() -> None:
    found = step_response(np.arange(4.0), np.ones(4))
    assert found[:4] == (0.0, 0.0, 0.0, 0.0)
    assert found.overshoot_percent == 0.0


def test_a_level_is_passed_between_samples() -> None:
    assert passing_s(np.array([0.0, 1.0, 2.0]), np.array([0.0, 0.2, 1.0]), 0.6) == 1.5
