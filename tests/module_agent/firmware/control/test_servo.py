"""The servo: the paper's equation for tau, its limit, and an integral that does not wind up."""

from dataclasses import replace
from math import cos, sin
from typing import Literal

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec import structs

from decmesh.scenario.load import load
from module_agent.firmware.control.integral_leak import integral_leak_rad
from module_agent.firmware.control.servo import Servo, SlewingServo, plain_servo
from module_agent.firmware.control.servo_variants import with_variants
from module_agent.firmware.controller import Controller, ServoInput
from module_agent.firmware.sensing.body_view import AngleAndRate, BodySample
from module_agent.firmware.sensing.kinematics import CarriedMass
from protocol.robot.hardware import ServoGains
from protocol.robot.sensors import Readings
from protocol.robot.states import State
from protocol.wire.frames import Observation
from tests.module_agent.robot import config

PROPERTY = settings(max_examples=200, deadline=None, derandomize=True)
GAINS = ServoGains(
    kp_nm_rad=400.0,
    kd_nm_s_rad=100.0,
    ki_nm_rad_s=80.0,
    g_servo=0.7,
    gravity_weight=0.8,
    torque_limit_nm=1e9,
)
TICK_S = 0.001
DELAY_TICKS = 10
SMALL = st.floats(-1.0, 1.0, allow_subnormal=False)
INPUTS = st.lists(st.tuples(SMALL, SMALL, SMALL), min_size=1, max_size=20)


def build_servo(board_config):
    return with_variants(plain_servo(board_config), board_config)


def _servo(gains: ServoGains) -> Servo:
    return Servo(config(0, gains, tick_s=TICK_S))


def _servo_input(
    error_rad: float, rate_rad_s: float = 0.0, com_sway_rad: float = 0.0
) -> ServoInput:
    angle = AngleAndRate(error_rad, rate_rad_s)
    carried = CarriedMass(1.0, sin(com_sway_rad), cos(com_sway_rad), 0.0, 0.0)
    sensors = Observation(1, 1, 0, Readings(*(0.0,) * 9), b"", ())
    body = BodySample(angle, angle, carried)
    return ServoInput(0, True, 0.0, error_rad, rate_rad_s, angle, body, State.RUNNING, sensors)


def _torques(gains: ServoGains, inputs: list[tuple[float, float, float]]) -> list[float]:
    servo = _servo(gains)
    return [servo.torque_nm(_servo_input(*sample)) for sample in inputs]


@PROPERTY
@given(INPUTS)
def test_torque_is_the_equation(inputs: list[tuple[float, float, float]]) -> None:
    """tau = -[G_g alpha_CoM + G_servo (K_p eps + K_d alpha' + K_i integral)], G_g = w K_p.

    The integral is updated with a tick's error before it is used (S10).
    """
    integral = 0.0
    for torque, (error, rate, sway) in zip(_torques(GAINS, inputs), inputs, strict=True):
        integral += error * 0.001
        servo = 400.0 * error + 100.0 * rate + 80.0 * integral
        assert torque == pytest.approx(-(0.8 * 400.0 * sway + 0.7 * servo), rel=1e-12, abs=1e-12)


@PROPERTY
@given(INPUTS, INPUTS, st.floats(-2.0, 2.0))
def test_below_its_limit_the_servo_is_linear(
    first: list[tuple[float, float, float]],
    second: list[tuple[float, float, float]],
    factor: float,
) -> None:
    """Superposition holds over a whole input history, up to rounding."""
    both = [
        (a[0] + factor * b[0], a[1] + factor * b[1], a[2] + factor * b[2])
        for a, b in zip(first, second, strict=False)
    ]
    expected = [
        a + factor * b
        for a, b in zip(_torques(GAINS, first), _torques(GAINS, second), strict=False)
    ]
    assert _torques(GAINS, both) == pytest.approx(expected, rel=1e-9, abs=1e-9)


def test_each_term_restores() -> None:
    """A positive error, rate or sway gives a negative torque."""
    for inputs in ((0.1, 0.0, 0.0), (0.0, 0.1, 0.0), (0.0, 0.0, 0.1)):
        assert _torques(GAINS, [inputs])[0] < 0.0
    assert _torques(GAINS, [(0.0, 0.0, 0.0)]) == [0.0]


@PROPERTY
@given(INPUTS, st.floats(0.1, 500.0))
def test_torque_never_passes_its_limit(
    inputs: list[tuple[float, float, float]], limit: float
) -> None:
    limited = structs.replace(GAINS, torque_limit_nm=limit)
    assert all(abs(torque) <= limit for torque in _torques(limited, inputs))


@pytest.mark.parametrize("side", [1.0, -1.0])
def test_integral_is_frozen_while_the_error_deepens_saturation(side: float) -> None:
    servo = _servo(structs.replace(GAINS, torque_limit_nm=10.0))
    for _ in range(1000):
        torque = servo.torque_nm(_servo_input(side))
        assert torque == -side * 10.0
    assert servo.integral_rad_s == 0.0


@pytest.mark.parametrize("side", [1.0, -1.0])
def test_integral_unwinds_while_saturated(side: float) -> None:
    """The rate alone saturates the torque, and the error acts against the saturation."""
    servo = _servo(structs.replace(GAINS, torque_limit_nm=10.0))
    for tick in range(1, 101):
        torque = servo.torque_nm(_servo_input(-0.1 * side, 9.0 * side))
        assert torque == -side * 10.0
        assert servo.integral_rad_s == pytest.approx(-0.1 * side * TICK_S * tick)


def test_after_saturation_the_torque_returns_without_delay() -> None:
    """Without anti-windup, 10 s of integration would keep the torque saturated."""
    servo = _servo(structs.replace(GAINS, torque_limit_nm=10.0, kd_nm_s_rad=0.0))
    for _ in range(10_000):
        servo.torque_nm(_servo_input(1.0))
    after = servo.torque_nm(_servo_input(-0.01))
    assert after == pytest.approx(0.7 * 400.0 * 0.01, rel=1e-3)


def test_the_integral_survives_a_change_of_goal() -> None:
    """S10: one integrator per board, neither reset nor frozen by switching."""
    servo = _servo(GAINS)
    for error in (0.5, -0.2, 0.0, 0.3):
        servo.torque_nm(_servo_input(error))
    assert servo.integral_rad_s == pytest.approx(0.6 * TICK_S)


def _slewing(rate: float = 1000.0) -> SlewingServo:
    return SlewingServo(replace(config(0, GAINS, tick_s=TICK_S), torque_rate_nm_s=rate))


def test_slewing_servo_is_used_only_with_a_rate_limit() -> None:
    unlimited = config(0, GAINS, tick_s=TICK_S)
    assert type(build_servo(unlimited)) is Servo
    assert type(build_servo(replace(unlimited, torque_rate_nm_s=1.0))) is SlewingServo


@PROPERTY
@given(inputs=INPUTS, rate=st.floats(100.0, 1e6))
def test_torque_change_respects_the_rate_limit(
    inputs: list[tuple[float, float, float]], rate: float
) -> None:
    slewing, before = _slewing(rate), 0.0
    for sample in inputs:
        commanded = slewing.torque_nm(_servo_input(*sample))
        assert abs(commanded - before) <= rate * TICK_S * (1.0 + 1e-9)
        before = commanded


@PROPERTY
@given(inputs=INPUTS)
def test_high_rate_limit_equals_the_plain_servo(inputs: list[tuple[float, float, float]]) -> None:
    plain, slewing = _servo(GAINS), _slewing(1e9)
    for sample in inputs:
        assert slewing.torque_nm(_servo_input(*sample)) == pytest.approx(
            plain.torque_nm(_servo_input(*sample)), abs=1e-9
        )
        assert slewing.integral_rad_s == plain.integral_rad_s


@pytest.mark.parametrize("side", [1.0, -1.0])
def test_integral_is_frozen_while_the_rate_limit_is_active(side: float) -> None:
    """Integration resumes when the error changes sign."""
    slewing = _slewing()
    for _ in range(50):
        slewing.torque_nm(_servo_input(side))
    assert slewing.integral_rad_s == 0.0
    slewing.torque_nm(_servo_input(-0.01 * side, 0.0, side))
    assert slewing.integral_rad_s == pytest.approx(-0.01 * side * TICK_S)


def _variant(**variants: bool) -> Controller:
    gains = structs.replace(GAINS, ki_nm_rad_s=0.0, gravity_weight=0.0, **variants)
    return build_servo(config(0, gains, tick_s=TICK_S, lumped_delay_ticks=DELAY_TICKS))


def test_by_default_the_servo_is_the_plain_one() -> None:
    assert type(build_servo(config(0, GAINS, tick_s=TICK_S))) is Servo


@PROPERTY
@given(st.lists(SMALL, min_size=1, max_size=20))
def test_the_derivative_of_the_error_is_its_difference_from_tick_to_tick(
    errors: list[float],
) -> None:
    """tau = -G eps (K_p + s K_d), with eps 0 before the release, so a step gives a spike."""
    variant = _variant(derives_error=True)
    before = 0.0
    for error in errors:
        torque = variant.torque_nm(_servo_input(error, rate_rad_s=1e3))
        expected = -0.7 * (400.0 * error + 100.0 * (error - before) / TICK_S)
        assert torque == pytest.approx(expected, rel=1e-9, abs=1e-9)
        before = error


def test_empty_delay_line_gives_zero_torque_for_one_delay() -> None:
    variant, plain = _variant(starts_empty=True), _variant()
    samples = [_servo_input(0.2, 0.1)._replace(tick=tick) for tick in range(2 * DELAY_TICKS)]
    torques = [variant.torque_nm(sample) for sample in samples]
    assert torques == [0.0] * DELAY_TICKS + [plain.torque_nm(samples[0])] * DELAY_TICKS


def test_first_sample_of_an_empty_delay_line_is_a_step_of_the_error() -> None:
    """The step occurs with the first sample, not at the release."""
    variant = _variant(starts_empty=True, derives_error=True)
    torques = [
        variant.torque_nm(_servo_input(0.2)._replace(tick=tick)) for tick in range(DELAY_TICKS + 2)
    ]
    assert torques[DELAY_TICKS - 1] == 0.0
    assert torques[DELAY_TICKS] == pytest.approx(-0.7 * 0.2 * (400.0 + 100.0 / TICK_S))
    assert torques[DELAY_TICKS + 1] == pytest.approx(-0.7 * 0.2 * 400.0)


def test_gravity_compensation_has_a_gain_of_its_own() -> None:
    """It depends on the load stiffness, so doubling K_p does not double it."""
    configured = structs.replace(GAINS, load_stiffness_nm_rad=300.0)
    for gains in (configured, structs.replace(configured, kp_nm_rad=800.0)):
        assert _servo(gains).torque_nm(_servo_input(0.0, 0.0, 0.1)) == pytest.approx(
            -0.8 * 300.0 * 0.1
        )


@pytest.mark.parametrize(("mode", "k_p"), [("load", 400.0), ("gains", 400.0 * 9.81)])
def test_measured_load_stiffness_is_m_g_h(mode: Literal["load", "gains"], k_p: float) -> None:
    """The load is 1 kg at a height of 1 m."""
    servo = _servo(structs.replace(GAINS, heard=mode, ki_nm_rad_s=0.0))
    expected_nm = -(0.8 * 9.81 * 0.1 + 0.7 * k_p * 0.02)
    assert servo.torque_nm(_servo_input(0.02, 0.0, 0.1)) == pytest.approx(expected_nm)


def test_a_leak_drains_the_integral():
    servo = Servo(config(0, GAINS, integral_leak_rad=0.01))
    servo.integral_rad_s = 1.0
    servo.torque_nm(_servo_input(0.0))
    assert servo.integral_rad_s == pytest.approx(1.0 - 0.01 * TICK_S, abs=1e-12)


def test_the_leg_with_the_worse_sensors_sets_the_leak():
    one, both = (
        integral_leak_rad(load("biped", [f"board.{joint}.sensors.encoder_offset_deg=0.2"]))
        for joint in ("left_knee", "knee")
    )
    assert one == both > integral_leak_rad(load("biped"))


def test_a_gain_of_zero_determines_neither_integral_nor_resting_error():
    servo, seen = _servo(structs.replace(GAINS, kp_nm_rad=0.0, ki_nm_rad_s=0.0)), _servo_input(0.1)
    servo.infer_integral(seen, 3.0)
    assert (servo.integral_rad_s, servo.resting_error_rad(seen.body.supported, 1.0)) == (0.0, 0.0)
