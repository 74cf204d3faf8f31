"""Compensation: the servo's input and torque when disturbances are estimated."""

from dataclasses import replace
from math import nan

import pytest
from msgspec import structs

from module_agent.firmware.control.compensation import (
    Compensation,
    estimated_support,
    with_compensation,
)
from module_agent.firmware.control.estimators import TwoLags
from module_agent.firmware.control.servo import Servo, plain_servo
from module_agent.firmware.controller import ServoInput
from module_agent.firmware.sensing.body_view import AngleAndRate, BodySample
from module_agent.firmware.sensing.dynamics import JointDynamics
from module_agent.firmware.sensing.kinematics import CarriedMass
from protocol.robot.hardware import EstimatorSpec
from protocol.robot.sensors import Readings
from protocol.robot.states import State
from protocol.wire.frames import Observation
from tests.module_agent.robot import (
    DELAY_TICKS,
    FULL,
    PROPORTIONAL,
    board,
    config,
    link,
    observation,
    still,
)

TICK_S = 1e-3
ZERO_READINGS = Readings(*(0.0,) * len(Readings._fields))
ALL_ON = EstimatorSpec(
    servo_gain=0.9,
    gravity_gain=0.55,
    tilt_gain=0.25,
    tilt_threshold_rad_s=0.01,
    feedback_rad_nm=1e-3,
    lag_s=0.01,
    further_delay_ticks=4,
)


def servo_input(
    error_rad: float = 0.0,
    *,
    link_rad_s: float = 0.0,
    joint_rad_s: float = 0.0,
    lean_m: float = 0.0,
    torque_nm: float = 0.0,
) -> ServoInput:
    """Return one tick's servo input, with the supported mass one metre above the joint."""
    joint, link = AngleAndRate(error_rad, joint_rad_s), AngleAndRate(error_rad, link_rad_s)
    body = BodySample(joint, link, CarriedMass(1.0, lean_m, 1.0, 0.0, 0.0))
    sensors = ZERO_READINGS._replace(joint_torque_nm=torque_nm)
    observation = Observation(1, 1, 0, sensors, b"", ())
    fields = 0, True, 0.0, error_rad, joint_rad_s
    return ServoInput(*fields, joint, body, State.RUNNING, observation)


def torques(spec: EstimatorSpec, inputs: list[ServoInput]) -> list[float]:
    """Return the torques of a proportional servo of 100 N m/rad with these estimators."""
    board_config = config(0, PROPORTIONAL, tick_s=TICK_S)
    compensated = Compensation(Servo(board_config), board_config, spec)
    return [compensated.torque_nm(sample) for sample in inputs]


def test_servo_is_not_wrapped_without_estimators() -> None:
    board_config = config(0, FULL, tick_s=TICK_S)
    plain = plain_servo(board_config)
    assert with_compensation(plain, board_config) is plain
    assert isinstance(
        with_compensation(plain, replace(board_config, estimators=ALL_ON)), Compensation
    )


def test_zero_gains_are_bit_identical_to_the_plain_servo() -> None:
    board_config = config(0, FULL, tick_s=TICK_S)
    plain, compensated = (
        Servo(board_config),
        Compensation(Servo(board_config), board_config, EstimatorSpec()),
    )
    for n in range(50):
        sample = servo_input(0.01 * n, joint_rad_s=0.3 - 0.01 * n, link_rad_s=0.2, torque_nm=nan)
        assert compensated.torque_nm(sample) == plain.torque_nm(sample)


def test_compensations_add_up() -> None:
    """Below the motor's limit, the torque is the sum of the torques of each estimator alone."""
    inputs = [
        servo_input(0.02, link_rad_s=0.4, joint_rad_s=0.1, lean_m=0.1, torque_nm=-5.0)
        for _ in range(60)
    ]
    off = {"gravity_gain": 0.0, "tilt_gain": 0.0, "feedback_rad_nm": 0.0}
    combined = EstimatorSpec(gravity_gain=0.5, tilt_gain=0.25, feedback_rad_nm=1e-3)
    alone = [
        torques(EstimatorSpec(**{**off, "servo_gain": 0.0, key: getattr(combined, key)}), inputs)
        for key in off
    ]
    assert all(abs(series[-1]) > 0.0 for series in alone)
    summed = [sum(parts) for parts in zip(*alone, torques(EstimatorSpec(), inputs), strict=True)]
    assert torques(combined, inputs) == pytest.approx(summed, rel=1e-12)


def test_support_tilt_is_compensated_with_its_gain() -> None:
    """The foot turns at 0.3 rad/s for half a second under a body at rest."""
    inputs = [servo_input(joint_rad_s=-0.3) for _ in range(500)]
    results = torques(EstimatorSpec(servo_gain=0.0, tilt_gain=0.5), inputs)
    assert results[-1] == pytest.approx(-100.0 * 0.5 * 0.15)
    in_dead_band = EstimatorSpec(servo_gain=0.0, tilt_gain=0.5, tilt_threshold_rad_s=0.3)
    assert torques(in_dead_band, inputs)[-1] == pytest.approx(0.0, abs=1e-9)


def test_translation_and_contact_are_updated_from_complete_samples() -> None:
    """The load is 1 kg at 1 m, so m g h is 9.81 N m/rad. K_p is 100 and the sensed torque is 0."""
    lean_m_s2, push_nm = 2.0, 4.0
    dynamics = JointDynamics(0.0, lean_m_s2, 0.0, 0.0, 0.0, push_nm)
    calm = servo_input()
    moved = calm._replace(body=calm.body._replace(dynamics=dynamics))
    inputs = [moved._replace(tick=tick) for tick in range(DELAY_TICKS + 3)]
    off = EstimatorSpec(servo_gain=0.0, force_filter_s=0.0)
    translation = torques(structs.replace(off, translation_gain=0.5), inputs)
    assert translation == pytest.approx([100.0 * 0.5 * lean_m_s2 / 9.81] * len(inputs))
    contact = torques(structs.replace(off, contact_gain=0.5), inputs)
    assert contact[: DELAY_TICKS + 1] == [0.0] * (DELAY_TICKS + 1), "its torque is not known yet"
    assert contact[-1] == pytest.approx(-100.0 * 0.5 * push_nm / 9.81)
    lost = [sample._replace(tick=99, state=State.HOLDING) for sample in inputs[:1]]
    held = torques(structs.replace(off, translation_gain=0.5, contact_gain=0.5), inputs + lost)
    assert held[-1] == held[-2] != 0.0


def test_torque_feedback_is_delayed_like_the_sample() -> None:
    spec = EstimatorSpec(servo_gain=0.0, feedback_rad_nm=0.1, feedback_s=1e-6)
    results = torques(spec, [servo_input(torque_nm=float(n + 1)) for n in range(DELAY_TICKS + 5)])
    assert results[:DELAY_TICKS] == [0.0] * DELAY_TICKS
    assert results[DELAY_TICKS:] == pytest.approx([10.0, 20.0, 30.0, 40.0, 50.0])


def test_estimates_may_be_older_than_the_error() -> None:
    inputs = [servo_input(0.01 * n, lean_m=0.1 * (n >= 3)) for n in range(12)]
    spec = EstimatorSpec(gravity_gain=1.0, further_delay_ticks=4)
    leans = [-a - 1.0 * n for n, a in enumerate(torques(spec, inputs))]
    assert leans[:7] == pytest.approx([0.0] * 7)
    assert leans[7:] == pytest.approx([100.0 * 0.09966865] * 5)


def test_lags_apply_to_the_sum() -> None:
    lags = TwoLags(time_constant_s=0.01, tick_s=TICK_S)
    inputs = [servo_input(0.02 * (n % 7), lean_m=0.0) for n in range(40)]
    expected = [-100.0 * lags.update(sample.error_rad).rad for sample in inputs]
    assert torques(EstimatorSpec(lag_s=0.01), inputs) == pytest.approx(expected)


def test_tilt_estimate_is_held_during_dead_reckoning() -> None:
    """Dead-reckoned rates derive from the estimate itself, which would then grow for ever."""
    spec = EstimatorSpec(servo_gain=0.0, tilt_gain=1.0)
    turning = [servo_input(joint_rad_s=-0.3) for _ in range(100)]
    reckoned = [sample._replace(state=State.RECKONING) for sample in turning]
    results = torques(spec, [*turning, *reckoned])
    assert results[99:] == [results[99]] * 101


def test_bottom_board_reckons_from_the_estimated_tilt() -> None:
    """The orientation that it sends upwards is the estimated tilt plus the joint angle."""
    level, tilted = (board(0, estimators=EstimatorSpec(tilt_gain=gain)) for gain in (0.0, 0.25))
    assert estimated_support(level.servo, level.config) is None
    support = estimated_support(tilted.servo, tilted.config)
    assert support is not None
    support.update(0.0, -40.0)
    frames = [
        link(ankle.tick(ankle.decode_next(observation(0, -DELAY_TICKS, still))))
        for ankle in (level, tilted)
    ]
    assert [frame.sample_tick for frame in frames] == [-DELAY_TICKS] * 2
    apart_rad = frames[1].lower_link_rad - frames[0].lower_link_rad
    assert apart_rad == pytest.approx(support.now.rad)
    assert support.now.rad == pytest.approx(0.04)
    knee = board(1, estimators=EstimatorSpec(tilt_gain=0.25))
    assert estimated_support(knee.servo, knee.config) is None
