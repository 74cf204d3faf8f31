"""The results of evaluations, and their reuse from a journal."""

import json

import pytest

from decmesh.evaluation.cases import EVALUATIONS
from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.scenario.load import load
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.plans.faults import Fault, Plan, Target
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.trials.runner import PlanRunner
from decmesh.tolerance.trials.trial import Trial
from tests.decmesh.tolerance.models import Pool, problems_of

SHORT = ["run.duration_s=0.05"]


def test_a_crash_is_a_reason_that_no_journal_stores():
    run = evaluate(load("paper", SHORT), Policy(), measure=lambda _analysis: 1 / 0)
    assert run.error.startswith("ZeroDivisionError")
    assert problems_of(run) == run.reasons
    assert EVALUATIONS.encode(run) is None
    with pytest.raises(ZeroDivisionError):
        evaluate(load("paper", SHORT), Policy(raises=True), measure=lambda _analysis: 1 / 0)


@pytest.mark.parametrize("damage", [{"ending": None}, {"numbers": {"other": 1}}, {"longer": 3}])
def test_a_damaged_entry_is_run_again(damage):
    trial = Trial(load("paper", SHORT), Plan())
    entry = json.loads(json.dumps(EVALUATIONS.encode(run := trial.evaluate())))
    assert trial.outcome(EVALUATIONS.decode(trial, entry)) == trial.outcome(run)
    with pytest.raises((TypeError, ValueError)):
        EVALUATIONS.decode(trial, entry | damage)


@pytest.mark.slow
def test_a_stored_trial_is_reused_unless_other_allowed_kinds_need_a_longer_run(tmp_path):
    source = read_scenario("paper")._replace(tree=tree_of("paper", ["run.duration_s=0.5"]))
    plan = Plan((Fault(Target("unplug", "knee", (1,)), 100, 80),))

    def run(*allowed):
        with Journal(study_folder(tmp_path / "out", "paper")) as journal:
            sweep = Sweep(EVALUATIONS, journal, pool := Pool())
            runner = PlanRunner(Subject(source, 0.1), sweep, allowed, lambda: None)
            runner.run_fault_free()
            (outcome,) = runner.run([plan])
        return outcome.kinds, outcome.length, pool.runs

    assert run() == (["sole-exceeded"], "own", 3)
    assert run("sole-exceeded") == ([], "extended", 1)
    assert run() == (["sole-exceeded"], "own", 0)
