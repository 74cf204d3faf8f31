"""The readings that a board gets from faulty sensors."""

from math import isnan

import pytest

from plant_server.hardware.sensor_faults import SensorFaults
from protocol.robot.events import SensorFault
from protocol.robot.random_hash import RandomStream
from protocol.robot.sensors import (
    ALL,
    FAULTS,
    FULL_SCALES,
    OK,
    READING_INDICES,
    SENSORS,
    FaultKind,
    Readings,
    SensorName,
)

START = 100
PLANAR_SENSORS = tuple(name for name in SENSORS if name != "roll")


def truth(tick: int) -> Readings:
    return Readings(*(0.001 * tick + field for field in range(9)))


def faults(
    seed: int = 1, board: int = 1, has: tuple[SensorName, ...] = PLANAR_SENSORS
) -> SensorFaults:
    return SensorFaults(has, RandomStream(seed=seed, board=board), tick_s=0.001)


def faulty_readings(broken: SensorFaults, ticks: range) -> list[Readings]:
    return [Readings(*broken.apply(tick, truth(tick))) for tick in ticks]


def angles(kind: FaultKind, amount: float = 0.0, ticks: int = 0, count: int = 300) -> list[float]:
    broken = faults()
    broken.apply_command(START, SensorFault(1, "encoder", kind, amount, ticks))
    return [values[0] for values in faulty_readings(broken, range(START, START + count))]


def true_angles(ticks: range) -> list[float]:
    return [truth(tick)[0] for tick in ticks]


def test_off_reads_nan() -> None:
    assert all(map(isnan, angles("off")))


def test_stuck_repeats_the_first_reading() -> None:
    assert set(angles("stuck")) == {truth(START)[0]}


def test_slow_updates_at_the_given_interval() -> None:
    every = 20
    assert angles("slow", every) == [truth(START + tick // every * every)[0] for tick in range(300)]


def test_delayed_holds_its_first_reading_and_then_lags() -> None:
    late = 30
    expected = [truth(START)[0]] * late + true_angles(range(START, START + 300 - late))
    assert angles("delayed", late) == expected


def test_intermittent_reads_the_true_value_or_nan() -> None:
    readings = angles("intermittent", 0.3, count=4000)
    dropped = [isnan(angle) for angle in readings]
    for angle, true_angle in zip(readings, true_angles(range(START, START + 4000)), strict=True):
        assert isnan(angle) or angle == true_angle
    assert abs(sum(dropped) / len(dropped) - 0.3) < 0.03


def test_garbage_covers_the_full_scale() -> None:
    broken = faults()
    broken.apply_command(START, SensorFault(1, ALL, "garbage", 0.0, 0))
    for field, values in enumerate(
        zip(*faulty_readings(broken, range(START, START + 2000)), strict=True)
    ):
        assert all(abs(value) <= FULL_SCALES[field] for value in values)
        assert max(values) > 0.98 * FULL_SCALES[field]
        assert min(values) < -0.98 * FULL_SCALES[field]
        assert len(set(values)) == 2000


@pytest.mark.parametrize("kind", FAULTS)
def test_a_fault_affects_only_its_sensor_and_expires(kind: FaultKind) -> None:
    amount = {"slow": 5.0, "delayed": 5.0, "intermittent": 1.0, "offset": 0.1, "drift": 0.1}.get(
        kind, 0.0
    )
    for name in PLANAR_SENSORS:
        broken = faults()
        broken.apply_command(START, SensorFault(1, name, kind, amount, 40))
        for tick in range(START, START + 80):
            values = tuple(broken.apply(tick, truth(tick)))
            others = [field for field in range(7) if field not in READING_INDICES[name]]
            assert [values[field] for field in others] == [truth(tick)[field] for field in others]
            assert broken.active(tick) == ({} if kind == OK or tick >= START + 40 else {name: kind})
            if tick >= START + 40:
                assert values == truth(tick)


@pytest.mark.parametrize("every_ticks", [1, 4])
@pytest.mark.parametrize(
    ("sensor", "field"),
    [
        ("encoder", "joint_rad"),
        ("gyroscope", "joint_rad_s"),
        ("torque", "joint_torque_nm"),
        ("imu", "imu_rad"),
        ("foot", "foot_cop_m"),
    ],
)
def test_an_offset_is_a_step_and_a_drift_is_a_ramp(
    sensor: SensorName, field: str, every_ticks: int
) -> None:
    kinds: tuple[FaultKind, ...] = "offset", "drift"
    for kind in kinds:
        random = RandomStream(seed=1, board=1)
        broken = SensorFaults(PLANAR_SENSORS, random, tick_s=0.002, every_ticks=every_ticks)
        broken.apply_command(START, SensorFault(1, sensor, kind, -0.2, 0))
        for tick in range(START, START + 40, every_ticks):
            errors = dict.fromkeys(Readings._fields, 0.0)
            errors[field] = -0.2 if kind == "offset" else -0.2 * (tick - START) * 0.002
            if (sensor, kind) == ("imu", "drift"):
                errors["imu_rad_s"] = -0.2
            actual = [
                a - b for a, b in zip(broken.apply(tick, truth(tick)), truth(tick), strict=True)
            ]
            assert actual == pytest.approx(list(errors.values()), abs=1e-12)


def test_a_new_fault_replaces_the_previous_one() -> None:
    broken = faults()
    broken.apply_command(START, SensorFault(1, "imu", "off", 0.0, 1000))
    broken.apply_command(START + 1, SensorFault(1, "imu", "stuck", 0.0, 0))
    assert broken.active(START + 5000) == {"imu": "stuck"}
    broken.apply_command(START + 2, SensorFault(1, "imu", OK, 0.0, 0))
    assert broken.apply(START + 2, truth(3)) == list(truth(3))


def test_all_selects_only_the_sensors_of_the_board() -> None:
    broken = faults(has=("encoder", "torque"))
    broken.apply_command(START, SensorFault(1, ALL, "off", 0.0, 0))
    assert broken.active(START) == {"encoder": "off", "torque": "off"}
    values = broken.apply(START, truth(START))
    assert [isnan(value) for value in values] == [True, False, True, *[False] * 6]


@pytest.mark.parametrize(("kind", "amount"), [("garbage", 0.0), ("intermittent", 0.5)])
def test_random_faults_depend_only_on_seed_and_board(kind: FaultKind, amount: float) -> None:
    def run(seed: int, board: int) -> str:
        broken = faults(seed, board)
        broken.apply_command(START, SensorFault(1, ALL, kind, amount, 0))
        return repr(faulty_readings(broken, range(START, START + 50)))

    assert run(1, 1) == run(1, 1)
    assert run(1, 1) != run(2, 1)
    assert run(1, 1) != run(1, 2)


@pytest.mark.parametrize("start", [100, 101])
@pytest.mark.parametrize("every", [1, 2, 5])
def test_slow_and_delayed_faults_are_independent_of_the_sampling_period(
    start: int, every: int
) -> None:
    """In realtime a board's period is several ticks, but fault amounts are still in ticks."""
    ticks = range(100, 300, every)
    kinds: tuple[FaultKind, ...] = "slow", "delayed"
    for kind in kinds:
        broken = SensorFaults(
            SENSORS, RandomStream(seed=1, board=1), tick_s=0.001, every_ticks=every
        )
        broken.apply_command(start, SensorFault(1, "encoder", kind, 20, 0))
        ages = [
            round((truth(tick)[0] - broken.apply(tick, truth(tick))[0]) / 0.001)
            for tick in ticks
            if tick >= start
        ]
        assert max(ages) == (20 if kind == "delayed" else 20 - every)
        if kind == "delayed":
            assert set(ages[20 // every + 1 :]) == {20}
        else:
            assert ages.count(0) == pytest.approx(len(ages) * every / 20, abs=1)
