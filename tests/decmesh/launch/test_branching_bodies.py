"""Tests of branching bodies: the boards' estimates, and the partitions after a cut."""

import numpy as np

from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory, trajectory
from decmesh.scenario.load import load
from protocol.robot.events import Sides
from tests.decmesh.reference_runs import run_twin

ANKLE, KNEE, HIP, LEFT_SHOULDER, LEFT_ELBOW, RIGHT_SHOULDER, RIGHT_ELBOW = range(7)
DELAY_TICKS = 10


def two_arms(*settings: str) -> Trajectory:
    scenario = load("two-arms", ["run.duration_s=0.1", *settings])
    return trajectory(scenario, *run_twin(scenario))


def test_ankle_computes_the_sway_of_a_two_armed_body_from_the_knees_frames() -> None:
    run = two_arms()
    x_m, y_m = com_m(run.scenario.boards, run.orientations_rad).T
    sways_rad = np.arctan2(x_m, y_m)[: run.ticks - DELAY_TICKS]
    estimated_rad = run.controlled_rad[DELAY_TICKS:, ANKLE]
    np.testing.assert_allclose(estimated_rad, sways_rad, rtol=0.0, atol=1e-14)
    assert np.ptp(sways_rad) > 1e-5, "the body moves"


def test_a_cut_that_splits_the_body_reports_its_parts() -> None:
    """A cut at the shoulder separates the whole arm; removing the hip leaves three parts."""
    run = two_arms(
        'event=[{do="cut",at_s=0.02,link="hip-left_shoulder",duration_s=0.02},'
        '{do="unplug",at_s=0.06,joint="hip"}]'
    )
    legs, left, right = (ANKLE, KNEE), (LEFT_SHOULDER, LEFT_ELBOW), (RIGHT_SHOULDER, RIGHT_ELBOW)
    assert [(tick, event) for tick, event in run.events if isinstance(event, Sides)] == [
        (20, Sides(((*legs, HIP, *right), left))),
        (40, Sides(((*legs, HIP, *left, *right),))),
        (60, Sides((legs, left, right))),
    ]
