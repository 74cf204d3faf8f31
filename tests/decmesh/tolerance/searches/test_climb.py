"""The search by margin, on formulas in place of robots."""

from random import Random

import pytest

from decmesh.evaluation.judged_run import JudgedRequirement, JudgedRun
from decmesh.evaluation.policy import Reference, Stage
from decmesh.tolerance.plans.faults import Fault, Plan, Target
from decmesh.tolerance.plans.options import EARLY_SHARE
from decmesh.tolerance.plans.start_times import StartTimes
from decmesh.tolerance.searches.claim_search import CLIMB_BATCHES
from decmesh.tolerance.searches.climb import next_batch
from decmesh.tolerance.searches.margins import Margins
from decmesh.tolerance.searches.outages import OutageSearch
from decmesh.tolerance.searches.results import ClaimResult, ClosestRun
from decmesh.tolerance.trials.budget import Budget
from decmesh.tolerance.trials.loads import SOLE, Load, loads_of
from decmesh.tolerance.views.claim_text import closest_lines
from decmesh.verdict.records.judgement import Status
from tests.decmesh.tolerance.models import FAILED, PASSED, run_on

TICKS, CUT = 1000, Target("cut", "knee-hip", (1, 2))
EXACT = Load("rounds_max <= 2", 2.0, 2.0)


def outcome(*loads):
    return (FAILED if any(each.value > each.limit for each in loads) else PASSED)._replace(
        loads=loads
    )


def hill(fault, peak_tick):
    """Return a load that exceeds 1 in only one tick."""
    return max(1.005 - 0.01 * abs(fault.start_tick - peak_tick), 0.2)


def sampled(model, values=(None,)):
    faults = (Fault(CUT, tick, 10, value) for tick in range(0, TICKS, 50) for value in values)
    return {Plan((fault,)): outcome(*model(fault)) for fault in faults}


def is_refuted(model, values=(None,), permits=lambda _plan: True):
    outcomes = sampled(model, values)
    assert not any(each.failed for each in outcomes.values())
    for _ in range(CLIMB_BATCHES):
        for plan in next_batch(list(outcomes), Margins(outcomes, PASSED), TICKS, permits):
            assert permits(plan)
            assert plan not in outcomes
            outcomes[plan] = outcome(*model(*plan.faults))
    return any(each.failed for each in outcomes.values())


@pytest.mark.parametrize("limit", [5.0, 0.0, -3.0])
@pytest.mark.parametrize("peak_tick", [2, 627, 999])
def test_one_failing_start_is_found_for_a_limit_of_any_sign(limit, peak_tick):
    assert is_refuted(lambda fault: [Load("x", limit - 1 + hill(fault, peak_tick), limit)])


@pytest.mark.parametrize(
    "other",
    [
        lambda _tick: EXACT,
        lambda tick: EXACT._replace(value=1.0 + (tick < 400)),
        lambda tick: Load("energy_j <= 40", 39.9 - 1e-6 * tick, 40.0),
    ],
)
def test_a_larger_share_of_another_limit_hides_no_peak(other):
    assert is_refuted(lambda fault: [other(fault.start_tick), Load(SOLE, hill(fault, 627))])


def test_a_harmless_fault_type_hides_no_peak():
    assert is_refuted(lambda f: [Load(SOLE, hill(f, 627) * (f.value == "stuck"))], ("off", "stuck"))


def test_impossible_starts_are_avoided():
    def permits(plan):
        return not 620 < plan.first_tick < 640

    assert is_refuted(lambda fault: [Load(SOLE, hill(fault, 617))], permits=permits)


def test_the_remaining_fault_free_motion_is_no_varying_load():
    outcomes = sampled(lambda fault: [EXACT, Load(SOLE, 0.8 - fault.start_tick / 2000)])
    margins = Margins(outcomes, outcome(Load(SOLE, 0.8)))
    assert not next_batch(list(outcomes), margins, TICKS, lambda _plan: True)
    assert margins.closest()[1] == Load(SOLE, 0.8)
    assert Margins(outcomes, outcome(Load(SOLE, 0.3))).varying == [SOLE]


@pytest.mark.parametrize(
    ("allowed", "legs", "has_sole"),
    [
        ("chatter", 2, True),
        ("sole-exceeded", 1, False),
        ("foot-slip", 1, True),
        ("foot-slip", 2, False),
    ],
)
def test_only_upper_limits_that_can_fail_a_run_have_loads(allowed, legs, has_sole):
    met = JudgedRequirement(Status.PASS, "", 0.0, 0.0)
    requirements = dict.fromkeys(["fell == 0", "agreed >= 0", "hip.x.max <= 0"], met)
    stage = Stage(
        "own", JudgedRun("complete", (), requirements, numbers={"load": 0.5}), Reference()
    )
    loads = loads_of(stage, frozenset({allowed}), has_two_legs=legs == 2)
    assert [load.name for load in loads] == [SOLE] * has_sole + ["hip.x.max <= 0"]


@pytest.mark.parametrize(
    ("load", "text"),
    [(Load(SOLE, 0.998), "99 %"), (Load("hip.x.max <= -1", -2.0, -1.0), "-2 for hip.x.max <= -1")],
)
def test_the_closest_run_has_a_share_or_a_value(load, text):
    run = ClosestRun(["cut"], load.name, load.value, load.share, varies=True)
    (line,) = closest_lines(ClaimResult("cut=1s", "cut", 1.0, "holds", closest=run))
    assert text in line


def row_finds_the_peak(seed):
    peak_tick = Random(seed).randrange(500)

    def model(plan):
        (fault,) = plan.faults
        load = hill(fault, peak_tick) if fault.ticks > 5 else 0.2
        return outcome(Load(SOLE, load if fault.ticks < 40 else 2.0))

    row = OutageSearch(CUT, StartTimes(TICKS, [0.0], []), 100, Budget(20), seed)
    run_on(row.run(), model)
    run_on(row.search_early_starts(500, EARLY_SHARE), model)
    assert row.shortest.ticks >= 40
    run_on(row.climb(500, PASSED), model)
    assert len(row.budget.outcomes) <= 20 + EARLY_SHARE
    return (row.shortest.start_tick, row.shortest.ticks) == (peak_tick, 6)


@pytest.mark.slow
def test_a_failed_row_finds_a_short_outage_at_one_start_for_9_of_10_seeds():
    assert sum(map(row_finds_the_peak, range(20))) >= 18
