"""Tests that a moving support affects the paper's robot as the manual describes."""

from math import radians

import numpy as np
import pytest

from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats
from tests.decmesh.recordings import run

SHORT = "run.duration_s=5"
NOT_PASSIVE = ("board.0.passive.stiffness_nm_rad=0", "board.0.passive.damping_nm_s_rad=0")


def sway_rad(result: Trajectory) -> Floats:
    x_m, y_m = com_m(result.scenario.boards, result.orientations_rad).T
    sways: Floats = np.arctan2(x_m, y_m)
    return sways


@pytest.mark.slow
def test_tilt_moves_the_body_only_through_the_passive_ankle_element() -> None:
    """The motor is a torque source, and the boards measure orientations in space."""
    tilted, still = run("tilt", SHORT), run("tilt", SHORT, *NOT_PASSIVE)
    for result in (tilted, still):
        assert result.support is not None
        assert np.ptp(result.support[:, 0]) > radians(0.4)
    assert np.ptp(sway_rad(tilted)) > 1e-3
    assert np.ptp(sway_rad(still)) < 1e-12
    assert still.support is not None
    assert still.angles_rad[:, 0] == pytest.approx(-still.support[:, 0], abs=1e-12)


@pytest.mark.slow
def test_sway_is_proportional_to_the_tilt_without_thresholds() -> None:
    """The response is linear up to second-order terms in the angles."""
    small, large = sway_rad(run("tilt", SHORT)), sway_rad(run("tilt-4", SHORT))
    assert large == pytest.approx(4.0 * small, abs=1e-3 * np.ptp(large))
