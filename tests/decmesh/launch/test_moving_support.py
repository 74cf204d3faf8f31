"""What a moving support does to the paper's robot: as the chapter on scenarios says."""

from math import radians

import numpy as np
import pytest

from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats
from tests.decmesh.recordings import run

SHORT = "run.duration_s=5"
NOT_PASSIVE = ("board.0.passive.stiffness_nm_rad=0", "board.0.passive.damping_nm_s_rad=0")


def sway_rad(of: Trajectory) -> Floats:
    x_m, y_m = com_m(of.scenario.boards, of.orientations_rad).T
    found: Floats = np.arctan2(x_m, y_m)
    return found


@pytest.mark.slow
def test_a_tilt_reaches_the_body_through_the_ankle_s_passive_element_alone() -> None:
    """The motor is a source of torque, and the boards measure orientations in space."""
    tilted, still = run("tilt", SHORT), run("tilt", SHORT, *NOT_PASSIVE)
    for of in (tilted, still):
        assert of.support is not None
        assert np.ptp(of.support[:, 0]) > radians(0.4)
    assert np.ptp(sway_rad(tilted)) > 1e-3
    assert np.ptp(sway_rad(still)) < 1e-12
    assert still.support is not None
    assert still.angles_rad[:, 0] == pytest.approx(-still.support[:, 0], abs=1e-12)


@pytest.mark.slow
def test_the_sway_grows_with_the_tilt_for_no_part_of_it_has_a_threshold() -> None:
    """To the second order in small angles."""
    one, four = sway_rad(run("tilt", SHORT)), sway_rad(run("tilt-4", SHORT))
    assert four == pytest.approx(4.0 * one, abs=1e-3 * np.ptp(four))
