"""The measures of a run whose body changes agree with the plant's own body."""

from functools import cache

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.metrics.posture.indices import samples
from decmesh.metrics.posture.sole_needed import contact_needed
from decmesh.recording.changing_body import bodies, measure_body
from decmesh.recording.posture import com_m
from decmesh.recording.trajectory import Trajectory, trajectory
from decmesh.scenario.load import load
from decmesh.tabular.columns import Floats
from decmesh.verdict.analysis import RunAnalysis

ON, OFF = 100, 200
EVENTS = (
    "event=[{at_s=0.1, do='load', segment='thigh', mass_kg=20.0, point_m=0.4},"
    " {at_s=0.2, do='unload', segment='thigh', mass_kg=20.0, point_m=0.4}]"
)


@cache
def run_with_reference() -> tuple[Trajectory, Floats, Floats]:
    """Return a run, and the plant's centre of mass and centre of pressure in each tick."""
    offsets = [f"board.{i}.link.com_forward_m={value}" for i, value in ((0, -0.02), (1, 0.03))]
    foot = "board.0.foot={ahead_m=9, behind_m=9}"
    scenario = load("paper", ["run.duration_s=0.3", EVENTS, foot, *offsets])
    twin = Twin(scenario)
    body = twin.lockstep.plant.body
    records, coms_m, cops_m = [], [], []
    while not twin.lockstep.plant.over:
        twin.step_boards()
        if twin.lockstep.plant.tick >= 0:
            coms_m.append(body.chain.com_m(body.angles_rad))
        records.append(twin.lockstep.close())
        if twin.lockstep.plant.tick > 0:
            cops_m.append(body.foot_cop_m)
    run = trajectory(scenario, records, twin.lockstep.plant.outcome(1.0))
    return run, np.array(coms_m), np.array(cops_m)


def test_bodies_lists_each_version_with_its_first_row() -> None:
    (first, before), (put_on, loaded), (taken_off, after) = bodies(run_with_reference()[0])
    assert (first, put_on, taken_off) == (0, ON, OFF)
    masses_kg = [[board.link.mass_kg for board in boards] for boards in (before, loaded, after)]
    assert masses_kg == [[10.0, 10.0, 30.0], [10.0, 30.0, 30.0], [10.0, 10.0, 30.0]]


def test_centre_of_mass_follows_the_changing_body() -> None:
    run, coms_m, _ = run_with_reference()
    measured_m = measure_body(run, np.arange(run.ticks), run.orientations_rad[:-1], com_m)
    np.testing.assert_allclose(measured_m, coms_m, atol=1e-12)
    assert np.abs(measured_m - com_m(run.scenario.boards, run.orientations_rad[:-1])).max() > 0.01


def test_body_sway_follows_the_changing_body() -> None:
    run, coms_m, _ = run_with_reference()
    (sway,) = (variable for variable in RunAnalysis(run).variables if variable.name == "BS")
    rows = samples(run).states
    np.testing.assert_allclose(sway.values_rad, np.arctan2(*coms_m[rows].T), atol=1e-12)


def test_centre_of_pressure_matches_the_force_plate() -> None:
    run, _, cops_m = run_with_reference()
    means_m = np.convolve(cops_m, np.full(20, 0.05), "valid")
    assert contact_needed(run).cop_m[19:] == pytest.approx(means_m, abs=1e-3)
