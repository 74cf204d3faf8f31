"""The plausible sole follows the body's size."""

import numpy as np
import pytest

from decmesh.bodies.anthropometry.bodies import body_segments
from decmesh.recording.posture import com_m
from decmesh.scenario.load import load
from protocol.robot.sole import plausible_sole, sole_for_height, upright_com_height_m


def test_the_papers_body_gets_20_cm_ahead_and_6_cm_behind():
    sole = plausible_sole(load("paper").boards)
    assert (sole.ahead_m, sole.behind_m) == pytest.approx((0.20, 0.06), abs=0.002)


@pytest.mark.parametrize("name", ["paper", "two-arms"])
def test_the_height_is_that_of_the_upright_centre_of_mass(name):
    boards = load(name).boards
    upright_m = com_m(boards, np.zeros((1, len(boards))))[0, 1]
    assert upright_com_height_m(boards) == pytest.approx(upright_m)


@pytest.mark.parametrize("stature_m", [0.5, 1.8])
def test_a_human_gets_the_foot_length_of_the_tables(stature_m):
    (segment,) = body_segments(70.0, stature_m, ["ankle"], "winter")
    sole = sole_for_height(segment.com_m)
    assert sole.ahead_m + sole.behind_m == pytest.approx(0.152 * stature_m, rel=0.02)
