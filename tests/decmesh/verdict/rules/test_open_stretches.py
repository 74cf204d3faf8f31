"""An overlap or a gap whose end was never seen confirms no upper limit."""

import random
from collections import Counter

import pytest
from msgspec import UNSET, structs, to_builtins

import decmesh
from decmesh.metrics.measures.values import lower_bounds
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.requirements import parse_requirement
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up import stored_judging
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.kinds import Category
from decmesh.verdict.rules.open_stretches import open_measures
from decmesh.verdict.rules.requirements import judged
from tests.decmesh.metrics.network import stateful_rules

GAP, OVERLAP = "leaderless_ms <= 60000", "overlap_ms <= 60000"
QUORUM = "body.modules=5", "election.protocol=quorum", "link.loss=0.2", "run.tick_ms=2"
WITH_AND_WITHOUT = FollowUpPolicy.TEST, FollowUpPolicy.NEVER
slow = pytest.mark.slow


def cut(at_s, duration_s=None, link="j2-j3"):
    end = "" if duration_s is None else f", duration_s={duration_s}"
    return f"{{at_s={at_s}, do='cut', link='{link}'{end}}}"


def chain(*events, duration_s=2, settings=()):
    own = f"run.duration_s={duration_s}", f"event=[{', '.join(events)}]"
    return simulated(load("chain", [*QUORUM, *own, *settings]))


def result_of(run, policy, requirement=GAP):
    return RunAnalysis(run, follow_up=policy).requirement_results([requirement])[0]


def test_a_copy_of_a_result_keeps_its_caveat():
    result = judged(parse_requirement(GAP), 1.0)
    doubted = result.with_caveat(Category.UNCONFIRMED, "it is open")
    assert doubted._replace(message="other").caveat is Category.UNCONFIRMED
    assert result._replace(message="other").caveat is None


@slow
@pytest.mark.parametrize("policy", WITH_AND_WITHOUT)
def test_only_a_cut_that_heals_confirms_a_limit(policy):
    assert result_of(chain(cut(0.55, 1)), policy).status == "pass"
    result = result_of(chain(cut(0.55)), policy)
    assert (result.status, result.fails_gate) == ("inconclusive", True)
    assert "ended with no leader; increase run.duration_s" in result.message


@slow
def test_other_requirements_keep_their_status():
    analysis = RunAnalysis(chain(cut(0.55)))
    results = analysis.requirement_results(["leaderless_ms >= 500", OVERLAP, "leaderless_ms < 500"])
    assert [result.status for result in results] == ["pass", "pass", "fail"]


@slow
@pytest.mark.parametrize("policy", WITH_AND_WITHOUT)
def test_a_permanent_overlap_confirms_no_limit(policy):
    run = simulated(load("paper", ["run.duration_s=2", f"event=[{cut(0.55, link='knee-hip')}]"]))
    assert result_of(run, policy, OVERLAP).status == "inconclusive"


@slow
@pytest.mark.parametrize(
    ("cut_s", "limit_s", "status"),
    [(22, 60, "pass"), (302, 60, "fail"), (500, 400, "inconclusive")],
)
def test_a_long_cut_is_judged_by_the_part_that_the_follow_up_shows(cut_s, limit_s, status):
    run = chain(cut(0.55, cut_s), duration_s=1)
    result = result_of(run, FollowUpPolicy.TEST, f"leaderless_ms <= {limit_s * 1000}")
    assert result.status == status


@slow
def test_an_earlier_longer_gap_does_not_hide_an_open_one():
    run = chain(cut(0.15, 2), cut(3.55), duration_s=5)
    assert "leaderless_ms" in lower_bounds(RunAnalysis(run))
    assert result_of(run, FollowUpPolicy.NEVER).status == "inconclusive"


@slow
@pytest.mark.parametrize(
    ("events", "status"),
    [
        ([cut(0.55), cut(2.2, 0.01, "j4-j5")], "inconclusive"),
        (
            [cut(0.55), "{at_s=0.4, do='loss', link='all', loss=0.3, duration_s=2.2}"],
            "inconclusive",
        ),
        (["{at_s=0.55, do='loss', link='all', loss=1.0}", cut(2.2, 0.01)], "inconclusive"),
        ([cut(0.55, 1.7, "all"), cut(2.2, 1)], "pass"),
        ([cut(0.15, link="j4-j5"), cut(1.55, 2)], "pass"),
    ],
)
def test_a_timed_fault_excuses_only_a_gap_that_it_may_explain(events, status):
    run = chain(*events, duration_s=3)
    assert "leaderless_ms" in lower_bounds(RunAnalysis(run))
    assert result_of(run, FollowUpPolicy.NEVER).status == status


@slow
@pytest.mark.parametrize("duration_s", [0.7, 10])
def test_a_fall_does_not_end_a_gap(duration_s):
    unplug = "event=[{at_s=0.55, do='unplug', joint='knee'}]"
    settings = ["election.protocol=quorum", f"run.duration_s={duration_s}", unplug]
    analysis = RunAnalysis(simulated(load("paper", settings)), follow_up=FollowUpPolicy.TEST)
    assert analysis.trajectory.ending == "fell" or analysis.follow_up.fell
    assert analysis.requirement_results([GAP])[0].fails_gate


@slow
def test_a_follow_up_of_an_earlier_release_is_judged_by_its_final_stretch():
    analysis = RunAnalysis(chain(cut(0.55), duration_s=1), follow_up=FollowUpPolicy.TEST)
    fields = to_builtins(structs.replace(analysis.follow_up, open_measures=UNSET))
    stored = stored_judging({"judging": {"follow_up": fields}}).follow_up
    assert open_measures(analysis, stored, []) == ["leaderless_ms"]


@slow
def test_require_advises_a_follow_up_only_if_the_run_had_none():
    settings = {
        "election.protocol": f"{stateful_rules.__name__}:Majority",
        "unattended.how": "braked",
        "run.duration_s": 2,
        "event": [{"at_s": 0.55, "do": "cut", "link": "all"}],
    }
    for follow_up in (False, True):
        with pytest.raises(AssertionError, match="ended with no leader") as error:
            decmesh.run("paper", set=settings, follow_up=follow_up).require(GAP)
        assert ("follow_up=True" in str(error.value)) != follow_up


@slow
def test_the_verdict_agrees_with_the_enabled_boards_of_a_longer_run():
    """A gap is permanent if no board is enabled in the last 5 s of a run of 12 s."""
    rng, counts = random.Random(1), Counter()
    for seed in range(20):
        link = rng.choice(["all", "j1-j2", "j2-j3", "j4-j5"])
        event = cut(rng.randrange(10, 80) / 100, rng.choice([None, None, None, 0.3, 1.2, 3]), link)
        settings = f"run.seed={seed}", f"link.loss={rng.choice([0, 0.1, 0.2])}"
        longer = chain(event, duration_s=12, settings=settings)
        is_permanent = not longer.enabled[-round(5 / longer.tick_s) :].any()
        run = chain(event, settings=settings)
        for policy in WITH_AND_WITHOUT:
            counts[is_permanent, result_of(run, policy).status == "pass"] += 1
    false_passes, false_alarms = counts[True, True], counts[False, False]
    assert (false_passes, false_alarms) == (0, 0)
    assert min(counts[True, False], counts[False, True]) >= 4
