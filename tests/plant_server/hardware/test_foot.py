"""The foot's limit on the ankle torque, and the recording of tipping."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from plant_server.body.body import Body, Spring
from plant_server.body.chain import Chain
from plant_server.hardware.foot import Foot
from protocol.robot.hardware import FootSpec
from tests.plant_server.plant import ANKLE, SEGMENT, events_of, plant, run_tick

SOLE = FootSpec(ahead_m=0.2, behind_m=0.05)
PROPERTY_SETTINGS = settings(max_examples=200, deadline=None, derandomize=True)


def body(force_n: float = 300.0, spring: Spring | None = None, angle_rad: float = 0.0) -> Body:
    result = Body(
        Chain([SEGMENT]),
        initial_angles_rad=[angle_rad],
        tick_s=1e-3,
        substeps=1,
        passive=[spring],
    )
    result.foot_force_n = force_n
    return result


@PROPERTY_SETTINGS
@given(torque_nm=st.floats(-500.0, 500.0), force_n=st.floats(-100.0, 2000.0))
def test_the_centre_of_pressure_stays_under_the_sole(torque_nm: float, force_n: float) -> None:
    foot = Foot(SOLE)
    passed_nm = foot.limit_torque(torque_nm, body(force_n))
    if force_n <= 0.0:
        assert passed_nm == 0.0
        return
    cop_m = -passed_nm / force_n
    assert -SOLE.behind_m - 1e-12 <= cop_m <= SOLE.ahead_m + 1e-12
    assert foot.tipping == (passed_nm != torque_nm)


@PROPERTY_SETTINGS
@given(torque_nm=st.floats(-15.0, 14.0))
def test_a_torque_within_the_limits_is_unchanged(torque_nm: float) -> None:
    foot = Foot(SOLE)
    assert foot.limit_torque(torque_nm, body()) == torque_nm
    assert not foot.tipping


def test_a_foot_without_motor_torque_does_not_tip() -> None:
    """This holds before the first tick, and after the ankle becomes undriven."""
    foot = Foot(SOLE)
    assert not foot.tipping
    foot.limit_torque(-100.0, body())
    assert foot.tipping
    assert foot.idle() == 0.0
    assert not foot.tipping


def test_the_toes_bear_more_than_the_heel() -> None:
    """Leaning forward needs a backward torque, which puts the pressure ahead of the ankle."""
    foot = Foot(SOLE)
    assert foot.limit_torque(-100.0, body()) == -300.0 * 0.2
    assert foot.limit_torque(100.0, body()) == 300.0 * 0.05


def test_the_ankle_spring_counts_towards_the_limit() -> None:
    """The spring exerts 10 N m, and the motor may add the rest of the limit."""
    spring = Spring(rest_rad=0.1, stiffness_nm_rad=100.0, damping_nm_s_rad=0.0)
    foot = Foot(SOLE)
    assert foot.limit_torque(20.0, body(spring=spring)) == pytest.approx(300.0 * 0.05 - 10.0)
    assert foot.limit_torque(-100.0, body(spring=spring)) == pytest.approx(-300.0 * 0.2 - 10.0)


def test_the_plant_records_the_start_and_end_of_tipping() -> None:
    lockstep = plant(foot=SOLE)
    weight_n = lockstep.plant.body.foot_force_n
    assert events_of(run_tick(lockstep, -1.0, 0.0, 0.0), "tipping") == []
    began = run_tick(lockstep, 50.0, 0.0, 0.0)
    assert events_of(began, "tipping") == [[True]]
    assert began.torques_nm[ANKLE] == pytest.approx(0.05 * weight_n, rel=0.5)
    assert began.torques_nm[ANKLE] < 50.0
    assert events_of(run_tick(lockstep, 50.0, 0.0, 0.0), "tipping") == []
    assert events_of(run_tick(lockstep, -1.0, 0.0, 0.0), "tipping") == [[False]]


def test_without_a_foot_the_ankle_torque_is_not_limited() -> None:
    assert run_tick(plant(), -50.0, 0.0, 0.0).torques_nm[ANKLE] == -50.0


def test_an_ankle_without_a_board_does_not_tip_the_foot() -> None:
    lockstep = plant(foot=SOLE)
    run_tick(lockstep, 50.0, 0.0, 0.0)
    lockstep.remove(ANKLE, "died")
    left = run_tick(lockstep, 0.0, 0.0, 0.0)
    assert events_of(left, "tipping") == [[False]]
    assert left.torques_nm[ANKLE] == 0.0
