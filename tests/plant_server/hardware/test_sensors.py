"""Sensor models: quantisation, bias, noise, clock error and differentiation."""

from collections.abc import Collection
from itertools import pairwise
from math import exp, isnan, nan, sqrt

import pytest
from msgspec.structs import replace

from plant_server.hardware.sensors import Differentiator, Instruments
from protocol.robot.clocks import Clock
from protocol.robot.events import SensorFault
from protocol.robot.hardware import STEADY, ClockSpec
from protocol.robot.random_hash import RandomStream
from protocol.robot.sensors import (
    EXACT,
    READINGS,
    SENSORS,
    Readings,
    SensorName,
    SensorSpec,
)
from protocol.wire.frames import Observation, decode
from tests.plant_server.plant import ANKLE, HIP, KNEE, finish_tick, open_tick, plant, run_tick

TICK_S = 1e-3
TRUTH = Readings(0.1234567, 0.5, 3.0, -0.2345678, 0.25, 490.0, 0.01, -2.0, 9.5)
BITS_14 = 2.0 * 3.141592653589793 / 2**14


def instruments(
    spec: SensorSpec,
    clock_spec: ClockSpec = STEADY,
    *,
    has: Collection[SensorName] = SENSORS,
    every_ticks: int = 1,
) -> Instruments:
    clock = Clock(clock_spec, seed=1, board=HIP, tick_s=TICK_S)
    random = RandomStream(seed=1, board=HIP)
    return Instruments(spec, clock, random, has=has, tick_s=TICK_S, every_ticks=every_ticks)


def measured(spec: SensorSpec, ticks: int, truth: Readings = TRUTH) -> list[Readings]:
    sensors = instruments(spec)
    return [sensors.measure(tick, truth) for tick in range(ticks)]


def test_exact_sensors_read_the_true_values() -> None:
    lockstep = plant()
    for _ in range(5):
        run_tick(lockstep, 1.0, -2.0, 3.0)
    observations = open_tick(lockstep)
    body = lockstep.plant.body
    for board in (ANKLE, KNEE, HIP):
        assert observations[board].readings.joint_rad == body.angles_rad[board]
        assert observations[board].readings.joint_rad_s == body.rates_rad_s[board]
        assert observations[board].readings.joint_torque_nm == body.torques_nm[board]
    assert (
        observations[HIP].readings.imu_rad
        == body.angles_rad[0] + body.angles_rad[1] + body.angles_rad[2]
    )
    assert (observations[KNEE].readings.imu_rad, observations[KNEE].readings.foot_force_n) == (
        0.0,
        0.0,
    )
    assert observations[ANKLE].readings.foot_force_n == body.foot_force_n


@pytest.mark.parametrize("step_rad", [BITS_14, 0.01, 0.39])
def test_an_encoder_is_off_by_half_a_step_at_most(step_rad: float) -> None:
    sensors = instruments(SensorSpec(encoder_step_rad=step_rad))
    errors = []
    for i in range(-2000, 2000):
        true_rad = i * 0.00177
        measured_rad = sensors.measure(0, TRUTH._replace(joint_rad=true_rad)).joint_rad
        assert measured_rad / step_rad == pytest.approx(round(measured_rad / step_rad), abs=1e-9)
        errors.append(abs(measured_rad - true_rad))
    assert 0.49 * step_rad < max(errors) <= 0.5 * step_rad * (1.0 + 1e-12)


def test_offset_and_bias_are_added() -> None:
    spec = SensorSpec(
        encoder_offset_rad=0.01,
        imu_bias_rad=-0.02,
        imu_rate_bias_rad_s=0.03,
        imu_force_bias_m_s2=0.04,
    )
    (readings,) = measured(spec, 1)
    assert readings.joint_rad == TRUTH.joint_rad + 0.01
    assert readings.imu_rad == TRUTH.imu_rad - 0.02
    assert readings.imu_rad_s == TRUTH.imu_rad_s + 0.03
    assert readings.joint_rad_s == TRUTH.joint_rad_s
    assert readings.joint_torque_nm == TRUTH.joint_torque_nm
    assert readings.imu_across_m_s2 == TRUTH.imu_across_m_s2 + 0.04
    assert readings.imu_along_m_s2 == TRUTH.imu_along_m_s2
    assert readings[5:7] == TRUTH[5:7]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "field"),
    [
        ("joint_rate_noise_rad_s_per_sqrt_hz", "joint_rad_s"),
        ("imu_noise_rad_per_sqrt_hz", "imu_rad"),
        ("imu_rate_noise_rad_s_per_sqrt_hz", "imu_rad_s"),
        ("torque_noise_nm_per_sqrt_hz", "joint_torque_nm"),
        ("foot_force_noise_n_per_sqrt_hz", "foot_force_n"),
        ("foot_cop_noise_m_per_sqrt_hz", "foot_cop_m"),
    ],
)
def test_noise_variance_is_the_squared_density_divided_by_the_tick(key: str, field: str) -> None:
    """Its integral is a random walk of density * sqrt(t). It is white to four standard errors."""
    density, n = 2e-4, 20_000
    samples = measured(replace(EXACT, **{key: density}), n)
    noise = [getattr(sample, field) - getattr(TRUTH, field) for sample in samples]
    variance = sum(x * x for x in noise) / n
    assert abs(variance / (density**2 / TICK_S) - 1.0) < 4.0 * sqrt(2.0 / n)
    autocovariance = sum(a * b for a, b in pairwise(noise)) / n
    assert abs(autocovariance) < 4.0 * variance / sqrt(n)
    for other in set(Readings._fields) - {field}:
        assert {getattr(sample, other) for sample in samples} == {getattr(TRUTH, other)}


@pytest.mark.parametrize("field", [name for name in Readings._fields if READINGS[name].noise])
def test_noise_equals_the_specified_draw(field: str) -> None:
    """Check the exact values from `protocol/README.md`; statistics cannot detect a wrong sign."""
    noise, density = READINGS[field].noise, 2e-4
    assert noise is not None
    random = RandomStream(seed=1, board=HIP)
    for tick, readings in enumerate(measured(replace(EXACT, **{noise.density: density}), 20)):
        drawn = density / sqrt(TICK_S) * random.normal(tick, noise.purpose)
        added = getattr(readings, field) - getattr(TRUTH, field)
        assert added == pytest.approx(drawn, abs=1e-12)


@pytest.mark.slow
def test_noise_scales_with_the_sampling_period() -> None:
    """A board that reads at a quarter of the rate averages over four ticks."""
    spec, n = SensorSpec(imu_noise_rad_per_sqrt_hz=2e-4), 20_000
    sensors = instruments(spec, every_ticks=4)
    noise = [sensors.measure(4 * k, TRUTH).imu_rad - TRUTH.imu_rad for k in range(n)]
    variance = sum(x * x for x in noise) / n
    assert abs(variance / (4e-8 / (4.0 * TICK_S)) - 1.0) < 4.0 * sqrt(2.0 / n)


def test_a_missing_imu_has_no_noise_or_bias() -> None:
    spec = SensorSpec(imu_noise_rad_per_sqrt_hz=1.0, imu_bias_rad=1.0, imu_force_bias_m_s2=1.0)
    zeros = Readings(*(0.0,) * len(Readings._fields))
    assert instruments(spec, has=("encoder", "torque")).measure(0, zeros) == zeros


def test_clock_jitter_ages_the_readings() -> None:
    clock = Clock(ClockSpec(jitter_s=4e-4), seed=1, board=HIP, tick_s=TICK_S)
    sensors = instruments(SensorSpec(), ClockSpec(jitter_s=4e-4))
    for tick in range(200):
        age_s = clock.age_ticks(tick) * TICK_S
        readings = sensors.measure(tick, TRUTH)
        assert readings.joint_rad == pytest.approx(TRUTH.joint_rad - 0.5 * age_s, abs=1e-15)
        assert readings.imu_rad == pytest.approx(TRUTH.imu_rad - 0.25 * age_s, abs=1e-15)


def test_the_differentiator_is_exact_for_a_constant_rate() -> None:
    rate = Differentiator(tick_s=TICK_S, filter_s=0.0)
    assert rate.rate_rad_s(0, 0.3) == 0.0
    for tick in range(1, 100):
        assert rate.rate_rad_s(tick, 0.3 + 0.002 * tick) == pytest.approx(2.0)


def test_the_filtered_rate_has_an_exponential_step_response() -> None:
    filter_s = 0.02
    rate = Differentiator(tick_s=TICK_S, filter_s=filter_s)
    rate.rate_rad_s(0, 0.0)
    for tick in range(1, 200):
        expected = 2.0 * (1.0 - exp(-tick * TICK_S / filter_s))
        assert rate.rate_rad_s(tick, 0.002 * tick) == pytest.approx(expected)


def test_the_differentiator_recovers_after_nan_angles() -> None:
    rate = Differentiator(tick_s=TICK_S, filter_s=0.0)
    rate.rate_rad_s(0, 0.0)
    assert isnan(rate.rate_rad_s(1, nan))
    assert isnan(rate.rate_rad_s(2, nan))
    assert rate.rate_rad_s(3, 0.006) == pytest.approx(2.0)


def test_the_rate_from_a_quantised_angle_is_quantised() -> None:
    """A stuck encoder also freezes the rate that is derived from it."""
    spec = SensorSpec(encoder_step_rad=0.01, differentiates=True)
    lockstep = plant(
        sensor_specs=(spec,) * 3,
        clock_specs=(STEADY,) * 3,
        events=[(50, SensorFault(KNEE, "encoder", "stuck", 0.0, 0))],
    )
    observations: list[Observation] = []
    for _ in range(100):
        observations.append(open_tick(lockstep)[KNEE])
        finish_tick(lockstep)
    for before, current in pairwise(observations):
        steps = current.readings.joint_rad_s * TICK_S / 0.01
        assert steps == pytest.approx(round(steps), abs=1e-9)
        assert current.readings.joint_rad_s == pytest.approx(
            (current.readings.joint_rad - before.readings.joint_rad) / TICK_S
        )
    assert {frame.readings.joint_rad_s for frame in observations[51:]} == {0.0}
    assert len({frame.readings.joint_rad for frame in observations[:50]}) > 1
    assert len({frame.readings.joint_rad for frame in observations[50:]}) == 1


def test_noise_is_determined_by_the_seed() -> None:
    spec = SensorSpec(imu_noise_rad_per_sqrt_hz=1e-3)

    def run(seed: int) -> list[float]:
        lockstep = plant(sensor_specs=(spec,) * 3, clock_specs=(STEADY,) * 3, seed=seed)
        angles = []
        for _ in range(20):
            angles.append(open_tick(lockstep)[HIP].readings.imu_rad)
            finish_tick(lockstep)
        return angles

    assert run(1) == run(1)
    assert run(1) != run(2)


def test_a_retransmitted_observation_has_the_same_readings() -> None:
    """Noise is drawn once per tick, however often the observation is sent."""
    spec = SensorSpec(imu_noise_rad_per_sqrt_hz=1e-3, encoder_step_rad=0.01, differentiates=True)
    lockstep = plant(sensor_specs=(spec,) * 3, clock_specs=(STEADY,) * 3)
    run_tick(lockstep)
    observations = open_tick(lockstep)
    assert decode(Observation, lockstep.observation(HIP)) == observations[HIP]
    assert (
        decode(Observation, lockstep.waive_frame(KNEE, HIP)).readings.imu_rad
        == observations[HIP].readings.imu_rad
    )


def test_the_differentiator_restarts_for_a_new_board() -> None:
    spec = SensorSpec(encoder_step_rad=1e-4, differentiates=True)
    lockstep = plant(sensor_specs=(spec,) * 3, clock_specs=(STEADY,) * 3)
    for _ in range(50):
        run_tick(lockstep)
    assert open_tick(lockstep)[KNEE].readings.joint_rad_s != 0.0
    finish_tick(lockstep)
    lockstep.remove(KNEE, "died")
    for _ in range(50):
        run_tick(lockstep)
    lockstep.plant.admit(KNEE, 2)
    assert open_tick(lockstep)[KNEE].readings.joint_rad_s == 0.0
