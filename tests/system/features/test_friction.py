"""Dry joint friction with the rest of the product."""

import json

import numpy as np
import pytest

import decmesh
from decmesh.prediction.loop.loop_text import friction_notes
from decmesh.scenario.load import load
from tests import commands

STUCK_KNEE = {"run.duration_s": 0.3, "board.knee.passive.friction_nm": 500.0}
ENGINES = ["built-in", "mujoco"]


@pytest.mark.parametrize("engine", ENGINES)
def test_a_joint_with_much_friction_sticks_and_the_run_replays(engine, tmp_path):
    result = decmesh.run("paper", set=STUCK_KNEE | {"run.engine": engine}, follow_up=False)
    ankle_rad, knee_rad, _ = np.ptp(result.ticks.angles_rad, axis=0)
    assert knee_rad < 1e-6
    assert ankle_rad > 1e-3
    result.save(tmp_path / "run")
    assert commands.decmesh("replay", tmp_path / "run").returncode == 0


def test_check_names_the_joints_whose_friction_it_omits():
    result = commands.decmesh("check", "paper", "--json", "--set", "board.1.passive.friction_nm=1")
    assert any("friction of knee " in warning for warning in json.loads(result.stdout)["warnings"])
    assert not any(
        "board.knee.sensors.encoder_bits" in line for line in json.loads(result.stdout)["warnings"]
    )
    assert friction_notes(load("paper")) == []


def test_zero_friction_keeps_the_digest():
    assert load("paper", ["board.1.passive.friction_nm=0"]).digest == load("paper").digest
