"""The analysis of `check`: the linear verdicts, and a trial run that can refute them.

A result without `failures` has passed a trial run, or `unconfirmed` has the reason why not.
Advice whose trial run fails is withdrawn, and `unconfirmed` then has that failure.
"""

from collections.abc import Mapping, Sequence
from functools import cache, partial
from typing import Any

import numpy as np

from decmesh.check.advice import LegStability, least_stable_leg
from decmesh.check.applied_rounds import (
    replayed_agreement,
    with_recommendation,
    with_replayed_rounds,
)
from decmesh.check.failures import NegativeVerdict, failures
from decmesh.check.overrides import Apply, Overrides
from decmesh.check.trial_run import trial_obstacle, trial_problems
from decmesh.prediction.agreement import Agreement, most_would_fail
from decmesh.prediction.loop.blas_threads import one_blas_thread
from decmesh.prediction.network.bus import is_overloaded
from decmesh.prediction.network.late_links import late_ticks
from decmesh.prediction.network.loss_rounds import loss_rounds, may_isolate
from decmesh.prediction.stability import Refutation, Stability, has_problem, overall
from decmesh.progress import spinner
from decmesh.scenario.traces.loops import Loop, link_loops
from decmesh.scenario.traces.steps import state_lengths
from decmesh.verdict.records.judgement import Reason, Status
from decmesh.verdict.records.kinds import WarningKind
from protocol.robot.network import Link
from protocol.robot.scenario import Scenario
lazy from decmesh.check.remedy_search import with_remedy

REFUTED = "the best change that was found still fails a trial run"
PARTIAL_TRIAL = "the trial run omits the worst part of the trace"
LASTING_S, NEAR_SHARE = 3, 0.9


def confirmed_stability(
    scenario: Scenario, apply: Apply, tree: dict[str, Any] | None = None
) -> LegStability:
    """Analyse a robot in its plane, and search for one complete remedy for its problems.

    `tree` has the scenario's tables, which name its trace files. The rounds of their replay are
    those of every remedy and of its trial run.
    """
    loops, obstacle = link_loops(tree or {}, scenario), trial_obstacle(scenario)
    is_fixed = any("trace_start_s" in table for table in (tree or {}).get("link", ()))
    traces = set() if is_fixed else {*loops.values()}
    start_s = slow_start_s(traces.pop(), scenario.run.tick_s) if len(traces) == 1 else 0
    trial = cache(partial(_trial, scenario, apply, start_s))
    recommend = partial(with_recommendation, scenario, apply=apply, has_trace=bool(loops))
    with one_blas_thread(), spinner("analysing the linear model") as show:
        leg = least_stable_leg(scenario, apply)
        agreement = leg.result.agreement and _on_links(scenario, loops, leg.result.agreement, apply)
        found = leg.result._replace(agreement=agreement)
        if has_problem(found) or is_overloaded(scenario) or late_ticks(scenario):
            show("searching for a remedy")
            rounds = partial(with_replayed_rounds, agreement)
            leg = leg._replace(result=found)
            found = with_remedy(
                scenario, leg, lambda each: apply(rounds(each)), lambda e: trial(rounds(e)), show
            )
            found = found._replace(advice=rounds(found.advice))
        result = recommend(found)
        if result.advice and not obstacle and (problems := trial(result.advice)):
            reason = f"a trial run with the advice is inconclusive: {problems[0].message}"
            if failure := _failure(problems):
                reason = Refutation(f"{REFUTED} ({', '.join(result.advice)}): {failure}")
                result = recommend(found._replace(advice=()))
            result = result._replace(unconfirmed=reason)
        if obstacle:
            is_predicted = agreement and most_would_fail(scenario)
            predicted = (NegativeVerdict.ELECTIONS_FAIL,) if is_predicted else ()
            result = result._replace(unconfirmed=obstacle, failures=predicted)
        elif not failures(scenario, result):
            show("trial run")
            result = _with_trial(result, trial(()))
        if (schedule := scenario.rig.link_schedule) and schedule.untested:
            result = result._replace(unconfirmed=result.unconfirmed or PARTIAL_TRIAL)
        return leg._replace(result=result)


def concluded(scenario: Scenario, result: Stability) -> Stability:
    """Return the result that `--json` and `Scenario.check()` give, after all simulations."""
    return overall(result)._replace(failures=tuple(failures(scenario, result)))


def slow_start_s(loop: Loop, tick_s: float) -> int:
    """Return the first second from which a trace's median delay stays near its highest level.

    A level must last `LASTING_S`. With medians of 2, 30, 2, 20, 20, 20 and 2 ticks per second, the
    spike of 30 does not count, so the result is second 3.
    """
    states, ticks = zip(*state_lengths(loop.steps, loop.ticks), strict=True)
    delays = np.repeat([state.delay_ticks for state in states], ticks)
    medians = [np.median(s) for s in np.array_split(delays, int(loop.ticks * tick_s) or 1)]
    lasting = np.min([np.roll(medians, -shift) for shift in range(LASTING_S)], axis=0)
    return int((lasting + 1 >= NEAR_SHARE * lasting.max()).argmax())  # A tick is rounding.


def _trial(scenario: Scenario, apply: Apply, start_s: int, overrides: Overrides) -> list[Reason]:
    """Run the robot, and again from its trace's slow stretch, which must meet a leaning body."""
    if (problems := trial_problems(apply(overrides) if overrides else scenario)) or not start_s:
        return problems
    start = f"link.trace_start_s={start_s}"
    return [
        each._replace(finding=f"with {start}, {each.finding}")
        for each in trial_problems(apply((*overrides, start)))
        if each.status is Status.FAIL and each.kind != WarningKind.FAILED_ELECTIONS
    ]


def _on_links(
    scenario: Scenario, loops: Mapping[Link, Loop], agreement: Agreement, apply: Apply
) -> Agreement:
    """Add the rates that need the whole robot, because a leg's planar robot has no bus."""
    under_loss = loss_rounds(scenario)
    if under_loss and scenario.election.rounds < (agreement.rounds_needed or 0):
        under_loss = under_loss.unbounded()
    isolates = may_isolate(scenario, under_loss, agreement.rounds_needed)
    agreement = agreement._replace(under_loss=under_loss, may_isolate=isolates)
    return replayed_agreement(scenario, loops, agreement, apply) or agreement


def _with_trial(result: Stability, problems: Sequence[Reason]) -> Stability:
    if failure := _failure(problems):
        return result._replace(trial_failure=failure)
    if problems and not result.unconfirmed:
        return result._replace(unconfirmed=f"a trial run is inconclusive: {problems[0].message}")
    return result


def _failure(problems: Sequence[Reason]) -> str | None:
    first = next((each for each in problems if each.status is Status.FAIL), None)
    if first and first.kind == WarningKind.FAILED_ELECTIONS:
        first = first._replace(advice="")  # It would refer to this very check.
    return first.message if first else None
