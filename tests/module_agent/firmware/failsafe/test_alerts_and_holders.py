"""In fail-operational mode, an alert ends after a healed fault, and a holder filters its rate."""

from random import Random

import numpy as np
import pytest

from tests import commands
from tests.module_agent.firmware.failsafe.runs import BRAKES, event, run, scenario, sensor
from tests.module_agent.firmware.failsafe.test_backends import compare, needs_mujoco

CUT = event("cut", 0.1, 0.1, link="knee-hip")
HEALED_FAULTS = {
    "cut": event("cut", 5.0, 0.1, link="knee-hip"),
    "unplug": event("unplug", 5.0, 0.3, joint="knee"),
    "sensor": sensor("hip.imu", "off", 5.0, 0.3),
}


@pytest.fixture(scope="module")
def body(tmp_path_factory):
    path = tmp_path_factory.mktemp("body") / "body.toml"
    assert commands.decmesh("new", "--parts", "typical", "--out", path).returncode == 0
    return path


def late_sway_rad(body, events):
    """Return the largest standard deviation of an angle from 15 to 40 s, over three seeds."""
    runs = (run(events, 40, BRAKES, f"run.seed={seed}", source=str(body)) for seed in (1, 2, 3))
    return np.mean([each.trajectory.angles_rad[15_000:].std(axis=0).max() for each in runs])


@pytest.mark.slow
def test_a_robot_moves_as_before_ten_seconds_after_a_healed_fault(body):
    limit_rad = 1.3 * late_sway_rad(body, [])
    for name, fault in HEALED_FAULTS.items():
        assert late_sway_rad(body, [fault]) < limit_rad, name


@pytest.mark.slow
def test_the_alert_ends_in_the_same_tick_in_python_and_c(body):
    """The alert lasts 5 s, and its end changes the torques."""
    compare(scenario([CUT], 7, source=str(body)))


@needs_mujoco
@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_holders_filter_with_the_same_bits_in_python_and_c(seed):
    random = Random(seed)
    faults = [
        sensor(f"{joint}.{name}", kind, random.randrange(60) / 1000, random.choice((0.004, 0.03)))
        for joint in ("left_ankle_roll", "right_hip_roll")
        for name, kind in (("gyroscope", "garbage"), ("encoder", random.choice(("off", "garbage"))))
    ]
    compare(scenario(faults, 0.2, source="biped"))


@needs_mujoco
@pytest.mark.slow
def test_a_holder_ignores_garbage_from_its_gyroscope():
    garbage = [sensor("left_ankle_roll.gyroscope", "garbage", 0.327, 0.016)]
    operational, basic = (
        run(garbage, 1, f"failsafe.mode={mode}", source="biped")
        for mode in ("fail-operational", "basic")
    )
    assert operational.measure("foot_tilt_deg") < 1 < basic.measure("foot_tilt_deg")
