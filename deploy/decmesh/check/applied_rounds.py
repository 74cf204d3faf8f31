"""The recommended rounds, checked on the robot that results from applying them.

Applying them can change the premises of the analysis. More rounds can need longer frames, which
load a bus, and a longer period, which can destabilise the body. The advice of `check` can replace
the bus altogether.
"""

from collections.abc import Mapping, Sequence

from decmesh.check.advice import least_stable_leg
from decmesh.check.overrides import NO_ELECTIONS, Apply, Overrides, merged
from decmesh.prediction.agreement import Agreement
from decmesh.prediction.network.loss_rounds import loss_rounds
from decmesh.prediction.network.planar_robots import fault_free_robots
from decmesh.prediction.network.recommended_rounds import (
    LESS_LOSS,
    Recommendation,
    RejectedRounds,
    can_recommend,
    recommendation,
    with_cost,
)
from decmesh.prediction.network.rounds import round_advice
from decmesh.prediction.network.rounds_study import study_cause
from decmesh.prediction.network.trace_rounds import link_remedy, trace_rounds
from decmesh.prediction.stability import Stability, is_unstable
from decmesh.scenario.traces.loops import Loop
from protocol.robot.network import Link
from protocol.robot.scenario import Scenario, ScenarioError
lazy from decmesh.check.trial_run import trial_obstacle, trial_problems
lazy from decmesh.verdict.records.gates import shows_instability

ROUND_KEYS = "election.rounds=", "election.period_s=", "election.incomplete="


def replayed_agreement(
    scenario: Scenario, loops: Mapping[Link, Loop], agreement: Agreement, apply: Apply
) -> Agreement | None:
    """Replace the worst case of the run's links by a replay of their traces, if that applies."""
    if (replayed := trace_rounds(scenario, loops)) is None:
        return None
    (found, figures), (needed, fix, *_) = replayed, agreement
    if found.rounds is not None:
        remedy = link_remedy(scenario, loops)
        try:
            found = _unless_unstable(found, scenario, apply(found.overrides), remedy)
        except ScenarioError as error:
            found = _rejected(found, error)
    if found.rounds is not None:
        is_met = found.overrides == (f"election.rounds={scenario.election.rounds}",)
        needed, fix = min(needed or found.rounds, found.rounds), () if is_met else found.overrides
    elif figures.most_fail and not fix:
        needed = None
    isolates = figures.isolated > 0.0
    return Agreement(needed, fix, may_isolate=isolates, recommended=found, on_trace=figures)


def with_replayed_rounds(agreement: Agreement | None, remedy: Sequence[str]) -> Overrides:
    """Give a remedy the rounds of a replay, in place of those for the trace's worst delay."""
    found = agreement and agreement.on_trace and agreement.recommended
    if not (agreement and found and found.rounds and remedy):
        return (*remedy,)
    return _in_order(agreement.fix, tuple(e for e in remedy if not e.startswith(ROUND_KEYS)))


def with_recommendation(
    scenario: Scenario, result: Stability, apply: Apply, *, has_trace: bool
) -> Stability:
    """Add the recommended rounds, and join them with the advice so that one trial tests both."""
    if (agreement := result.agreement) is None:
        return result
    if (found := agreement.recommended) is None:
        found = applied_recommendation(scenario, result, apply)
        if has_trace and found and found.rounds and study_cause(scenario):
            found = None  # It covers only the part of the trace that the run uses.
    if found and found.rounds and result.advice and NO_ELECTIONS not in result.advice:
        found = found._replace(overrides=_in_order(result.advice, found.overrides))
        result = result._replace(advice=found.overrides)
    return result._replace(agreement=agreement._replace(recommended=found))


def applied_recommendation(
    scenario: Scenario, result: Stability, apply: Apply
) -> Recommendation | None:
    """Return settings that give a valid robot, for which no more rounds would be recommended.

    They include `result.advice`, which can change the network.
    """
    assert result.agreement is not None
    if not can_recommend(scenario):
        return None
    if result.advice:
        applied, robot = result.advice, apply(result.advice)
        found = _recommendation(robot)
    else:
        applied, robot = (), scenario
        found = recommendation(scenario, result.agreement.under_loss, _lossless_rounds(scenario))
    if found is None or found.rounds is None or not _accepts_overrides(scenario, apply):
        return found
    while True:  # The rounds rise in each pass, and the analysis limits them.
        found = found._replace(overrides=_in_order(applied, found.overrides))
        try:
            changed = apply(found.overrides)
        except ScenarioError as error:
            return _rejected(found, error)
        if changed.bus is None or (again := _recommendation(changed)) is None:
            break
        if again.rounds is None:
            return again._replace(obstacle=f"with the {found.rounds} needed, {again.obstacle}")
        assert found.rounds is not None
        if again.rounds <= found.rounds:
            break
        applied, found = found.overrides, again
    found = _unless_unstable(found, robot, changed, LESS_LOSS)
    return with_cost(found, changed) if found.rounds else found  # A default period follows them.


def _unless_unstable(
    found: Recommendation, robot: Scenario, changed: Scenario, remedy: str
) -> Recommendation:
    is_longer = changed.election.period_ticks > robot.election.period_ticks
    if is_longer and _is_unstable(changed) and not _is_unstable(robot):
        period_s = changed.election.period_ticks * changed.run.tick_s
        obstacle = (
            f"{found.rounds} would, but they need an election period of {period_s:g} s, with which"
            f" the robot is not stable; {remedy}"
        )
        return Recommendation(None, obstacle=obstacle)
    return found


def _rejected(found: Recommendation, error: ScenarioError) -> RejectedRounds:
    problem = "; ".join(line.strip() for line in str(error).splitlines())
    settings = ", ".join(found.overrides)
    return RejectedRounds(
        None, obstacle=f"the links need {settings}, which the scenario rejects: {problem}"
    )


def _recommendation(scenario: Scenario) -> Recommendation | None:
    return recommendation(scenario, loss_rounds(scenario), _lossless_rounds(scenario))


def _lossless_rounds(scenario: Scenario) -> int | None:
    """Return the rounds of the leg that needs most; None if no number suffices."""
    needed = [round_advice(leg).rounds_needed for leg in fault_free_robots(scenario).values()]
    return None if None in needed else max(filter(None, needed), default=1)


def _accepts_overrides(scenario: Scenario, apply: Apply) -> bool:
    """Return False for a resolved scenario, whose recommendation therefore stays unchecked."""
    try:
        apply((f"run.seed={scenario.run.seed}",))
    except ScenarioError:
        return False
    return True


def _in_order(earlier: Overrides, later: Overrides) -> Overrides:
    """Merge overrides, and put the rounds first."""
    return (*sorted(merged(earlier, later), key=lambda e: not e.startswith("election.rounds=")),)


def _is_unstable(scenario: Scenario) -> bool:
    """Ask the linear model, or a trial run where that has no verdict, as with own timers."""
    result = least_stable_leg(scenario).result
    if is_unstable(result) or result.stable_with_elections:
        return is_unstable(result)
    problems = trial_problems(scenario) if trial_obstacle(scenario) is None else []
    return any(map(shows_instability, problems))
