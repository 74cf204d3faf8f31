"""A policy and a run determine the plan of a follow-up, before anything is simulated."""

from functools import cache

import pytest

from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPlan, FollowUpPolicy
from decmesh.verdict.repeats import repeater

END, LASTING = 300, 20_000
"""The ticks of each run, and of the first stage of its follow-up."""
RUNS = {
    "calm": "paper",
    "ended cut": "paper event=[{at_s=0.05,do='cut',link='knee-hip',duration_s=0.01}]",
    "lasting cut": "paper event=[{at_s=0.15,do='cut',link='knee-hip'}]",
    "required leader": "paper event=[{at_s=0.15,do='cut',link='knee-hip'}]"
    " require=['leader_max_ms<=500']",
    "lossy radio": "wireless link.loss=0.6",
    "doubted": "paper election.timer=free board.*.clock.skew_ppm=1",
    "fallen": "paper board.ankle.initial_deg=55 board.*.servo.torque_limit_nm=1",
}
ELECTIONS, SETTLE, COPY, TRIAL = "repeats_elections", "must_settle", "needs_copy", "is_trial"


@cache
def run(name: str) -> Trajectory:
    scenario, *settings = RUNS[name].split()
    return simulated(load(scenario, [f"run.duration_s={END / 1000}", *settings]))


def plan_of(name: str, policy: str, **options) -> FollowUpPlan | None:
    return RunAnalysis(run(name), follow_up=FollowUpPolicy[policy], **options).follow_up_plan()


@pytest.fixture(autouse=True)
def _without_simulation(monkeypatch):
    monkeypatch.delattr(repeater, "simulate_follow_up")


@pytest.mark.parametrize(
    ("name", "policy", "options", "expected"),
    [
        ("calm", "NEVER", {}, None),
        ("calm", "IF_OPEN", {}, None),
        ("calm", "IN_COPY", {}, (END + LASTING, SETTLE, COPY)),
        ("calm", "TEST", {}, (END + LASTING, SETTLE)),
        ("calm", "TEST", {"allow": ["growing-sway"]}, (END + LASTING,)),
        ("calm", "TEST", {"allow": ["late-fault"]}, (END + LASTING,)),
        ("ended cut", "IF_OPEN", {}, (END + LASTING, SETTLE, COPY)),
        ("lasting cut", "IF_OPEN", {}, (END + LASTING, SETTLE, COPY)),
        ("lasting cut", "REQUIREMENTS", {}, None),
        ("required leader", "REQUIREMENTS", {}, (END + 500, TRIAL)),
        ("lossy radio", "TEST", {}, (END + LASTING, ELECTIONS, SETTLE)),
        ("lossy radio", "TEST", {"is_one_of_many": True}, (END + LASTING, SETTLE)),
        ("lossy radio", "REQUIREMENTS", {}, None),
        ("doubted", "IF_OPEN", {}, (END + LASTING, ELECTIONS, SETTLE, COPY)),
        ("doubted", "TEST", {}, (END + LASTING, ELECTIONS, SETTLE)),
        ("fallen", "TEST", {}, None),
    ],
)
def test_a_policy_and_a_run_give_the_plan(name, policy, options, expected):
    plan = plan_of(name, policy, **options)
    flags = (ELECTIONS, SETTLE, COPY, TRIAL)
    assert (plan and (plan.ticks, *(flag for flag in flags if getattr(plan, flag)))) == expected


def test_the_warnings_of_the_run_are_known_except_in_a_trial():
    assert [each.kind for each in plan_of("lasting cut", "TEST").known] == ["failed-elections"]
    assert plan_of("required leader", "REQUIREMENTS").known == ()


@pytest.mark.parametrize(("waivers", "allow"), [(["growing-sway"], ()), ([], ("chatter",))])
def test_only_a_follow_up_that_must_settle_goes_on_despite_allowed_failures(waivers, allow):
    assert plan_of("ended cut", "TEST", allow=["chatter", *waivers]).allow == allow
