"""The tipping margin of the foot, computed from the recording of a run."""

from functools import cache

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.recording.trajectory import Trajectory, trajectory
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from protocol.wire.frames import Observation, decode

SOLE = ("board.0.foot.ahead_m=0.2", "board.0.foot.behind_m=0.06")
PUSH = "event=[{at_s=0.2, do='push', segment='trunk', force_n=-300.0}]"


@cache
def run_with_plate(*settings: str) -> tuple[Trajectory, tuple[float, ...]]:
    """Return a run and the centre of pressure that the force plate measured in each tick."""
    scenario = load("paper", ["run.duration_s=0.4", *settings])
    twin = Twin(scenario)
    records, plate_m = [], []
    for record in twin.run():
        records.append(record)
        plate_m.append(twin.lockstep.plant.body.foot_cop_m)
    run = trajectory(scenario, records, twin.lockstep.plant.outcome(1.0))
    return run, tuple(plate_m[-run.ticks :])


def test_without_a_foot_there_is_no_margin() -> None:
    run, _ = run_with_plate()
    assert RunAnalysis(run).summary["foot"] is None


@pytest.mark.slow
@pytest.mark.parametrize("stiffness", [0.0, 200.0])
def test_centre_of_pressure_matches_the_force_plate(stiffness: float) -> None:
    run, plate_m = run_with_plate(*SOLE, f"board.0.passive.stiffness_nm_rad={stiffness}")
    error_m = np.abs(
        RunAnalysis(run).contact.cop_m[19:] - np.convolve(plate_m, np.full(20, 0.05), "valid")
    )
    assert error_m.max() < 1e-3
    assert np.abs(np.array(plate_m)).max() > 5e-3


def test_the_margin_is_to_the_nearest_edge() -> None:
    analysis = RunAnalysis(run_with_plate(*SOLE)[0])
    least_m = np.minimum(0.2 - analysis.contact.cop_m, 0.06 + analysis.contact.cop_m).min()
    assert analysis.foot == (least_m, 0)
    assert least_m > 0.0


def test_tipping_push_gives_tipping_ticks_and_a_negative_margin() -> None:
    summary = RunAnalysis(run_with_plate(*SOLE, PUSH)[0]).summary
    assert summary["foot"] is not None
    assert summary["foot"]["margin_min_m"] == 0.06 - summary["sole_needed"]["behind_m"] < 0.0
    assert summary["foot"]["tipping_ticks"] > 0


def test_a_braked_ankle_has_a_centre_of_pressure() -> None:
    settings = ("event=[{at_s=0.2, do='unplug', joint='ankle'}]", "unattended.how=braked")
    run, plate_m = run_with_plate(*SOLE, *settings)
    assert RunAnalysis(run).contact.cop_m[260:] == pytest.approx(plate_m[250:-10], abs=2e-3)


def test_ankle_observation_contains_the_centre_of_pressure() -> None:
    twin = Twin(load("paper", ["run.duration_s=0.05", *SOLE]))
    for _ in range(40):
        twin.tick()
    observation = decode(Observation, next(iter(twin.lockstep.open()))[1])
    assert observation.readings.foot_cop_m == twin.lockstep.plant.body.foot_cop_m != 0.0
