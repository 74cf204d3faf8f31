"""A fault that is about to end gets the same verdict, whether the run ends during it or later."""

import pytest

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy

BOW = "{at_s=2.9, do='reference', joint='hip', reference_deg=25}"
MOTOR = "at_s=2.98, do='motor', joint='hip'"
OFFSET = "at_s=2.9, do='sensor', joint='hip', sensor='imu', fault='offset', offset_deg=20"


def analysis(events, duration_s, policy=FollowUpPolicy.NEVER):
    keys = [f"run.duration_s={duration_s}", f"event=[{BOW}, {events}]", "allow=['sole-exceeded']"]
    scenario = load("paper", keys)
    return RunAnalysis(simulated(scenario), follow_up=policy, allow=["sole-exceeded"])


def is_off_reference(run):
    return any(each.kind == "off-reference" for each in run.verdicts)


@pytest.mark.parametrize("duration_s", [3.0, 3.1])
@pytest.mark.parametrize(
    "events",
    [
        f"{{{MOTOR}, fault='off', duration_s=0.03}}",
        f"{{{MOTOR}, fault='jammed', duration_s=0.5}}",
        f"{{{OFFSET}, duration_s=0.11}}",
    ],
)
def test_a_brief_fault_during_a_bow_is_no_lost_posture(events, duration_s):
    assert not is_off_reference(analysis(events, duration_s))


@pytest.mark.parametrize(
    "events",
    [f"{{{MOTOR}, fault='jammed'}}", f"{{{MOTOR}, fault='jammed', duration_s=5}}", f"{{{OFFSET}}}"],
)
def test_a_fault_that_lasts_is_a_lost_posture_at_once(events):
    assert is_off_reference(analysis(events, 3.0))


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "status"), [("jammed", "pass"), ("off", "fail")])
@pytest.mark.parametrize("duration_s", [3.0, 8.0])
def test_the_follow_up_decides_a_fault_that_ends_soon(fault, status, duration_s):
    events = f"{{{MOTOR}, fault='{fault}', duration_s=1.9}}"
    assert analysis(events, duration_s, FollowUpPolicy.IF_OPEN).status == status
