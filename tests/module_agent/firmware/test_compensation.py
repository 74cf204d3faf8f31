"""Compensation: what a servo is told when disturbances are estimated."""

from dataclasses import replace
from math import nan

import pytest
from msgspec import structs

from module_agent.firmware.body_view import AngleAndRate, BodySample
from module_agent.firmware.compensation import Compensation, compensating
from module_agent.firmware.controller import ServoInput
from module_agent.firmware.dynamics import JointDynamics
from module_agent.firmware.estimators import TwoLags
from module_agent.firmware.kinematics import CarriedMass
from module_agent.firmware.servo import Servo, servo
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
NOTHING = Readings(*(0.0,) * len(Readings._fields))
ALL_ON = EstimatorSpec(
    servo_gain=0.9,
    gravity_gain=0.55,
    tilt_gain=0.25,
    tilt_threshold_rad_s=0.01,
    feedback_rad_nm=1e-3,
    lag_s=0.01,
    further_delay_ticks=4,
)


def seen(
    error_rad: float = 0.0,
    *,
    link_rad_s: float = 0.0,
    joint_rad_s: float = 0.0,
    lean_m: float = 0.0,
    torque_nm: float = 0.0,
) -> ServoInput:
    """The servo's input of one tick; the carried mass is a metre above the joint."""
    joint, link = AngleAndRate(error_rad, joint_rad_s), AngleAndRate(error_rad, link_rad_s)
    body = BodySample(joint, link, CarriedMass(1.0, lean_m, 1.0, 0.0, 0.0))
    sensors = NOTHING._replace(joint_torque_nm=torque_nm)
    observation = Observation(1, 1, 0, sensors, b"", ())
    about = 0, True, 0.0, error_rad, joint_rad_s
    return ServoInput(*about, joint, body, State.RUNNING, observation)


def torques(sheet: EstimatorSpec, inputs: list[ServoInput]) -> list[float]:
    """What is asked of the joint by a servo of 100 N m/rad and no more, with estimators."""
    own = config(0, PROPORTIONAL, tick_s=TICK_S)
    compensated = Compensation(Servo(own), own, sheet)
    return [compensated.torque_nm(one) for one in inputs]


def test_without_a_sheet_the_servo_is_the_very_same() -> None:
    own = config(0, FULL, tick_s=TICK_S)
    plain = servo(own)
    assert compensating(plain, own) is plain
    assert isinstance(compensating(plain, replace(own, estimators=ALL_ON)), Compensation)


def test_with_all_gains_off_it_is_the_servo_to_the_bit() -> None:
    own = config(0, FULL, tick_s=TICK_S)
    plain, compensated = Servo(own), Compensation(Servo(own), own, EstimatorSpec())
    for n in range(50):
        one = seen(0.01 * n, joint_rad_s=0.3 - 0.01 * n, link_rad_s=0.2, torque_nm=nan)
        assert compensated.torque_nm(one) == plain.torque_nm(one)


def test_each_disturbance_is_compensated_alone_and_all_of_them_add_up() -> None:
    """Below the motor's limit what is asked for is the sum of what each would ask for."""
    inputs = [
        seen(0.02, link_rad_s=0.4, joint_rad_s=0.1, lean_m=0.1, torque_nm=-5.0) for _ in range(60)
    ]
    off = {"gravity_gain": 0.0, "tilt_gain": 0.0, "feedback_rad_nm": 0.0}
    together = EstimatorSpec(gravity_gain=0.5, tilt_gain=0.25, feedback_rad_nm=1e-3)
    alone = [
        torques(EstimatorSpec(**{**off, "servo_gain": 0.0, key: getattr(together, key)}), inputs)
        for key in off
    ]
    assert all(abs(one[-1]) > 0.0 for one in alone)
    summed = [sum(parts) for parts in zip(*alone, torques(EstimatorSpec(), inputs), strict=True)]
    assert torques(together, inputs) == pytest.approx(summed, rel=1e-12)


def test_what_the_joint_stands_on_is_compensated_by_its_gain() -> None:
    """A foot that turns by 0.3 rad/s under a body at rest, for half a second; the joint turns."""
    inputs = [seen(joint_rad_s=-0.3) for _ in range(500)]
    found = torques(EstimatorSpec(servo_gain=0.0, tilt_gain=0.5), inputs)
    assert found[-1] == pytest.approx(-100.0 * 0.5 * 0.15)
    unfelt = EstimatorSpec(servo_gain=0.0, tilt_gain=0.5, tilt_threshold_rad_s=0.3)
    assert torques(unfelt, inputs)[-1] == pytest.approx(0.0, abs=1e-9)


def test_accelerations_and_pushes_are_compensated_while_all_is_known() -> None:
    """What carries 1 kg at 1 m: m g h is 9.81 N m/rad, K_p 100. The motor gives nothing."""
    lean_m_s2, push_nm = 2.0, 4.0
    dynamics = JointDynamics(0.0, lean_m_s2, 0.0, 0.0, 0.0, push_nm)
    calm = seen()
    moved = calm._replace(body=calm.body._replace(dynamics=dynamics))
    inputs = [moved._replace(tick=tick) for tick in range(DELAY_TICKS + 3)]
    off = EstimatorSpec(servo_gain=0.0, force_filter_s=0.0)
    translation = torques(structs.replace(off, translation_gain=0.5), inputs)
    assert translation == pytest.approx([100.0 * 0.5 * lean_m_s2 / 9.81] * len(inputs))
    contact = torques(structs.replace(off, contact_gain=0.5), inputs)
    assert contact[: DELAY_TICKS + 1] == [0.0] * (DELAY_TICKS + 1), "its torque is not known yet"
    assert contact[-1] == pytest.approx(-100.0 * 0.5 * push_nm / 9.81)
    lost = [one._replace(tick=99, state=State.HOLDING) for one in inputs[:1]]
    held = torques(structs.replace(off, translation_gain=0.5, contact_gain=0.5), inputs + lost)
    assert held[-1] == held[-2] != 0.0


def test_torque_is_taken_from_when_the_rest_was_sampled() -> None:
    sheet = EstimatorSpec(servo_gain=0.0, feedback_rad_nm=0.1, feedback_s=1e-6)
    found = torques(sheet, [seen(torque_nm=float(n + 1)) for n in range(DELAY_TICKS + 5)])
    assert found[:DELAY_TICKS] == [0.0] * DELAY_TICKS
    assert found[DELAY_TICKS:] == pytest.approx([10.0, 20.0, 30.0, 40.0, 50.0])


def test_estimates_may_be_older_than_the_error() -> None:
    inputs = [seen(0.01 * n, lean_m=0.1 * (n >= 3)) for n in range(12)]
    sheet = EstimatorSpec(gravity_gain=1.0, further_delay_ticks=4)
    leans = [-a - 1.0 * n for n, a in enumerate(torques(sheet, inputs))]
    assert leans[:7] == pytest.approx([0.0] * 7)
    assert leans[7:] == pytest.approx([100.0 * 0.09966865] * 5)


def test_lags_are_of_the_sum() -> None:
    lags = TwoLags(time_constant_s=0.01, tick_s=TICK_S)
    inputs = [seen(0.02 * (n % 7), lean_m=0.0) for n in range(40)]
    expected = [-100.0 * lags.update(one.error_rad).rad for one in inputs]
    assert torques(EstimatorSpec(lag_s=0.01), inputs) == pytest.approx(expected)


def test_a_tilt_that_is_reckoned_with_is_no_news_of_it() -> None:
    """The rates of a reckoned link are those of the estimate itself: it would go on for ever."""
    sheet = EstimatorSpec(servo_gain=0.0, tilt_gain=1.0)
    turning = [seen(joint_rad_s=-0.3) for _ in range(100)]
    reckoned = [one._replace(state=State.RECKONING) for one in turning]
    found = torques(sheet, [*turning, *reckoned])
    assert found[99:] == [found[99]] * 101


def test_the_lowest_board_reckons_from_the_foot_as_it_estimates_it() -> None:
    """What it tells the board above of its link: the foot as estimated, and the joint on it."""
    level, tilted = (board(0, estimators=EstimatorSpec(tilt_gain=gain)) for gain in (0.0, 0.25))
    assert level.support is None
    assert tilted.support is not None
    tilted.support.update(0.0, -40.0)
    said = [
        link(one.tick(one.read(observation(0, -DELAY_TICKS, still)))) for one in (level, tilted)
    ]
    assert [frame.sample_tick for frame in said] == [-DELAY_TICKS] * 2
    apart_rad = said[1].lower_link_rad - said[0].lower_link_rad
    assert apart_rad == pytest.approx(tilted.support.now.rad)
    assert tilted.support.now.rad == pytest.approx(0.04)
    assert board(1, estimators=EstimatorSpec(tilt_gain=0.25)).support is None
