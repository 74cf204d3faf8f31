"""The boards of two legs: their configuration, their elections and the ankle link (S35)."""

import json
from itertools import pairwise

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from module_agent.firmware.failsafe.ankle_link import FOLLOW_FADE_S, AnkleLink
from module_agent.firmware.links.frame_writer import BLANK_FRAME
from module_agent.firmware.sensing.body_view import LEVEL, BodySample
from module_agent.firmware.sensing.kinematics import CarriedMass
from protocol.robot.states import State
from protocol.wire.ankle_frame import AnkleReport, ankle_report
from protocol.wire.frames import NO_EPOCH, LinkFrame, decode
from tests.decmesh.emulation import needs_mujoco
from tests.module_agent.firmware.failsafe.runs import event, run, scenario, sensor, warnings
from tests.module_agent.firmware.failsafe.two_leg_plans import (
    GOALS,
    OPPOSITE_BIASES,
    STANDS,
    Plan,
    outcome,
    random_plan,
    scenario_of,
)

pytestmark = needs_mujoco

LEFT_ANKLE, LEFT_KNEE, LEFT_HIP, RIGHT_ANKLE, RIGHT_KNEE, RIGHT_HIP, HOLDER = range(7)
NEW_KEYS = {"grounded", "holder", "other_ankle", "integral_leak_rad"}
LEFT_CUT = event("cut", 0.1, link="left_ankle-left_knee")
NO_LINK = event("cut", 0.0, link="left_ankle-right_ankle")
TICK_S, TIMEOUT_TICKS = 1e-3, 20
UPRIGHT = BodySample(LEVEL, LEVEL, CarriedMass(20.0, 0.0, 0.7, 0.0, 0.0))


def motion(events, duration_s, *settings):
    return simulated(scenario(events, duration_s, *settings, source="biped"))


def follows(result, ticks):
    """Return whether the left ankle commands the right one's previous torque in these ticks."""
    left, right = result.asked_nm[:, LEFT_ANKLE], result.asked_nm[:, RIGHT_ANKLE]
    return np.allclose(left[ticks], np.roll(right, 1)[ticks], rtol=1e-3, atol=1e-9)


@pytest.mark.parametrize("name", ["paper", "survivor", "hardware", "two-arms"])
def test_the_board_files_of_one_leg_have_no_new_key(name) -> None:
    robot = load(name)
    for joint in robot.joints:
        keys = json.loads(board_config(robot, joint).file)
        assert not NEW_KEYS & set(keys)
        assert "two-legs" not in keys.get("features", ())


def test_each_leg_has_a_grounded_board_with_the_same_parameters() -> None:
    robot = load("biped")
    configs = [board_config(robot, joint) for joint in robot.joints]
    assert [config.index for config in configs if config.grounded] == [LEFT_ANKLE, RIGHT_ANKLE]
    assert [c.failsafe for c in configs[:RIGHT_ANKLE]] == [c.failsafe for c in configs[3:HOLDER]]
    for holder in configs[HOLDER:]:
        assert (holder.neighbours, holder.election, holder.has_imu) == ((), None, False)


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("encoding", ["full", "compact"])
def test_the_ankle_link_carries_torque_and_health_but_no_vote(encoding) -> None:
    robot = scenario([LEFT_CUT], 0.15, f"run.link_frame={encoding}", source="biped")
    frames = []

    class Tapped(Twin):
        def deliver_frames(self, sender, payloads):
            if sender == LEFT_ANKLE:
                frames.append(decode(LinkFrame, payloads[-1]))
            super().deliver_frames(sender, payloads)

    list(Tapped(robot).run())
    assert {(f.epoch, f.payload, f.felt, f.mass_kg) for f in frames} == {(NO_EPOCH, (), 0, 0.0)}
    reports = [ankle_report(frame) for frame in frames if frame.tick >= 0]
    commanded_nm = simulated(robot).asked_nm[:, LEFT_ANKLE]
    np.testing.assert_allclose([r.torque_nm for r in reports], commanded_nm, rtol=2**-11)
    assert all(report.healthy for report in reports[:120])
    assert not any(report.healthy for report in reports[140:])


@pytest.mark.slow
@pytest.mark.parametrize(
    "setting",
    [
        "election.incomplete=keep-last",
        "election.protocol=event-triggered",
        "election.rule=hysteresis:Hysteresis",
    ],
)
@pytest.mark.parametrize("events", [[], [NO_LINK]])
def test_each_leg_elects_one_board_with_or_without_the_ankle_link(setting, events) -> None:
    twin = Twin(scenario(events, 0.11, setting, source="biped"))
    list(twin.run())
    boards = twin.boards[:HOLDER]
    assert [board.enabled for board in boards] == [False, False, True] * 2
    assert [board.election.gossip.best.board for board in boards] == [2, 2, 2, 5, 5, 5]
    assert {(b.state, b.election.incomplete_epochs) for b in boards} == {(State.RUNNING, 0)}


@pytest.mark.parametrize("settings", [(), ("run.link_frame=compact",)])
def test_a_degraded_leg_follows_and_the_other_one_pauses(settings) -> None:
    result = motion([LEFT_CUT | {"duration_s": 0.4}], 0.8, *settings)
    assert follows(result, slice(200, 500))
    assert not result.enabled[150:500, [RIGHT_KNEE, RIGHT_HIP]].any()
    assert (result.state[:, RIGHT_ANKLE:] == State.RUNNING).all()
    assert result.enabled[-1, :HOLDER].tolist() == [0, 0, 1] * 2
    assert not follows(result, slice(700, 800))


@pytest.mark.parametrize("link", ["left_ankle-left_knee", "left_knee-left_hip"])
def test_a_board_that_only_receives_nothing_pauses_the_other_leg_too(link) -> None:
    result = motion([event("cut", 0.1, link=link, one_way=True)], 0.3)
    assert not result.enabled[170:, [LEFT_HIP, RIGHT_HIP]].any()


@pytest.mark.parametrize(
    "fault",
    [
        event("cut", 0.1, link="right_knee-right_hip"),
        NO_LINK,
        event("faults", 0.0, link="left_ankle-right_ankle", delay_ms=25),
    ],
)
def test_a_degraded_or_missing_or_stale_partner_is_not_followed(fault) -> None:
    assert not follows(motion([LEFT_CUT, fault], 0.3), slice(250, 300))


def test_the_followed_torque_stays_within_the_own_limit() -> None:
    result = motion([LEFT_CUT], 0.4, "board.left_ankle.servo.torque_limit_nm=5")
    assert abs(result.asked_nm[200:, RIGHT_ANKLE]).max() > 6.0
    assert abs(result.asked_nm[:, LEFT_ANKLE]).max() == 5.0


def test_following_begins_and_ends_without_a_step() -> None:
    """The own torque is 0 and the other is 10 N m. Its reports end in tick 100."""
    link, torques_nm = AnkleLink(TICK_S, TIMEOUT_TICKS), [0.0]
    for tick in range(2, 200):
        if tick <= 100:
            rad, rad_s = AnkleReport(tick - 1, 10.0, healthy=True).lower_segment
            frame = BLANK_FRAME._replace(lower_link_rad=rad, lower_link_rad_s=rad_s)
            link.receive(frame._replace(sample_tick=tick - 1))
        link.trimmed(tick, UPRIGHT, torques_nm[-1], healthy=False)
        torques_nm.append(link.blended_nm(0.0))
    assert (max(torques_nm), torques_nm[-1]) == (10.0, 0.0)
    steps_nm = [abs(after - before) for before, after in pairwise(torques_nm)]
    assert max(steps_nm) == pytest.approx(10.0 * TICK_S / FOLLOW_FADE_S)


def test_a_holder_leaves_its_joint_to_the_brake_while_its_encoder_is_off() -> None:
    result = motion([sensor("left_ankle_roll.encoder", "off", 0.05, 0.1)], 0.3)
    assert (result.state[70:150, HOLDER] == State.SAFE).all()
    assert np.ptp(result.angles_rad[70:150, HOLDER]) == 0.0
    assert result.state[-1, HOLDER] == State.RUNNING


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["basic", "fail-operational"])
def test_opposite_imu_biases_do_not_drive_the_integrators_apart(mode) -> None:
    """Plain integrators would add 2 K_i times the bias, 0.2 N m per second at the ankles."""
    plan = Plan("biped", duration_s=30.0, settings=(*OPPOSITE_BIASES, f"failsafe.mode={mode}"))
    torques_nm = simulated(scenario_of(plan)).torques_nm
    _, earlier_nm, later_nm = (torques_nm[:, :3] - torques_nm[:, 3:6]).reshape(3, -1, 3).mean(1)
    assert abs(later_nm - earlier_nm).max() < 0.2
    assert mode == "basic" or abs(later_nm[0]) < 0.1


@pytest.mark.slow
@pytest.mark.parametrize("typical", [False, True])
@pytest.mark.parametrize("goal", GOALS)
def test_the_robot_stands_after_a_random_fault(goal, typical) -> None:
    for seed in range(2):
        plan = random_plan(goal, "biped", seed, typical=typical)._replace(duration_s=4.0)
        assert outcome(plan).verdict == STANDS, plan


@pytest.mark.slow
def test_the_built_in_scenario_has_no_warning_but_its_cut() -> None:
    assert warnings(run([LEFT_CUT | {"at_s": 0.3}], 10.0, source="biped")) == set()
