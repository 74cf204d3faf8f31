"""Motor quantisation, rate limit and lag, and the behaviour of undriven motors."""

from math import exp, expm1, inf, nan
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from plant_server.hardware.actuators import Motor
from protocol.robot.hardware import MotorSpec
from tests.plant_server.plant import ANKLE, HIP, KNEE, LIMIT_NM, plant, run_tick

TICK_S = 1e-3
PROPERTY_SETTINGS = settings(max_examples=100, deadline=None, derandomize=True)
TORQUES = st.lists(st.floats(-200.0, 200.0), min_size=1, max_size=50)


def motor(**spec: Any) -> Motor:
    return Motor(MotorSpec(**spec), tick_s=TICK_S)


def integral_of_lag_nms(commands_nm: list[float], lag_s: float, tick_s: float) -> list[float]:
    """Integrate tau' = (u - tau) / T over each tick: u h + (tau_0 - u) T (1 - e^(-h/T))."""
    impulses_nms, torque_nm = [], 0.0
    for command_nm in commands_nm:
        gap_nm = torque_nm - command_nm
        impulses_nms.append(command_nm * tick_s - gap_nm * lag_s * expm1(-tick_s / lag_s))
        torque_nm = command_nm + gap_nm * exp(-tick_s / lag_s)
    return impulses_nms


@PROPERTY_SETTINGS
@given(
    commands=TORQUES,
    lag_s=st.floats(1e-5, 10.0),
    tick_s=st.sampled_from([1e-4, TICK_S, 1e-2]),
)
def test_a_tick_has_the_impulse_of_the_first_order_response(
    commands: list[float], lag_s: float, tick_s: float
) -> None:
    """The body therefore gets the correct momentum for any commands and lag."""
    model = Motor(MotorSpec(lag_s=lag_s), tick_s=tick_s)
    for command_nm, impulse_nms in zip(
        commands, integral_of_lag_nms(commands, lag_s, tick_s), strict=True
    ):
        applied_nms = model.torque_nm(command_nm) * tick_s
        assert applied_nms == pytest.approx(impulse_nms, rel=1e-9, abs=1e-9 * tick_s)


@pytest.mark.parametrize("lag_s", [5e-4, 2e-3, 0.02])
def test_a_step_is_delayed_by_exactly_the_lag(lag_s: float) -> None:
    """The total missing impulse of a 10 N m step is 10 N m times the lag."""
    model = motor(lag_s=lag_s)
    missing_nms = sum((10.0 - model.torque_nm(10.0)) * TICK_S for _ in range(1000))
    assert missing_nms == pytest.approx(10.0 * lag_s, rel=1e-9)


@PROPERTY_SETTINGS
@given(commands=TORQUES, rate=st.floats(100.0, 50_000.0))
def test_the_torque_approaches_the_command_within_the_rate_limit(
    commands: list[float], rate: float
) -> None:
    model, before = motor(torque_rate_nm_s=rate), 0.0
    change_max_nm = rate * TICK_S
    for command_nm in commands:
        applied_nm = model.torque_nm(command_nm)
        assert abs(applied_nm - before) <= change_max_nm * (1.0 + 1e-9)
        reached = abs(command_nm - before) <= change_max_nm
        assert applied_nm == pytest.approx(command_nm, abs=1e-9) or not reached
        assert (
            abs(applied_nm - command_nm)
            <= max(abs(before - command_nm) - change_max_nm, 0.0) + 1e-9
        )
        before = applied_nm


@PROPERTY_SETTINGS
@given(commands=TORQUES, step=st.sampled_from([0.05, 0.1, 1.0]))
def test_a_command_is_rounded_to_the_nearest_step(commands: list[float], step: float) -> None:
    model = motor(torque_step_nm=step)
    for command_nm in commands:
        applied_nm = model.torque_nm(command_nm)
        assert abs(applied_nm - command_nm) <= 0.5 * step * (1.0 + 1e-9)
        assert applied_nm / step == pytest.approx(round(applied_nm / step), abs=1e-6)


def test_a_stopped_motor_restarts_from_zero() -> None:
    model = motor(torque_rate_nm_s=1000.0, lag_s=0.01)
    for _ in range(100):
        model.torque_nm(50.0)
    model.force(0.0)
    again, fresh = model.torque_nm(50.0), motor(torque_rate_nm_s=1000.0, lag_s=0.01).torque_nm(50.0)
    assert again == fresh


def test_the_plant_applies_and_records_the_motor_output() -> None:
    """The torque limit applies before the motor model. Ideal motors pass the torque through."""
    slow = MotorSpec(torque_rate_nm_s=5000.0)
    ideal = MotorSpec()
    lockstep = plant(motor_specs=(slow, ideal, ideal))
    applied = [run_tick(lockstep, 40.0, 40.0, 1e6).torques_nm for _ in range(12)]
    assert [torques[ANKLE] for torques in applied] == [
        pytest.approx(min(5.0 * tick, 40.0)) for tick in range(1, 13)
    ]
    assert {torques[KNEE] for torques in applied} == {40.0}
    assert {torques[HIP] for torques in applied} == {LIMIT_NM}
    assert lockstep.plant.actuators.saturated == 12


@pytest.mark.parametrize("broken", [nan, inf, -inf])
def test_a_non_finite_command_never_reaches_a_motor(broken: float) -> None:
    lagging = MotorSpec(lag_s=0.01)
    lockstep = plant(motor_specs=(lagging,) * 3)
    run_tick(lockstep, 10.0, 10.0, 10.0)
    torques = [run_tick(lockstep, broken, 10.0, 10.0).torques_nm[ANKLE] for _ in range(50)]
    assert all(abs(torque) < 10.0 for torque in torques)
    assert torques[9] > torques[0], "the last valid command is held for ten ticks"
    assert torques[-1] < 0.1 * torques[9], "then the command is 0"


def test_motors_are_off_during_warm_up() -> None:
    lockstep = plant(warm_up_ticks=5, motor_specs=(MotorSpec(torque_rate_nm_s=1000.0),) * 3)
    warm_up = [run_tick(lockstep, 10.0, 10.0, 10.0).torques_nm for _ in range(5)]
    assert set(warm_up) == {(0.0, 0.0, 0.0)}
    assert run_tick(lockstep, 10.0, 10.0, 10.0).torques_nm == (1.0, 1.0, 1.0)


def test_removing_a_board_clears_its_torque() -> None:
    """The next board starts from zero torque, and so does the motor."""
    lockstep = plant(motor_specs=(MotorSpec(torque_rate_nm_s=1000.0),) * 3)
    for _ in range(8):
        run_tick(lockstep, 10.0, 10.0, 10.0)
    lockstep.remove(KNEE, "died")
    assert run_tick(lockstep, 10.0, 10.0, 10.0).torques_nm[KNEE] == 0.0
    lockstep.plant.admit(KNEE, 2)
    assert run_tick(lockstep, 10.0, 10.0, 10.0).torques_nm[KNEE] == pytest.approx(1.0)
