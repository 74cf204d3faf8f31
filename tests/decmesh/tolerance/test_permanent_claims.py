"""Claims about outages that never end."""

from collections import Counter
from math import inf

import pytest

import decmesh
from decmesh.failure import FailedError
from decmesh.tolerance.plans.claims import KINDS, parse_claim
from decmesh.tolerance.searches.claim_search import ClaimTest
from decmesh.tolerance.searches.claim_spaces import claim_space
from decmesh.tolerance.trials.budget import Budget
from decmesh.tolerance.trials.extended_trial import ExtendedResult
from decmesh.tolerance.trials.runner import PlanRunner
from decmesh.tolerance.trials.trial import TrialResult
from tests.decmesh.tolerance.test_claims import judged, subject_of

RING = 'network.spare_links=["ankle-hip"]'
BRIEF_RING = {"run.tick_ms": 5, "run.duration_s": 0.005, "network.spare_links": ["ankle-hip"]}


def claim_test(text, *settings):
    claim = parse_claim(text)
    return ClaimTest(claim, claim_space(claim, subject_of(*settings)))


def stress(folder, claim, settings, **options):
    return decmesh.stress("paper", set=settings, tolerate=claim, out=folder, workers=1, **options)


def test_only_outages_can_be_permanent():
    sensors = ("off", "stuck", "garbage", "slow", "delayed", "intermittent")
    outages = {
        *("cut", "one-way", "cut-all", "unplug"),
        *("motor", "motor-off", "motor-stuck", "motor-jammed"),
        *("sensor", "encoder", "gyroscope", "imu", "roll"),
        *(f"sensor-{fault}" for fault in sensors),
    }
    assert {parse_claim(f"{kind}=permanent").limit for kind in outages} == {inf}
    for kind in KINDS.keys() - outages:
        with pytest.raises(FailedError, match=f"can be permanent; give a limit, e.g. {kind}="):
            parse_claim(f"{kind}=permanent")


@pytest.mark.slow
def test_a_ring_needs_permanent_cuts_and_cuts_that_heal():
    test = claim_test("cut=permanent", "run.duration_s=2", RING)
    faults = [plan.faults[0] for plan in test.required]
    permanent = Counter(fault.target for fault in faults if fault.lasting)
    assert (len(faults), len(permanent), len(test.lasting)) == (1246, 9, 9)
    assert min(permanent.values()) >= 60
    assert 950 < max(fault.ticks for fault in faults) <= 1000


@pytest.mark.slow
@pytest.mark.parametrize("is_lasting", [True, False])
def test_a_permanent_fault_or_a_heal_refutes_it(is_lasting):
    def fails(plan):
        return plan.faults[0].lasting == is_lasting

    assert judged(subject_of(), fails, "unplug hip=permanent")[0] == ["fails"]


def test_the_least_settled_run_of_each_fault_type_is_extended():
    test = claim_test("imu=permanent", "run.duration_s=0.02")
    budget = Budget(0, lambda _plan: True)
    for plan in test.required:
        rank = (plan.faults[0].start_tick,)
        budget.outcomes[plan] = TrialResult(complete=True, problems=(), sway_rank=rank)
    extended = [plan.faults[0] for plan in test.least_settled(budget)]
    assert sorted((fault.value, fault.start_tick) for fault in extended) == [
        (name, 19) for name in ("garbage", "intermittent", "off", "slow", "stuck")
    ]


@pytest.mark.parametrize(("plug_s", "missing"), [(0.05, []), (0.5, ["unplug hip"])])
def test_no_plug_of_the_scenario_ends_a_permanent_outage(plug_s, missing):
    event = f'event=[{{at_s=0.04, do="unplug", joint="hip", duration_s={plug_s - 0.04:g}}}]'
    test = claim_test("unplug hip=permanent", "run.duration_s=0.3", event)
    starts = [plan.faults[0].start_tick for plans in test.lasting for plan in plans]
    assert test.missing_targets == missing
    assert min(starts, default=inf) > 1000 * plug_s


def test_a_required_recovery_leaves_two_epochs_after_a_permanent_cut():
    settings = "run.duration_s=0.3", RING, 'require=["recovery_ms <= 300"]'
    (plans,) = claim_test("one-way hip-ankle=permanent", *settings).lasting
    assert 80 < max(plan.faults[0].start_tick for plan in plans) < 100


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_it_holds_once_each_outage_has_settled(tmp_path, monkeypatch):
    claim = "one-way hip-ankle=permanent"
    (result,) = stress(tmp_path, claim, BRIEF_RING).claims
    assert (result.status, result.permanent, result.tested_limit) == ("holds", True, inf)
    assert result.followed_s >= 20

    def unsettled(_runner, _plan):
        return ExtendedResult(TrialResult(complete=True, problems=()), 320.0, "it still sways")

    monkeypatch.setattr(PlanRunner, "extend", unsettled)
    (result,) = stress(tmp_path, claim, BRIEF_RING).claims
    assert result.status == "unconfirmed"
    assert "cut hip-ankle one way from" in result.undecided


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_robot_at_rest_confirms_nothing(tmp_path):
    upright = BRIEF_RING | {"board.*.initial_deg": 0}
    (result,) = stress(tmp_path, "motor-off hip=permanent", upright, runs=8).claims
    assert (result.status, result.runs, result.rested) == ("unconfirmed", 0, 6)


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_note_explains_a_recovery_that_cannot_happen(tmp_path):
    requirement = "recovery_ms <= 300"
    result = stress(tmp_path, "cut-all=permanent", {"run.duration_s": 0.5}, require=[requirement])
    assert result.claims[0].status == "fails"
    assert any(
        note.startswith(f"cut-all=permanent violates {requirement}") for note in result.notes
    )
