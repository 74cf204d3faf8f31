"""The search for a cause among so many faults that the full search would take minutes.

1. The repeats end just after the first failure, which a bisection of the duration finds. They get
   no follow-up. If the failure needs one, they last that much beyond their last event instead.
2. The last few events are tried alone. Then halves are dropped, quarters and so on, until one
   cause is left.
3. One run with a follow-up confirms the cause. If it does not, or if no run without a follow-up has
   the failure, step 2 is done with whole runs.

A violated limit on the leaders is explained instead of failed elections, because it is their first
symptom, and the one that a test reports with its time.
"""

from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from decmesh.tolerance.explanation.factors import Selection
from decmesh.tolerance.explanation.failed_run import FailedRun
from decmesh.tolerance.explanation.hardware_errors import OVERRUN
from decmesh.tolerance.explanation.outcome import Failure, Outcome
from decmesh.tolerance.explanation.search import CauseSearch
from decmesh.verdict.records.kinds import WarningKind
from decmesh.verdict.rules.durations import lasting_end
from decmesh.verdict.rules.leader_violations import limits_leaders

FAULTS_MAX = 20
"""The most events, and the most series of overruns, that get the full search."""
PRECISION = 16
"""The bisection ends within one such part of the duration, or within an epoch."""
BISECTION_RUNS_MAX = 16
Repeat = Callable[[FailedRun, Selection], Outcome | None]


class Searched(NamedTuple):
    """A finished search."""

    failed: FailedRun
    """The run with all factors."""
    saved: FailedRun
    """The run, possibly shorter, in which the search's smallest selection fails."""
    search: CauseSearch
    runs: int
    """Those of the search, and all others that it needed."""


class _Beginning(NamedTuple):
    run: FailedRun
    events: Selection


def has_many_faults(failed: FailedRun) -> bool:
    """Return whether a run is too long for the full search."""
    overruns = sum(error.kind is OVERRUN for error in failed.factors.hardware.all)
    return max(len(failed.factors.events), overruns) > FAULTS_MAX


def searched(failed: FailedRun, failure: Failure, repeat: Repeat, runs: int) -> Searched:
    """Find all causes, and shorten their faults."""
    search = _search(_Beginning(failed, failed.factors.events), failure, repeat, runs)
    search.run()
    return Searched(failed, failed, search, len(search.outcomes))


def reduced(failed: FailedRun, outcome: Outcome, repeat: Repeat, runs: int) -> Searched:
    """Find one cause, within a number of runs."""
    failure, spent = _first_symptom(outcome), 0

    def fails(run: FailedRun, selection: Selection) -> bool:
        nonlocal spent
        spent += 1
        return bool((found := repeat(run, selection)) and failure in found.failures)

    if runs > 2 * BISECTION_RUNS_MAX and (beginning := _shortest(failed, fails)):
        search = _search(beginning, failure, repeat, runs - spent - 1)
        search.run_briefly()
        spent += len(search.outcomes)
        if fails(beginning.run.with_follow_up(), search.smallest):
            return Searched(failed, beginning.run, search, spent)
    search = _search(_Beginning(failed, failed.factors.events), failure, repeat, runs - spent)
    search.run_briefly()
    return Searched(failed, failed, search, spent + len(search.outcomes))


def _first_symptom(outcome: Outcome) -> Failure:
    main = outcome.failures[0]
    limits = (each for each in outcome.failures if limits_leaders(each.requirement))
    return next(limits, main) if main.kind == WarningKind.FAILED_ELECTIONS else main


def _search(beginning: _Beginning, failure: Failure, repeat: Repeat, runs: int) -> CauseSearch:
    run, events = beginning
    errors, series = run.factors.errors, run.factors.series
    return CauseSearch(events, failure, partial(repeat, run), runs, errors, series=series)


def _shortest(
    failed: FailedRun, fails: Callable[[FailedRun, Selection], bool]
) -> _Beginning | None:
    """Return about the shortest beginning of a run that has the failure (step 1)."""
    scenario = failed.scenario

    def failing(end_tick: int, tail_ticks: int) -> _Beginning | None:
        found = _Beginning(failed.beginning(end_tick + tail_ticks), failed.factors.before(end_tick))
        return found if fails(found.run, found.events + failed.factors.errors) else None

    for tail_ticks in (0, lasting_end(scenario, 0)):
        passes, end = 0, scenario.run.ticks
        if (shortest := failing(end, tail_ticks)) is None:
            continue
        for _ in range(BISECTION_RUNS_MAX - 2):
            if end - passes <= max(scenario.election.period_ticks, end // PRECISION):
                break
            if shorter := failing(middle := (passes + end) // 2, tail_ticks):
                shortest, end = shorter, middle
            else:
                passes = middle
        return shortest
    return None
