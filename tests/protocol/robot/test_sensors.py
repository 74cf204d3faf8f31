"""The sensor table: readings, names and valid faults."""

from math import inf, nan
from typing import get_args

import pytest
from msgspec.structs import replace

from protocol.robot.random_hash import GARBAGE, INTERMITTENT, JITTER, PHASE, START_UP
from protocol.robot.sensors import (
    EXACT,
    FAULTS,
    FULL_SCALES,
    MEANINGS,
    READING_INDICES,
    READING_NAMES,
    READINGS,
    SENSORS,
    Faultable,
    FaultKind,
    SensorSpec,
    amount_problem,
    noises,
    sensors_of,
)


def test_sensors_partition_the_readings() -> None:
    assert sorted(index for indices in READING_INDICES.values() for index in indices) == [
        *range(len(READING_NAMES))
    ]
    assert all(READING_INDICES[sensor] for sensor in SENSORS)
    assert (*SENSORS, "all") == get_args(Faultable)


def test_every_reading_has_a_meaning_and_a_full_scale() -> None:
    assert tuple(READINGS) == tuple(MEANINGS) == READING_NAMES
    assert all(MEANINGS.values())
    assert len(FULL_SCALES) == len(READING_NAMES)
    assert all(full_scale > 0.0 for full_scale in FULL_SCALES)


def test_draw_purposes_are_unique() -> None:
    purposes = [reading.noise.purpose for reading in READINGS.values() if reading.noise is not None]
    purposes += [PHASE, JITTER, START_UP, INTERMITTENT]
    assert len(set(purposes)) == len(purposes)
    assert max(purposes) < GARBAGE


def test_noise_densities_follow_the_spec() -> None:
    """Several readings of a sensor may share a density, but each has its own draw."""
    assert noises(EXACT) == []
    noisy = {name: reading.noise for name, reading in READINGS.items() if reading.noise is not None}
    for density in {noise.density for noise in noisy.values()}:
        assert noises(replace(EXACT, **{density: 0.5})) == [
            (name, 0.5, noise.purpose) for name, noise in noisy.items() if noise.density == density
        ]


def test_a_board_has_the_sensors_of_its_equipment() -> None:
    bare = sensors_of(SensorSpec(differentiates=True), imu=False, force_plate=False)
    assert bare == ("encoder", "torque")
    full = sensors_of(EXACT, imu=True, force_plate=True, roll=True)
    assert full == SENSORS


@pytest.mark.parametrize("fault", get_args(FaultKind))
def test_non_finite_or_negative_fault_amount_is_rejected(fault: FaultKind) -> None:
    assert fault in FAULTS
    for amount in (nan, inf, -4.0):
        assert amount_problem(fault, amount) is not None
    good = {"slow": 20.0, "delayed": 1.0, "intermittent": 0.5}
    assert amount_problem(fault, good.get(fault, 0.0)) is None
