"""Sideways balance with bent knees (S37). `DECMESH_KNEE_SEEDS` sets the number of robots."""

import os
from math import nan, sin
from random import Random

import numpy as np
import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from module_agent.backend import BACKEND_VARIABLE
from module_agent.firmware.config import board_config
from module_agent.firmware.control.sideways_balance import SidewaysBalance
from protocol.robot.sensors import Readings
from protocol.wire.compact import COMPACT_BYTES_MAX, link_frame_bytes
from protocol.wire.frames import LinkFrame, Observation, decode, encode_link
from protocol.wire.link_frame import NO_ROLL, PAYLOAD_MAX, ROLL_FIELDS
from tests.decmesh.emulation import needs_mujoco
from tests.module_agent.firmware.failsafe.bent_knee_plans import FAULTS, bent, push_outcome, pushed
from tests.module_agent.firmware.failsafe.runs import event, sensor
from tests.module_agent.firmware.failsafe.two_leg_plans import (
    FALLS,
    STANDS,
    Plan,
    outcome,
    scenario_of,
)
from tests.protocol.wire.test_link_frame import DOWN

pytestmark = needs_mujoco

SEEDS = range(int(os.environ.get("DECMESH_KNEE_SEEDS", "3")))
BEND_RAD = -0.8
FLAPS = tuple(event("cut", i / 10, 0.05, link="left_ankle-left_knee") for i in range(1, 5))


def balance_of(joint):
    return SidewaysBalance(board_config(load("biped"), joint))


def advance(balance, tick, *roll, pitch_rad=0.0, pitch_plausible=True):
    """Start a tick, and return the tick of the roll that the board then sends."""
    readings = Readings(*[0.0] * len(Readings._fields))._replace(imu_rad=pitch_rad)
    observation = Observation(0, 1, tick, readings, b"", (), roll)
    balance.advance(tick, observation, pitch_plausible=pitch_plausible)
    return balance.sent_rolls()[0].tick


def with_roll(tick, rad):
    return DOWN._replace(roll_tick=tick, roll_rad=rad)


def with_settings(plan, *settings):
    return plan._replace(settings=(*plan.settings, *settings))


@pytest.mark.parametrize(("joint", "sign"), [("left_knee", -1), ("right_knee", 1), ("left_hip", 0)])
def test_a_large_roll_shifts_half_of_the_weight_to_the_lower_side(joint, sign):
    balance = balance_of(joint)
    balance.receive(1, 0, with_roll(0, 1.0))
    weight_n = 9.81 * sum(part.mass_kg for part in load("biped").body.parts)
    expected_nm = sign * 0.5 * weight_n * 0.38 * sin(-BEND_RAD / 2)
    assert balance.torque_nm(0.0, BEND_RAD) == pytest.approx(expected_nm, rel=1e-3)
    assert balance.torque_nm(3.0, 0.0) == 3.0
    assert balance.torque_nm(sign * 119.0, BEND_RAD) == sign * 120.0


def test_a_knee_uses_the_newest_roll_for_25_ticks():
    knee = balance_of("right_knee")
    for roll_tick in (8, 9, 7, 10**6):
        knee.receive(10, 0, with_roll(roll_tick, 0.01))
    assert advance(knee, 34) == 9
    assert knee.torque_nm(0.0, BEND_RAD) > 0.0
    assert advance(knee, 35) == NO_ROLL.tick
    knee.receive(35, 0, with_roll(9, 0.01))
    assert knee.torque_nm(0.0, BEND_RAD) == 0.0


@pytest.mark.parametrize(("rad", "pitch_plausible"), [(nan, True), (0.5, True), (0.0, False)])
def test_a_hip_does_not_send_an_implausible_roll(rad, pitch_plausible):
    hip = balance_of("left_hip")
    assert [advance(hip, tick, 0.0, 0.0) for tick in range(3)] == [0, 1, 2]
    assert advance(hip, 3, rad, 0.0, pitch_plausible=pitch_plausible) == 2


def test_a_failed_roll_needs_50_good_readings():
    hip = balance_of("left_hip")
    sent = [advance(hip, tick, nan if tick < 20 else 0.0, 0.0) for tick in range(80)]
    assert set(sent[:69]) == {NO_ROLL.tick}
    assert sent[-1] == 79


def test_a_roll_that_is_stuck_while_the_trunk_pitches_stays_rejected():
    hip = balance_of("left_hip")
    sent = [advance(hip, tick, 0.01, 0.0, pitch_rad=1e-5 * tick) for tick in range(600)]
    assert set(sent[60:]) == {NO_ROLL.tick}


@pytest.mark.parametrize("compact", [False, True])
@pytest.mark.parametrize("numbers", range(PAYLOAD_MAX + 1))
def test_both_encodings_carry_the_roll_beside_any_payload(compact, numbers):
    frame = with_roll(DOWN.tick - 3, 0.25)._replace(roll_rad_s=-2.0, payload=(1.0,) * numbers)
    encoded = encode_link(frame, compact=compact)
    assert decode(LinkFrame, encoded)[ROLL_FIELDS] == frame[ROLL_FIELDS]
    assert len(encoded) == link_frame_bytes(compact=compact, payload=numbers, roll=True)
    assert not compact or len(encoded) <= COMPACT_BYTES_MAX


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "typical"),
    [
        ("run.link_frame=full", False),
        ("run.link_frame=compact", True),
        ('network.spare_links=["left_ankle-left_hip"]', True),
    ],
)
def test_python_and_c_boards_command_the_same_torques(setting, typical, monkeypatch):
    faults = [
        sensor("left_hip.roll", "garbage", 0.01, 0.03),
        sensor("left_hip.roll", "stuck", 0.15, 0.15),
        sensor("right_hip.imu", "off", 0.33, 0.04),
    ]
    plan = bent("biped", 40, [*faults, *FLAPS], 0.5, typical=typical)
    scenario = scenario_of(with_settings(plan, setting))
    in_c = simulated(scenario).asked_nm
    monkeypatch.setenv(BACKEND_VARIABLE, "python")
    assert simulated(scenario).asked_nm.tobytes() == in_c.tobytes()


@pytest.mark.slow
def test_an_ankle_follows_without_a_break_while_its_link_flaps():
    asked_nm = simulated(scenario_of(Plan("biped", events=FLAPS, duration_s=1.2))).asked_nm
    follows = np.isclose(asked_nm[1:, 0], asked_nm[:-1, 3], rtol=1e-9, atol=1e-12)
    assert follows[300:900].all()
    assert not follows[1100:].any()


@pytest.mark.slow
def test_bent_knees_fall_without_the_term():
    plan = pushed("biped", 60, typical=False, follow_up_s=4.0)
    assert outcome(with_settings(plan, "body.sideways_gain=0")).verdict == FALLS


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_the_sway_of_a_random_robot_decays_despite_a_cut(seed):
    random = Random(seed)
    plan = pushed("biped", random.uniform(30, 60), typical=bool(seed % 2), follow_up_s=6.0)
    link = random.choice([target for target in FAULTS if "-" in target])
    plan = with_settings(
        plan._replace(events=(*plan.events, event("cut", random.randrange(1000) / 1e3, link=link))),
        f"board.hip.link.mass_kg={random.uniform(18, 35)}",
        f"board.hip.link.com_m={random.uniform(0.2, 0.32)}",
        f"body.stance_width_m={random.uniform(0.16, 0.3)}",
        f"run.link_frame={random.choice(['full', 'compact'])}",
    )
    assert push_outcome(plan)[0].verdict == STANDS, plan
