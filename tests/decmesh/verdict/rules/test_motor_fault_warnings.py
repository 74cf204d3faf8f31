"""Runs with motor faults get the right warnings, and these name the fault."""

import pytest

import decmesh
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.kinds import CATEGORIES, Category
from protocol.robot.scenario import ScenarioError


def analysis(event, duration_s, *settings, name="paper"):
    overrides = [f"run.duration_s={duration_s}", f"event=[{{{event}}}]", *settings]
    return RunAnalysis(simulated(load(name, overrides)))


def warnings(*arguments):
    return {(each.kind, each.joint): each.message for each in analysis(*arguments).verdicts}


@pytest.mark.parametrize("duration_s", [0.5, 5.0])
def test_a_jammed_joint_far_from_its_reference_is_reported(duration_s):
    found = warnings("at_s=0.0, do='motor', joint='hip', fault='jammed'", duration_s)
    assert "hip motor: jammed" in found["off-reference", "hip"]
    assert ("starved-joint", "hip") not in found


def test_a_jam_is_reported_although_the_board_is_absent_or_not_enabled():
    jam = "at_s=0.0, do='motor', joint='hip', fault='jammed'}, {at_s=0.1, do='unplug', joint='hip'"
    assert ("off-reference", "hip") in warnings(jam, 3.0)


def test_a_jam_near_the_reference_is_harmless():
    assert not warnings("at_s=5.0, do='motor', joint='knee', fault='jammed'", 8.0)


@pytest.mark.parametrize("fault", ["off", "stuck"])
def test_a_fall_names_the_motor(fault):
    found = analysis(f"at_s=0.2, do='motor', joint='ankle', fault='{fault}'", 10.0).verdicts[0]
    assert found.kind == "fall"
    assert f"ankle motor: {fault} (from 0.2 s)" in found.message


def test_a_weak_motor_saturates_at_its_share():
    weak = "at_s=0.0, do='motor', joint='hip', fault='weak', share=0.001"
    found = warnings(weak, 2.5, "run.fallen_below=0.01")
    assert "hip motor: weak at 0.1 % of its limit" in found["saturation", "hip"]


def test_a_weak_motor_without_a_real_limit_is_a_lost_event():
    weak = "at_s=0.0, do='motor', joint='hip', fault='weak'"
    assert "board.hip.servo.torque_limit_nm" in warnings(weak, 0.5)["lost-event", "hip"]
    assert ("lost-event", "hip") not in warnings(weak, 0.5, "board.hip.servo.torque_limit_nm=500.0")


@pytest.mark.parametrize("offset_deg", [-20, 18, 25])
def test_a_large_offset_is_reported_by_the_true_angle(offset_deg):
    offset = "at_s=3.0, do='sensor', joint='hip', sensor='imu', fault='offset'"
    found = warnings(f"{offset}, offset_deg={offset_deg}", 10.0)
    assert f"imu offset of {offset_deg:+}°" in found["off-reference", "hip"]


def test_a_small_offset_gives_no_posture_warning():
    found = warnings("at_s=0.0, do='sensor', joint='knee', fault='offset', offset_deg=2", 10.0)
    assert Category.LOST_POSTURE not in {CATEGORIES[kind] for kind, _ in found}


def test_a_module_is_not_judged_by_its_own_faulty_sensor():
    events = (
        "at_s=0.0, do='plug', joint='neck', module='head'},"
        " {at_s=2.0, do='sensor', joint='neck', sensor='imu', fault='drift', drift_deg_s=4"
    )
    found = analysis(events, 10.0, name="add-module").verdicts
    assert ("off-reference", "neck") in {(each.kind, each.joint) for each in found}


@pytest.mark.parametrize(
    ("keys", "problem"),
    [
        ("fault='off', duration_s=0.0", "duration_s: 0 s is too short"),
        ("fault='ok', duration_s=1.0", "duration_s: ok clears"),
        ("fault='weak', share=nan", "share: nan is not a finite number"),
    ],
)
def test_a_meaningless_motor_event_is_rejected(keys, problem):
    with pytest.raises(ScenarioError, match=problem):
        analysis(f"at_s=0.0, do='motor', joint='hip', {keys}", 0.1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scenario", "joint", "settings"),
    [("paper", "left_knee", {"body.legs": 2}), ("add-module", "neck", {})],
)
def test_the_default_limit_of_a_leg_or_a_module_is_not_a_real_one(scenario, joint, settings):
    plug = {"at_s": 0.01, "do": "plug", "joint": joint, "module": "head"}
    weak = {"at_s": 0.05, "do": "motor", "joint": joint, "fault": "weak", "share": 0.9}
    settings = settings | {"run.duration_s": 0.3, "event": [weak] if settings else [plug, weak]}
    verdicts = decmesh.run(scenario, set=settings).verdicts
    assert ("lost-event", joint) in {(verdict.kind, verdict.joint) for verdict in verdicts}
