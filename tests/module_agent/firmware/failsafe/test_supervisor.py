"""The states and guarantees of the fail-operational mode (S27 to S31), in whole robots."""

from itertools import groupby

import numpy as np
import pytest

from protocol.robot.states import State
from tests.module_agent.firmware.failsafe.runs import (
    BRAKES,
    FOOT,
    UPRIGHT,
    event,
    run,
    sensor,
    warnings,
)

ANKLE, KNEE, HIP = range(3)
BASIC = "failsafe.mode=basic"
NO_ELECTIONS = "election.enabled=false"


def phases(analysis, board):
    """Return the board's states in order, each with its first tick."""
    rows = groupby(enumerate(analysis.trajectory.state[:, board]), key=lambda row: row[1])
    return [(State(state), next(ticks)[0]) for state, ticks in rows]


def test_the_mode_changes_nothing_without_faults() -> None:
    supervised, basic = run([], 1.0).trajectory, run([], 1.0, BASIC).trajectory
    assert np.array_equal(supervised.torques_nm, basic.torques_nm)


@pytest.mark.slow
@pytest.mark.parametrize("plate", ["true", "false"])
def test_the_ankle_stays_within_its_sole(plate) -> None:
    push = [event("push", 0.0, 0.1, segment="trunk", force_n=-68.0)]
    pytest.importorskip("mujoco")
    settings = "run.engine=mujoco", *FOOT, UPRIGHT, f"board.0.force_plate={plate}"
    assert "sole-exceeded" in warnings(run(push, 0.8, *settings, BASIC))
    supervised = run(push, 0.8, *settings)
    assert not warnings(supervised)
    assert supervised.trajectory.torques_nm[:, ANKLE].max() > 0.97 * 0.06 * 50.0 * 9.81


@pytest.mark.parametrize("fault", ["off", "garbage"])
def test_a_failed_force_plate_leaves_the_ankle_its_torque(fault) -> None:
    failed, healthy = run([sensor("ankle.foot", fault, 0.0)], 0.8), run([], 0.8)
    assert np.allclose(failed.trajectory.angles_rad, healthy.trajectory.angles_rad, atol=0.003)


def test_a_cut_isolates_the_boards_above_and_the_ankle_predicts() -> None:
    analysis = run([event("cut", 0.1, 0.4, link="ankle-knee")], 0.6)
    assert phases(analysis, ANKLE)[1:5] == [
        (State.HOLDING, 108),
        (State.EXTRAPOLATING, 113),
        (State.PREDICTING, 133),
        (State.RECKONING, 282),
    ]
    for board in (KNEE, HIP):
        (_, _), (state, since), (after, until) = phases(analysis, board)
        assert (state, after) == (State.ISOLATED, State.RUNNING)
        assert 120 <= since <= 122
        assert 500 <= until <= 503
        assert not analysis.trajectory.enabled[since:until, board].any()


@pytest.mark.parametrize("link", ["ankle-knee", "knee-ankle"])
def test_a_one_way_cut_isolates_the_boards_above(link) -> None:
    analysis = run([event("cut", 0.05, link=link, one_way=True)], 0.08)
    assert list(analysis.trajectory.state[-1, KNEE:]) == [State.ISOLATED] * 2


def test_a_constant_delay_isolates_no_board() -> None:
    analysis = run([], 0.3, "link=[{link='all',delay_ms=8}]")
    assert State.ISOLATED not in analysis.trajectory.state


def test_an_isolated_board_returns_to_the_shared_posture_and_does_not_sag() -> None:
    trunk_rad = run([event("cut", 0.15, link="knee-hip")], 1.5).trajectory.controlled_rad[:, HIP]
    assert trunk_rad[-1] == pytest.approx(trunk_rad[158], abs=np.radians(0.5))


@pytest.mark.parametrize("fault", ["off", "stuck", "garbage", "slow", "intermittent"])
@pytest.mark.parametrize("name", ["ankle.encoder", "knee.gyroscope", "hip.encoder", "hip.imu"])
def test_one_failed_sensor_is_reconstructed(name, fault) -> None:
    failed, healthy = run([sensor(name, fault, 0.05)], 0.25), run([], 0.25)
    board = failed.trajectory.joints.index(name.split(".")[0])
    assert failed.trajectory.state[-1, board] == State.RECONSTRUCTING
    assert np.allclose(failed.trajectory.angles_rad, healthy.trajectory.angles_rad, atol=0.003)


def test_a_single_wrong_rate_does_not_reach_the_motor() -> None:
    failed, healthy = run([sensor("knee.gyroscope", "garbage", 0.05, 0.001)], 0.1), run([], 0.1)
    assert np.allclose(failed.trajectory.torques_nm, healthy.trajectory.torques_nm, atol=1.0)


@pytest.mark.parametrize("seed", range(4))
def test_a_new_board_does_not_drive_on_its_unchecked_first_reading(seed) -> None:
    faults = [event("unplug", 0.01, 0.03, joint="knee"), sensor("knee.gyroscope", "garbage", 0.02)]
    torques_nm = run(faults, 0.12, BRAKES, UPRIGHT, f"run.seed={seed}").trajectory.torques_nm
    assert np.abs(torques_nm[:, KNEE]).max() < 20.0


def test_the_observer_follows_late_samples() -> None:
    """Left to itself for 3 s, its unstable model would be far off when the cut begins."""
    faults = [event("cut", 3.0, link="ankle-knee")]
    analysis = run(faults, 4.0, "link=[{link='ankle-knee',delay_ms=17}]")
    assert analysis.trajectory.state[2900, ANKLE] == State.EXTRAPOLATING
    assert not warnings(analysis)


def test_a_failed_sensor_that_nothing_replaces_is_safe() -> None:
    faults = [sensor("knee.encoder", "off", 0.05), event("cut", 0.05, link="knee-hip")]
    assert run(faults, 0.1).trajectory.state[-1, KNEE] == State.SAFE


def test_a_glitch_during_a_cut_does_not_stop_the_board() -> None:
    faults = [event("cut", 0.0, link="knee-hip"), sensor("knee.encoder", "off", 0.06, 0.002)]
    assert State.SAFE not in run(faults, 0.15).trajectory.state


@pytest.mark.parametrize(
    "fault",
    [
        event("cut", 0.05, 0.3, link="ankle-knee"),
        event("cut", 0.05, 0.3, link="knee-hip"),
        event("unplug", 0.05, 0.3, joint="knee"),
        event("unplug", 0.05, 0.3, joint="hip"),
        sensor("hip.all", "off", 0.05, 0.3),
    ],
    ids=lambda fault: "-".join(map(str, fault.values())),
)
def test_recovery_causes_no_torque_step(fault) -> None:
    """Without elections, nothing else makes the torque jump. The hip returns with 33° of error."""
    torques_nm = run([fault], 0.6, BRAKES, NO_ELECTIONS).trajectory.torques_nm[345:]
    assert np.abs(np.diff(torques_nm, axis=0)).max() < 2.5
    assert np.ptp(torques_nm[:, HIP]) > 20.0


@pytest.mark.parametrize(
    "fault", [event("unplug", 0.01, joint="hip"), sensor("hip.all", "off", 0.01)], ids=str
)
def test_a_braked_load_turns_with_the_segment_below(fault) -> None:
    """The knee straightens by 4°, and the ankle's sway follows the trunk that it no longer sees."""
    analysis = run([fault], 1.0, BRAKES)
    orientations_rad = analysis.trajectory.orientations_rad[-12]
    moments_kg_m = np.array([22.5, 17.5, 7.5])
    sway_rad = np.arctan2(
        moments_kg_m @ np.sin(orientations_rad), moments_kg_m @ np.cos(orientations_rad)
    )
    assert abs(orientations_rad[KNEE] - np.radians(-8.0)) > np.radians(2.0)
    believed_rad = analysis.trajectory.controlled_rad[-1, ANKLE]
    assert believed_rad == pytest.approx(sway_rad, abs=np.radians(0.25))  # Else 0.5° or more.


def test_a_new_board_leaves_its_joint_to_the_brake_until_it_knows_its_load() -> None:
    faults = [event("unplug", 0.02, 0.02, joint="knee"), event("cut", 0.03, 0.15, link="knee-hip")]
    trajectory = run(faults, 0.22, BRAKES).trajectory
    assert set(trajectory.state[45:180, KNEE]) == {State.SYNCING}
    assert np.ptp(trajectory.angles_rad[25:180, KNEE]) == 0.0
    assert trajectory.state[-1, KNEE] == State.RUNNING


def test_a_new_board_without_a_brake_assumes_the_upright_load() -> None:
    faults = [event("cut", 0.01, link="ankle-knee"), event("unplug", 0.05, 0.01, joint="ankle")]
    push = event("push", 0.3, 0.1, segment="trunk", force_n=30.0)
    assert not warnings(run([*faults, push], 3.0, UPRIGHT, source="add-module"))


@pytest.mark.parametrize("link", ["ankle-knee", "knee-hip"])
def test_a_permanent_cut_in_the_rise_ends_at_rest_on_real_parts(link) -> None:
    analysis = run([event("cut", 0.1, link=link)], 10.0, source="hardware")
    assert warnings(analysis) <= {"sole-exceeded"}
    # A change of the winner causes a brief peak of up to 0.13 rad/s at any time.
    assert np.percentile(np.abs(analysis.trajectory.rates_rad_s[5000:]), 99) < 0.05
