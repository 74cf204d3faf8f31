"""The roll reading of two legs: its value, its faults and its way to the boards."""

import numpy as np
import pytest
from scipy.spatial.transform import Rotation

import decmesh
from decmesh.launch.twin import Twin
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.tolerance.plans.faults import outage_targets
from module_agent.assembly import build_board
from plant_server.body.biped_model import ATTITUDE, COM
from protocol.robot.events import PERFECT, LinkOrder, encode_board_command
from protocol.robot.scenario import ScenarioError
from protocol.robot.sensors import ROLL_START, Readings
from protocol.robot.structure import NEIGHBOURS_MAX
from protocol.wire.frames import (
    FRAME_BYTES_MAX,
    TICK_MAX,
    Neighbour,
    Observation,
    ProtocolError,
    decode,
    encode,
)
from protocol.wire.wire_features import ROLL, missing_features, required_features
from tests.compatibility.test_recordings import messages
from tests.plant_server.body.test_biped_body import biped, push

pytestmark = pytest.mark.slow
LEFT_HIP = 2


def fault(sensor, kind, joint="left_hip", at_s=0.0, **keys):
    return {"at_s": at_s, "do": "sensor", "joint": joint, "sensor": sensor, "fault": kind, **keys}


def observations(scenario):
    """Return the left hip's observation of the state after each tick."""
    twin = Twin(scenario, build_board)
    payloads = [twin.lockstep.plant.observation(LEFT_HIP) for each in twin.run() if each.tick >= 0]
    return [decode(Observation, payload) for payload in payloads]


def test_the_roll_is_the_tilt_of_the_lateral_axis_and_the_rate_is_its_derivative():
    scenario = biped(0.2, push(200.0, -90.0))
    rad, rad_s = np.array([each.roll for each in observations(scenario)]).T
    attitudes = Rotation.from_quat(np.roll(simulated(scenario).stance[1:, ATTITUDE:COM], -1, 1))
    assert np.sin(rad) == pytest.approx(attitudes.apply([0, 1, 0])[:, 2], abs=1e-12)
    assert rad[-1] > 0.01
    assert np.diff(rad) / scenario.run.tick_s == pytest.approx(rad_s[1:], abs=2e-3)


def test_the_roll_has_the_bias_and_the_noise_of_its_imu():
    keys = "imu_bias_deg=0.5", "imu_noise_deg_per_sqrt_hz=0.003"
    scenario = biped(0.1, overrides=[f"board.hip.sensors.{key}" for key in keys])
    deg = np.degrees([each.imu_roll_rad for each in observations(scenario)])
    assert deg.mean() == pytest.approx(0.5, abs=0.06)
    assert deg.std() == pytest.approx(0.003 * 1000**0.5, rel=0.25)


@pytest.mark.parametrize(
    ("sensor", "pitch", "roll"),
    [("roll", False, True), ("imu", True, True), ("all", True, True), ("gyroscope", False, False)],
)
def test_the_roll_fails_alone_or_with_its_imu(sensor, pitch, roll):
    during, *_, after = observations(biped(0.01, fault(sensor, "off", duration_s=0.005)))
    assert np.isnan([during.readings.imu_rad, *during.roll]).tolist() == [pitch, roll, roll]
    assert np.isfinite(after.roll).all()


@pytest.mark.parametrize(("joint", "settings"), [("left_knee", []), ("hip", ["body.legs=1"])])
def test_a_fault_of_a_missing_roll_reading_is_rejected(joint, settings):
    with pytest.raises(ScenarioError, match="has no roll"):
        biped(0.1, fault("roll", "off", joint), overrides=settings)


def test_a_recording_has_the_roll_of_the_hips_only(tmp_path):
    decmesh.run(
        "biped", set={"run.duration_s": 0.03, "event": [fault("roll", "offset", offset_deg=2.0)]}
    ).save(tmp_path)
    left, right, knee = (
        messages(tmp_path / "run.mcap", f"/{joint}/observation")[-1]
        for joint in ("left_hip", "right_hip", "left_knee")
    )
    assert np.degrees(left["imu_roll_rad"] - right["imu_roll_rad"]) == pytest.approx(2.0)
    assert "imu_roll_rad" not in knee


def test_stress_has_a_row_for_each_roll_reading():
    names = [row.name for row in outage_targets(load("biped")) if row.name.endswith(".roll")]
    assert names == ["left_hip.roll", "right_hip.roll"]


@pytest.mark.parametrize("settings", [[], ["body.rules=1"]])
def test_two_legs_always_exclude_a_board_without_roll(settings):
    assert ROLL.name in missing_features(required_features(load("biped", settings)), ~ROLL.bit)


def test_the_roll_has_two_values_and_fits_beside_the_longest_command():
    command = encode_board_command(LinkOrder(5, PERFECT))
    roster = (Neighbour(255, TICK_MAX, 1),) * NEIGHBOURS_MAX
    readings = Readings(*[0.0] * ROLL_START)
    frame = Observation(2**31, 255, TICK_MAX, readings, command, roster, (0.1, 0.2))
    assert len(encode(frame)) <= FRAME_BYTES_MAX
    assert decode(Observation, encode(frame)) == frame
    with pytest.raises(ProtocolError, match="roll"):
        decode(Observation, encode(frame._replace(roll=(0.1,))))
