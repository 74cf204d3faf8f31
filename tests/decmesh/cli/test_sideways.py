"""A symmetric robot with two legs does not pass if it is unstable or untested sideways."""

from pathlib import Path

import numpy as np
import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.tuning.problems import run_problems
from decmesh.tuning.standing import Verification
from decmesh.verdict.analysis import RunAnalysis
from plant_server.body.stance import TrunkState
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

pytest.importorskip("mujoco")
pytestmark = pytest.mark.slow


def biped(*settings):
    return load("biped", ["event=[]", "run.duration_s=3", *settings])


def on_roll_joints(setting):
    return [f"board.{joint}_roll.{setting}" for joint in ("hip", "ankle")]


@pytest.mark.parametrize(
    "settings",
    [
        on_roll_joints("servo.torque_limit_nm=0.01"),
        on_roll_joints("lumped_delay_ms=200"),
        ["body.stance_width_m=0.001", "body.sole_width_m=0.001"],
    ],
)
def test_a_robot_that_is_unstable_sideways_falls_without_a_push(settings):
    assert "fall" in {each.kind for each in RunAnalysis(simulated(biped(*settings))).verdicts}


@pytest.mark.parametrize("left_m_s", [0.0, 0.005, -0.02])
def test_the_centre_of_mass_starts_with_the_given_velocity(left_m_s):
    run = simulated(biped("run.duration_s=0.01", f"body.initial_left_m_s={left_m_s}"))
    left_m = run.stance[:2, TrunkState._fields.index("com_y_m")]
    # Friction stops the feet in the first tick, which takes a part of the momentum.
    assert np.diff(left_m)[0] / run.tick_s == pytest.approx(left_m_s, rel=0.2, abs=1e-9)


@pytest.mark.parametrize(("limit_nm", "stands"), [(1.0, False), (80.0, True)])
def test_the_verification_pushes_sideways(limit_nm, stands):
    robot = biped(*on_roll_joints(f"servo.torque_limit_nm={limit_nm}"))
    assert not run_problems(simulated(robot))
    verdict = Verification().standing(robot)
    assert verdict.stands == stands
    assert all("sideways pushes of 23 N" in problem for problem in verdict.problems)
    assert Verification().run_problems([robot]) == [verdict.problems]


@pytest.mark.processes
def test_a_strict_stress_test_fails_if_it_tested_nothing(tmp_path: Path):
    junit = tmp_path / "junit.xml"
    done = decmesh(
        *("stress", "biped", "--set", "event=[]", "--set", "run.duration_s=2", "--runs", "4"),
        *("--rows", "unplug left_ankle_roll", "--strict", "--junit", str(junit)),
        *("--out", str(tmp_path / "out")),
    )
    assert done.returncode == ExitCode.WARNED
    assert "not tested: the roll and yaw joints rest" in done.stdout
    assert "--strict fails" in junit.read_text()
