"""The follow-up gives the time to leader of the epochs that a run leaves without one."""

from math import inf

import pytest

import decmesh
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.trials.trial import Trial
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up import stored_judging
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from tests.decmesh.tolerance.models import problems_of

pytestmark = pytest.mark.slow


def cut_at_end(cut_s, robot="paper", link="knee-hip"):
    cut = f"event=[{{at_s=0.35, do='cut', link='{link}', duration_s={cut_s}}}]"
    return load(robot, ["run.duration_s=0.5", cut, "require=['leader_max_ms <= 250']"])


@pytest.mark.parametrize(("cut_s", "value_ms"), [(0.2, 202.0), (0.3, 302.0), (400, inf)])
def test_the_first_correct_decision_after_the_end_decides(cut_s, value_ms):
    scenario = cut_at_end(cut_s)
    run = simulated(scenario)
    assert RunAnalysis(run).requirements[0].infinite
    (result,) = RunAnalysis(run, follow_up=FollowUpPolicy.TEST).requirements
    assert (result.value, result.met) == (value_ms, value_ms <= 250)
    problems = problems_of(Trial(scenario, Plan()).evaluate())
    violations = [each.message for each in problems if each.kind is None]
    assert violations == ([] if result.met else [result.message])


def test_each_leg_has_its_own_next_leader():
    run = simulated(cut_at_end(0.2, "biped", "right_knee-right_hip"))
    analysis = RunAnalysis(run, follow_up=FollowUpPolicy.REQUIREMENTS)
    assert [analysis.follow_up.next_leader_tick(leg) for leg in (0, 1)] == [None, 602]
    assert analysis.requirements[0].value == 202


def test_a_recording_keeps_the_value(tmp_path):
    cut = {"at_s": 0.35, "do": "cut", "link": "knee-hip", "duration_s": 0.2}
    result = decmesh.run("paper", set={"run.duration_s": 0.5, "event": [cut]})
    opened = decmesh.load(result.save(tmp_path / "run"))
    assert opened.measures["leader_max_ms"] == result.measures["leader_max_ms"] == 202


def test_a_stored_follow_up_may_lack_the_next_leader():
    stored = stored_judging({"judging": {"follow_up": {"simulated_s": 4.0}}})
    assert stored.follow_up.next_leader_ticks == ()
