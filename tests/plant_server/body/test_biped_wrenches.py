"""Wrenches on two legs, against the planar body on a free foot."""

import numpy as np
import pytest

import decmesh
from decmesh.prediction.network.planar_robots import planar_robot
from decmesh.recording.trajectory import simulated, trajectory
from tests.decmesh.reference_runs import run_twin
from tests.plant_server.body.test_biped_body import biped, column

pytestmark = pytest.mark.slow
PLANAR = ["body.legs=1", "run.engine=mujoco"]
STIMULUS = {"kind": "raised-cosine", "out_s": 0.1, "hold_s": 0.1}


def wrench(segment, **keys):
    stimulus = {f"stimulus.{key}": value for key, value in STIMULUS.items()}
    return {"at_s": 0.0, "do": "wrench", "segment": segment, **keys, **stimulus}


@pytest.mark.parametrize(
    "event",
    [
        wrench("trunk", forward_n=15.0, point_m=0.6),
        wrench("trunk", up_n=-30.0, point_m=0.5),
        wrench("trunk", moment_nm=-5.0),
        wrench("thigh", forward_n=20.0, moment_nm=2.0),
        wrench("shank", forward_n=-20.0, up_n=20.0, point_m=0.3),
    ],
)
def test_a_symmetric_wrench_has_the_effect_of_the_planar_one(event):
    effects = []
    for legs in ([], PLANAR):
        settings = [*legs, "election.enabled=false", "failsafe.mode=basic"]
        loaded, free = (simulated(biped(0.25, *each, overrides=settings)) for each in ([event], []))
        effects.append((loaded.orientations_rad - free.orientations_rad)[:, :3])
    own, planar = effects
    assert np.abs(own - planar).max() < 0.1 * np.abs(planar).max()
    assert planar_robot(biped(0.25, event), 1).events == biped(0.25, event, overrides=PLANAR).events


def test_a_wrench_on_the_trunk_acts_between_the_hips():
    event = wrench("trunk", forward_n=20.0, up_n=-100.0)
    run = simulated(biped(0.2, event, overrides=["body.initial_left_m_s=0"]))
    left_n, right_n = column(run, "left_foot_force_n"), column(run, "right_foot_force_n")
    assert left_n == pytest.approx(right_n, abs=0.1)


def test_both_loops_agree_on_wrenches_at_one_side():
    events = wrench("right_thigh", forward_n=30.0, up_n=-40.0), wrench("trunk", moment_nm=4.0)
    scenario = biped(0.1, *events)
    assert (
        simulated(scenario).state_sha256 == trajectory(scenario, *run_twin(scenario)).state_sha256
    )


def test_a_wrench_from_python_equals_that_of_a_scenario():
    robot = decmesh.Robot("biped", set={"run.duration_s": 0.1, "event": []})
    robot.do("wrench", segment="thigh", forward_n=20.0, stimulus=STIMULUS)
    expected = simulated(biped(0.1, wrench("thigh", forward_n=20.0)))
    robot.step(100)
    assert robot.result().summary["state_sha256"] == expected.state_sha256
