"""COMTEST's indicators for sines, against what it prints of its own example."""

import numpy as np
import pytest

from decmesh.studies.posture.frequency_response import frequency_response
from decmesh.studies.posture.sway import path_m, sway

RATE_HZ = 50


def test_comtests_example_has_the_indicators_that_it_prints() -> None:
    """A tilt of 0.8 sin t, a sway of 0.5 sin(t - 0.8) + 0.1 sin(t / 7.4), 3,033 samples.

    Its file has 463 empty lines below, which it takes for zeros, and it compares them where the
    tilt has most power: at eleven periods in all. Our estimator leaves the first cycle out.
    """
    times_s = np.arange(1, 3034) / RATE_HZ
    tilt = np.append(0.8 * np.sin(times_s), np.zeros(463))
    answer = np.append(0.5 * np.sin(times_s - 0.8) + 0.1 * np.sin(times_s / 7.4), np.zeros(463))
    found = frequency_response(
        np.tile(tilt, 2), np.tile(answer, 2), cycle_s=3496 / RATE_HZ, cycles=2, bands=[(11,)]
    )
    assert found.gain[0] == pytest.approx(0.627584, abs=1e-6)
    assert np.radians(found.phase_deg[0]) == pytest.approx(-0.813353, abs=1e-6)
    summed = sway(tilt, answer)
    assert summed.peak_to_peak_gain == pytest.approx(0.747245, abs=1e-6)
    assert summed.power == pytest.approx(0.410984, abs=1e-6)


def test_rms_is_about_the_mean() -> None:
    assert sway(np.array([0.0, 1.0]), np.array([3.0, 5.0])).rms_deg == 1.0


def test_a_way_there_and_back_counts_twice() -> None:
    assert path_m(np.array([[0.0, 0.0], [3.0, 4.0], [0.0, 0.0]])) == 10.0
