"""Runs until the first failure: the guided search of `decmesh stress` against random sampling.

The workload has rare failures: two short faults and a light push during the rise of `paper`, which
fail if they exceed its sole. A search that finds nothing counts with all its runs, so its mean is a
lower bound. The counts depend only on the seeds, so each is measured once.
"""

from functools import cache
from statistics import mean

from decmesh.evaluation.policy import Reference
from decmesh.scenario.reading import read_scenario
from decmesh.tolerance.plans.faults import Plan, outage_targets, push_target
from decmesh.tolerance.plans.plan_space import PlanSpace, Push
from decmesh.tolerance.plans.start_times import StartTimes
from decmesh.tolerance.plans.subject import Subject
from decmesh.tolerance.searches.combinations import CombinationSearch
from decmesh.tolerance.trials.budget import Budget
from decmesh.tolerance.trials.trial import Trial, TrialResult
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings

SEEDS, RUNS_MAX = 20, 300
DURATION_S, LONGEST_S, PUSH_N = 1.0, 0.03, 15.0


def group(_settings: Settings) -> Group:
    """Return the comparison of both searches."""
    contenders = [
        Contender("guided", lambda: _figures(guided=True)),
        Contender("random", lambda: _figures(guided=False)),
    ]
    ratio = Ratio("guided / random", "guided", "random", "runs_to_failure")
    return Group("search", f"Fault search, mean of {SEEDS} seeds", contenders, [ratio])


@cache
def _figures(*, guided: bool) -> Figures:
    source = read_scenario("paper")
    source.tree["run"]["duration_s"] = DURATION_S
    subject = Subject(source, LONGEST_S)
    subject.extends = False  # An exceeded sole shows at once.
    space = PlanSpace(
        outage_targets(subject.scenario),
        StartTimes(subject.ticks, _run(subject, Plan()).motion, []),
        faults=2,
        longest_ticks=subject.longest_ticks,
        push=Push(push_target(subject.scenario), PUSH_N, 100),
    )
    counts = [_runs_to_failure(subject, space, seed, guided=guided) for seed in range(SEEDS)]
    return {
        "runs_to_failure": mean(count or RUNS_MAX for count in counts),
        "searches_without_failure": counts.count(None),
    }


def _runs_to_failure(subject: Subject, space: PlanSpace, seed: int, *, guided: bool) -> int | None:
    search = CombinationSearch(space, Budget(2 * RUNS_MAX, subject.permits), seed)
    batches = search.guided() if guided else search.sample(RUNS_MAX)
    runs, plans = 0, next(batches)
    while True:
        outcomes = []
        for plan in plans:
            outcomes.append(_run(subject, plan))
            runs += 1
            if outcomes[-1].failed:
                return runs
            if runs == RUNS_MAX:
                return None
        plans = batches.send(outcomes)


def _run(subject: Subject, plan: Plan) -> TrialResult:
    reference = Reference(has_faults=not plan.is_fault_free)
    trial = Trial(subject.scenario_of(plan), plan, reference=reference)
    return trial.outcome(trial.evaluate())
