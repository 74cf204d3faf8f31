"""A run that ends while a loose joint folds or swings does not pass."""

from random import Random

import pytest

from decmesh.metrics.posture.loose_joints import swinging_joints
from decmesh.metrics.posture.lost_posture import SampledJoints
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy

pytestmark = pytest.mark.slow
LIMIT = "board.*.servo.torque_limit_nm=150"


def run(event, duration_s, *settings, name="paper"):
    return simulated(load(name, [f"run.duration_s={duration_s}", f"event=[{event}]", *settings]))


def off_reference(trajectory):
    found = RunAnalysis(trajectory).verdicts
    return {each.joint: each.message for each in found if each.kind == "off-reference"}


def failure(trajectory):
    """Return the reasons for which a run fails. It must not pass without a follow-up either."""
    analysis = RunAnalysis(trajectory, follow_up=FollowUpPolicy.TEST)
    assert analysis.status == "fail"
    assert RunAnalysis(trajectory).status != "pass"
    return " ".join(reason.message for reason in analysis.judgement.counted(analysis.gate))


def motor(at_s, joint, fault):
    return f"{{at_s={at_s}, do='motor', joint='{joint}', fault={fault}}}"


@pytest.mark.parametrize(
    ("at_s", "joint", "fault"),
    [
        (2.5, "ankle", "'weak', share=0.0"),
        (2.5, "ankle", "'weak', share=0.001"),
        (3.5, "hip", "'weak', share=0.002"),
        (3.7, "knee", "'weak', share=0.0"),
        (3.7, "hip", "'off'"),
        (3.7, "hip", "'off', duration_s=1.0"),
        (3.5, "knee", "'stuck'"),
        (3.5, "ankle", "'off'"),
    ],
)
def test_a_motor_that_loses_its_joint_at_the_end_is_named(at_s, joint, fault):
    assert f"{joint} motor" in failure(run(motor(at_s, joint, fault), 4, LIMIT))


def test_a_configured_limit_counts_like_a_weak_motor():
    found = failure(run("", 0.4, "board.hip.servo.torque_limit_nm=30"))
    assert "hip" in found


@pytest.mark.parametrize("action", ["do='motor', fault='off'", "do='sensor', fault='off'"])
def test_a_limp_joint_falls_only_if_its_fault_lasts(action):
    event = f"{{at_s=3.7, joint='hip', {action}"
    assert "the body fell" in failure(run(f"{event}}}", 4))
    timed = RunAnalysis(run(f"{event}, duration_s=0.305}}", 4), follow_up=FollowUpPolicy.TEST)
    assert not timed.follow_up.fell


def test_an_unplugged_joint_fails():
    assert "hip" in failure(run("{at_s=3.7, do='unplug', joint='hip'}", 4))


@pytest.mark.parametrize("seed", range(6))
def test_no_run_passes_in_the_last_moments_before_a_fall(seed):
    """The whole run shows the fall that the shorter ones must announce."""
    random = Random(seed)
    fault = random.choice(["'off'", "'stuck'", "'weak', share=0.001"])
    event = motor(random.randrange(5, 20) / 10, ("ankle", "knee", "hip")[seed % 3], fault)
    whole = RunAnalysis(run(event, 8, LIMIT))
    assert whole.fell
    for early_s in (0.05, 0.15):
        assert "the body" in failure(run(event, round(whole.ended_s - early_s, 3), LIMIT))


@pytest.mark.parametrize("fault", ["'off'", "'stuck'", "'weak', share=0.0"])
def test_a_swinging_forearm_is_reported_whenever_the_run_ends(fault):
    whole = run(motor(0, "left_elbow", fault), 4, name="two-arms")
    for ticks in range(1000, 4001, 250):
        assert "left_elbow" in off_reference(whole.rows(slice(0, ticks))), ticks


@pytest.mark.parametrize("name", ["paper", "hardware", "two-arms"])
def test_a_healthy_robot_is_never_loose(name):
    whole = run("", 2, name=name)
    for ticks in range(10, 2001, 70):
        part = RunAnalysis(whole.rows(slice(0, ticks)))
        joints = SampledJoints(part.trajectory, part.samples, part.variables)
        assert not [*swinging_joints(joints)], ticks
