"""Run the searches on formulas in place of robots."""

from decmesh.evaluation.cases import EVALUATIONS
from decmesh.evaluation.judged_run import JudgedRun
from decmesh.evaluation.policy import Policy, Reference, Stage
from decmesh.evaluation.repeat_case import RepeatCase
from decmesh.tolerance.trials.budget import drive
from decmesh.tolerance.trials.trial import TrialResult
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import RunWarning

PASSED = TrialResult(complete=True, problems=())
FAILED = TrialResult(complete=False, problems=(Reason.of(RunWarning("fall", "the body fell")),))
STOOD, FELL = JudgedRun("complete", ()), JudgedRun("fell", FAILED.problems)


def problems_of(run, allow=(), known=()):
    """Return the reasons that fail a trial with only this run."""
    return Stage("own", run, Reference(known=known)).problems(Policy(allow=frozenset(allow)))


class Pool:
    """Runs trials in this process, and is interrupted after a given number."""

    def __init__(self, runs_max=10_000):
        self.runs, self._runs_max = 0, runs_max

    def run_tasks(self, tasks, on_result, _on_lost, _is_overdue=None):
        for task in tasks:
            if self.runs == self._runs_max:
                return [], False
            self.runs += 1
            on_result(EVALUATIONS.work(task))
        return [], True


class ModelPool:
    """Gives trials the outcome of a formula, which maps a fault to whether it fails."""

    def __init__(self, model):
        self._model = model

    def run_tasks(self, tasks, on_result, _on_lost, _is_overdue=None):
        for number, case in tasks:
            faults = () if isinstance(case, RepeatCase) else case.plan.faults  # A formula repeats.
            on_result((number, FELL if any(map(self._model, faults)) else STOOD, None, None))
        return [], True


def run_on(search, model):
    """Run a search on `model`, which maps a plan to an outcome or to whether it fails."""
    requested = []

    def run(plans):
        requested.extend(plans)
        results = map(model, plans)
        return [r if isinstance(r, TrialResult) else FAILED if r else PASSED for r in results]

    drive(search, run)
    return requested
