"""A lean that only follows a sensor's drift is not growing sway."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis

PENDULUM = """
run.duration_s = 6.0
[[board]]
joint = "base"
controls = "body-sway"
imu = true
servo = {kp_nm_rad = 100.0, kd_nm_s_rad = 25.0}
link = {name = "pole", mass_kg = 10.0, length_m = 1.0, com_m = 0.5}
[[event]]
at_s = 1.0
do = "sensor"
joint = "base"
sensor = "imu"
fault = "drift"
"""


def drifting(folder, drift_deg_s):
    (file := folder / "pole.toml").write_text(f"{PENDULUM}drift_deg_s = {drift_deg_s}\n", "utf-8")
    return simulated(load(str(file)))


def sway(run):
    return [each.message for each in RunAnalysis(run).verdicts if each.kind == "growing-sway"]


def test_a_small_lean_is_accepted_and_a_large_one_names_the_drift(tmp_path):
    assert not sway(drifting(tmp_path, 0.06))
    (message,) = sway(drifting(tmp_path, 1.0))
    assert message.startswith("a sensor's drift increased the lean")


@pytest.mark.parametrize("frequency_hz", [0.0, 1.0])
def test_a_small_instability_is_found_during_a_drift(tmp_path, frequency_hz):
    run = drifting(tmp_path, 0.06)
    mode_deg = -0.15 * np.exp(0.7 * (run.times_s - 6.0)) * np.cos(6.28 * frequency_hz * run.times_s)
    (message,) = sway(replace(run, angles_rad=run.angles_rad + np.radians(mode_deg)[:, None]))
    assert message.startswith("the sway grew")
