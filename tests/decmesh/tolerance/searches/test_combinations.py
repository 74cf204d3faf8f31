"""The search for combinations of faults, and their shrinking."""

import pytest

from decmesh.scenario.load import load
from decmesh.tolerance.plans.faults import Fault, Plan, Target, outage_targets, push_target
from decmesh.tolerance.plans.plan_space import PlanSpace, Push
from decmesh.tolerance.plans.start_times import StartTimes
from decmesh.tolerance.searches.combinations import SHRINK_RUNS, CombinationSearch
from decmesh.tolerance.searches.shrinking import Shrinker
from decmesh.tolerance.trials.budget import Budget
from tests.decmesh.tolerance.models import FAILED, PASSED, run_on

CUT, PUSH = Target("cut", "knee-hip", (1, 2)), Target("push", "trunk")
UNPLUG = Target("unplug", "knee", (1,))
LARGE = Plan((Fault(UNPLUG, 100, 300), Fault(CUT, 900, 300), Fault(PUSH, 1000, 100, -30.0)))


@pytest.fixture(scope="module")
def space():
    scenario = load("paper")
    times, push = StartTimes(10_000, [0.0], []), Push(push_target(scenario), 30.0, 100)
    return PlanSpace(outage_targets(scenario), times, faults=2, longest_ticks=300, push=push)


def push_during_cut(plan):
    """Fail if a backward push of 12 N or more overlaps a cut of the upper link for 40 ticks."""
    pushes = [fault for fault in plan.faults if fault.target == PUSH and fault.value <= -12.0]
    load = max(
        (
            (min(cut.end_tick, push.end_tick) - max(cut.start_tick, push.start_tick)) / 40
            for cut in plan.faults
            for push in pushes
            if cut.target == CUT
        ),
        default=-100.0,
    )
    return (FAILED if load >= 1.0 else PASSED)._replace(load=load)


def test_shrinking_leaves_only_the_events_ticks_and_force_that_are_needed():
    shrinker = Shrinker(LARGE, Budget(200))
    run_on(shrinker.run(), push_during_cut)
    cut, push = shrinker.plan.faults
    assert shrinker.minimal
    assert (cut.target, cut.ticks, push.ticks, push.value) == (CUT, 40, 40, -12.0)


def test_shrinking_passes_over_durations_that_do_not_fail():
    shrinker = Shrinker(Plan((Fault(CUT, 0, 300),)), Budget(200))
    run_on(shrinker.run(), lambda plan: plan.faults[0].ticks in {300, *range(30, 160)})
    assert shrinker.plan.faults[0].ticks == 30


def test_a_spent_budget_leaves_a_failing_plan_that_is_not_called_minimal():
    shrinker = Shrinker(LARGE, Budget(6))
    run_on(shrinker.run(), push_during_cut)
    assert not shrinker.minimal
    assert push_during_cut(shrinker.plan).failed


@pytest.mark.parametrize("seed", range(5))
def test_the_guided_search_finds_and_shrinks_a_combination(space, seed):
    search = CombinationSearch(space, Budget(600), seed)
    assert len(run_on(search.guided(), push_during_cut)) <= 600
    (finding,) = search.findings
    assert finding.minimal
    assert [(fault.target, fault.ticks) for fault in finding.plan.faults] == [(CUT, 40), (PUSH, 40)]


def test_the_guided_search_keeps_only_the_runs_for_shrinking_if_nothing_fails(space):
    search = CombinationSearch(space, Budget(200), 0)
    run_on(search.guided(), lambda _plan: False)
    assert (search.findings, len(search.plans)) == ([], 200 - SHRINK_RUNS)


def test_the_guided_search_ends_if_the_push_alone_fails(space):
    search = CombinationSearch(space, Budget(10_000), 0)
    requested = run_on(search.guided(), lambda plan: PUSH in [f.target for f in plan.faults])
    assert [[fault.target for fault in finding.plan.faults] for finding in search.findings] == [
        [PUSH]
    ]
    assert len(requested) < 200


def test_random_sampling_counts_its_plans_apart_from_shrinking(space):
    search = CombinationSearch(space, Budget(500), 0)
    requested = run_on(search.sample(100), lambda plan: UNPLUG in [f.target for f in plan.faults])
    assert len(search.plans) == 100 < len(requested)
    (finding,) = search.findings
    assert [(fault.target, fault.ticks) for fault in finding.plan.faults] == [(UNPLUG, 1)]
