"""The verdict on turn-taking does not depend on when a run, a follow-up or a trial ends."""

import pytest

import decmesh
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.rules import durations
from tests.decmesh.recordings import run
from tests.decmesh.verdict.repeats.new_bodies import new_body

pytestmark = pytest.mark.slow

TURNS = "run.seed=43", "link=[{loss=0.05}]"
"""Hip and neck take turns from 3.6 s to 8 s."""


@pytest.fixture(scope="module")
def body(tmp_path_factory):
    return new_body(tmp_path_factory.mktemp("body"), "--joints=ankle,hip,neck")


@pytest.mark.parametrize("duration_s", [2, 8.5, 10, 15])
def test_fading_turns_pass_after_any_duration(body, duration_s):
    analysis = RunAnalysis(
        run(body, *TURNS, f"run.duration_s={duration_s}"), follow_up=FollowUpPolicy.TEST
    )
    assert bool(analysis.oscillations.joints) == (duration_s in (8.5, 10))
    assert (analysis.status, analysis.measure("chatter_nm")) == ("pass", 0.0)


@pytest.mark.parametrize(("duration_s", "may_fade"), [(2, False), (8.5, True)])
def test_the_measure_takes_the_follow_up_only_for_a_swing_that_may_fade(body, duration_s, may_fade):
    trajectory = run(body, *TURNS, f"run.duration_s={duration_s}")
    analysis = RunAnalysis(trajectory, follow_up=FollowUpPolicy.TEST)
    assert analysis.measure("chatter_nm") == 0.0
    assert ("follow_up" in vars(analysis)) == may_fade


@pytest.mark.parametrize("duration_s", [6, 12, 30])
def test_a_lightly_damped_backpack_fails_after_any_duration(duration_s):
    light = "board.knee.servo.kd_s=0.075", "board.*.servo.gravity_weight=0.3"
    analysis = RunAnalysis(
        run("backpack", *light, f"run.duration_s={duration_s}"),
        follow_up=FollowUpPolicy.TEST,
    )
    assert analysis.status == "fail"
    assert "chatters" in analysis.judgement.reasons[0].message
    assert analysis.follow_up.simulated_s == durations.FOLLOW_UP_S


def test_a_follow_up_that_ends_in_an_episode_is_extended(body, monkeypatch):
    monkeypatch.setattr(durations, "FOLLOW_UP_S", 7.0)
    assert RunMetrics(run(body, *TURNS, "run.duration_s=9")).chatter
    analysis = RunAnalysis(run(body, *TURNS, "run.duration_s=2"), follow_up=FollowUpPolicy.TEST)
    assert analysis.status == "pass"


def test_a_recording_keeps_the_decision(body, tmp_path):
    result = decmesh.run(body, set={"link": [{"loss": 0.05}]}, seed=43)
    result.save(tmp_path / "run")
    stored = decmesh.load(tmp_path / "run")
    assert (stored.status, stored.summary["chatter"]) == ("pass", [])


@pytest.mark.usefixtures("_forked_workers")
def test_the_runs_of_a_stress_test_are_decided_too(body, tmp_path):
    options = {"tolerate": {"cut": "1ms"}, "runs": 4, "workers": 1}
    turns = {"run.seed": 43, "link": [{"loss": 0.05}], "run.duration_s": 8.5}
    decmesh.stress(decmesh.Scenario(body, turns), out=tmp_path / "turns", **options)
    assert not (tmp_path / "turns/findings").exists()
    light = {"board.knee.servo.kd_s": 0.075, "board.*.servo.gravity_weight": 0.3}
    loaded = decmesh.Scenario("backpack", {"run.duration_s": 12.0, **light})
    decmesh.stress(loaded, out=tmp_path / "backpack", **options)
    assert (tmp_path / "backpack/findings/no-fault.toml").exists()


def test_faded_turns_do_not_waive_the_evidence_that_the_motion_settles(body, monkeypatch):
    monkeypatch.setattr(durations, "DOUBLINGS", 0)
    monkeypatch.setattr("decmesh.verdict.repeats.extension.final_sway", lambda *_, **__: None)
    analysis = RunAnalysis(run(body, *TURNS, "run.duration_s=10"), follow_up=FollowUpPolicy.TEST)
    assert (analysis.follow_up.chatter_faded, analysis.status) == (True, "inconclusive")
