"""Realtime sensing: a held observation is not a stuck sensor, and a gap is not a jump."""

from math import nan

import pytest

from module_agent.firmware.sensing.readings import Sensing
from protocol.wire.frames import Observation, decode
from tests.module_agent.robot import moving, observation

PERIOD = 2
"""In ticks of 1 ms."""


def sensing() -> Sensing:
    return Sensing(tick_s=PERIOD * 1e-3, has_imu=True)


def read(sensors: Sensing, sampled: int, **changes: float) -> None:
    decoded = decode(Observation, observation(2, sampled * PERIOD))
    sensors.read(decoded._replace(tick=sampled, readings=decoded.readings._replace(**changes)))


def fault_counts(sensors: Sensing) -> tuple[int, int, int]:
    return sensors.implausible_samples, sensors.inconsistent_samples, sensors.stuck_samples


@pytest.mark.parametrize("held", [1, 2, 7, 40])
def test_held_observation_is_not_flagged(held: int) -> None:
    """An observation arrives every `held` slots, while the joint turns at 3 rad/s."""
    sensors = sensing()
    for slot in range(1000):
        read(sensors, slot - slot % held)
    assert fault_counts(sensors) == (0, 0, 0)
    assert sensors.safe


def test_reading_after_a_gap_is_not_flagged() -> None:
    sensors = sensing()
    for slot in [*range(50), *range(90, 140), 141, 143, *range(160, 200)]:
        read(sensors, slot)
    assert fault_counts(sensors) == (0, 0, 0)


def test_held_reading_is_checked_once() -> None:
    """A bad reading is counted once, however long its observation holds."""
    sensors = sensing()
    for slot in range(20):
        read(sensors, slot)
    for _ in range(20, 30):
        read(sensors, 20, joint_rad=nan)
    assert fault_counts(sensors) == (1, 0, 0)
    assert sensors.safe


def test_faulty_sensor_is_detected_in_consecutive_readings() -> None:
    sensors = sensing()
    for slot in range(20):
        read(sensors, slot)
    joint_rad = moving(2, 19 * PERIOD)[0]
    for slot in range(20, 60):
        read(sensors, slot, joint_rad=joint_rad)
    assert sum(fault_counts(sensors)) > 10
    assert not sensors.safe
