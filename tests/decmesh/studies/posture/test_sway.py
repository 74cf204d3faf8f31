"""The sway measures, checked against the published results of COMTEST's sine example."""

import numpy as np
import pytest

from decmesh.studies.posture.frequency_response import frequency_response
from decmesh.studies.posture.sway import path_m, sway

RATE_HZ = 50


def test_measures_match_the_comtest_example() -> None:
    """The example has 3,033 samples: tilt 0.8 sin t, sway 0.5 sin(t - 0.8) + 0.1 sin(t / 7.4).

    Its file ends with 463 empty lines, which COMTEST reads as zeros. COMTEST evaluates the harmonic
    in which the tilt has most power, the eleventh. The signals are repeated here, because the
    estimator discards the first cycle.
    """
    times_s = np.arange(1, 3034) / RATE_HZ
    tilt = np.append(0.8 * np.sin(times_s), np.zeros(463))
    output = np.append(0.5 * np.sin(times_s - 0.8) + 0.1 * np.sin(times_s / 7.4), np.zeros(463))
    response = frequency_response(
        np.tile(tilt, 2), np.tile(output, 2), cycle_s=3496 / RATE_HZ, cycles=2, bands=[(11,)]
    )
    assert response.gain[0] == pytest.approx(0.627584, abs=1e-6)
    assert np.radians(response.phase_deg[0]) == pytest.approx(-0.813353, abs=1e-6)
    measures = sway(tilt, output)
    assert measures.peak_to_peak_gain == pytest.approx(0.747245, abs=1e-6)
    assert measures.power == pytest.approx(0.410984, abs=1e-6)


def test_rms_is_about_the_mean() -> None:
    assert sway(np.array([0.0, 1.0]), np.array([3.0, 5.0])).rms_deg == 1.0


def test_path_length_counts_both_directions() -> None:
    assert path_m(np.array([[0.0, 0.0], [3.0, 4.0], [0.0, 0.0]])) == 10.0
