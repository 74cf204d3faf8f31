"""With a trace, a trial gets its follow-up only on demand, and has the same outcome."""

from pathlib import Path

import pytest

from decmesh.evaluation.cases import EVALUATIONS
from decmesh.scenario.reading import read_scenario, tree_of
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from decmesh.tolerance.plans.faults import Fault, Plan, Target
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.trials import runner as runner_module
from decmesh.tolerance.trials.runner import PlanRunner
from decmesh.tolerance.trials.trial import TrialResult
from tests.decmesh.tolerance.models import Pool

PLANS = [
    Plan((Fault(Target("unplug", "knee", (1,)), 100, 80),)),
    Plan((Fault(Target("cut", "knee-hip", (1, 2)), 100, 1, lasting=True),)),
    Plan((Fault(Target("unplug", "knee", (1,)), 100, 1, lasting=True),)),
]


def outcomes(folder: Path) -> tuple[list[TrialResult], int]:
    """Return the outcomes of the plans once the fault-free follow-up is known, and their runs."""
    tree = tree_of("paper", ["run.duration_s=0.5"])
    tree["link"] = [{"trace": [[0.0, 0.0, 0.0], [0.1, 1.0, 0.0], [0.7, 0.0, 0.0]]}]
    subject = Subject(read_scenario("paper")._replace(tree=tree), 0.1)
    with Journal(study_folder(folder, "paper")) as journal:
        sweep = Sweep(EVALUATIONS, journal, pool := Pool())
        runner = PlanRunner(subject, sweep, ["sole-exceeded"], lambda: None)
        runner.run_fault_free()
        runner.late_failure()
        before = pool.runs
        return runner.run(PLANS), pool.runs - before


@pytest.mark.slow
def test_only_trials_that_need_a_follow_up_run_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    deferred, runs = outcomes(tmp_path / "deferred")
    follow_ups = sum(outcome.length == "follow-up" for outcome in deferred)
    assert 0 < follow_ups < len(PLANS)
    assert runs == len(PLANS) + follow_ups
    monkeypatch.setattr(runner_module, "DEFERRED_SHARE_MAX", 0.0)
    assert outcomes(tmp_path / "at-once") == (deferred, len(PLANS))
