"""Judge a run against requirements on its measures.

Leaving failures out must not help to meet a requirement. Therefore:

1. An undefined value violates every requirement. All values of a diverged run are undefined.
2. In a percentile of the time to leader, an epoch that never gets a leader ranks as infinite. If 1
   of 100 epochs gets none, `leader_max_ms <= 500` is violated, however quick the other 99 were.
3. A fail-over without an end violates every requirement on it.
4. The recovery time is undefined if the network does not work at the end. If it works, and the run
   had neither a heal nor a plug, there was nothing to recover from, so the time is 0.

A run can end while it waits for a leader. Its follow-up then supplies the missing times of rules 2
and 3, so that they are not infinite merely because the run ended there.

A requirement that is met is still inconclusive if the run does not confirm it; see `caveats`.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from math import inf, isinf
from pathlib import Path
from typing import NamedTuple, assert_never

import numpy as np

from decmesh.metrics.injected.faults import FaultKind, electing_outages
from decmesh.metrics.measures.calm import NEVER_CALM
from decmesh.metrics.measures.joints import joint_reading
from decmesh.metrics.measures.names import (
    measure_names,
    measure_of,
    per_joint_error,
    wall_measure_names,
)
from decmesh.metrics.measures.outage_epochs import outage_epochs
from decmesh.metrics.measures.record import Kind, Needs, Outcome, Percentile, Undefined, value_of
from decmesh.metrics.measures.table import NO_RECOVERY, electing_plugs, no_election, slowest_repair
from decmesh.metrics.measures.values import legs_of, lower_bounds, measure, outcome, worse_outcome
from decmesh.metrics.network.consensus_summary import counted_percentiles
from decmesh.metrics.network.election_latency import ticks_to_ms
from decmesh.metrics.network.failover import failover_summary
from decmesh.metrics.network.plugs import PlugTiming
from decmesh.metrics.network.recovery_parts import parts_text
from decmesh.metrics.posture.indices import busiest_joint_text, split_side
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.time_range import EXCERPT, IN_RANGE
from decmesh.scenario.joint_terms import exact_number, is_joint_measure
from decmesh.scenario.requirements import (
    Requirement,
    parse_requirement,
    unknown_measure,
)
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.tabular.junit import CaseStatus, JunitCase
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.kinds import Category
from decmesh.verdict.records.requirement_result import RequirementResult
from decmesh.verdict.rules.caveats import (
    OPEN_STRETCHES,
    RANGE_CAVEATS,
    open_caveats,
    with_caveats,
    with_dropped_signals,
    with_later_fall,
)
from decmesh.verdict.rules.first_mismatch import mismatch_remark
from decmesh.verdict.rules.lasting_faults import has_lasting_fault
from decmesh.verdict.rules.open_faults import open_epoch_tick
from plant_server.session.record import DIVERGED
from protocol.robot.scenario import Scenario, ScenarioError
lazy from decmesh.scenario.reading import built_in_name

OUTAGE_NOTE = ", counting the epochs in which an outage left no board"
OUTSIDE_RANGE = "the time range gives it no value; widen the range"


class Evidence(NamedTuple):
    """All that decides a requirement, besides its value in the run itself."""

    caveats: Collection[str]
    limited_values: Mapping[str, float | None]
    """The values of the follow-up that count against an upper limit (`late_elections`)."""
    election_values: Mapping[str, float | None]
    """The values of the follow-up that count against any requirement, after a late fault."""


def check_requirements(
    scenario: Scenario, file: Path | None = None, *, recorded: bool = False
) -> None:
    """Raise `ScenarioError`, with a line each, for requirements that no run could satisfy.

    With `recorded`, the run is to be judged from its recording, as in `decmesh run`.
    """
    errors = []
    for text in scenario.requirements:
        try:
            checked_requirement(text, scenario, recorded=recorded)
        except ValueError as error:
            errors.append(f"{_key(scenario, file)}: {error}")
    if errors:
        raise ScenarioError("\n".join(errors))


def check_in_process(scenario: Scenario, file: Path | None = None) -> None:
    """Raise `ScenarioError` for a requirement that an in-process run has no value for."""
    for text in scenario.requirements:
        if (name := parse_requirement(text).measure) in wall_measure_names(scenario):
            raise ScenarioError(f"{_key(scenario, file)}: {text!r}: {needs_processes(name)}")


def _key(scenario: Scenario, file: Path | None) -> str:
    return f"{scenario.name if file is None or built_in_name(file) else file}: require"


def needs_processes(name: str) -> str:
    """Return the reason why an in-process run lacks a wall-clock measure, and the fix."""
    return (
        f"{name} needs boards that run as processes; use decmesh run without --twin, or the"
        f" simulated time {name.replace('wall_', '')}"
    )


def checked_requirement(text: str, scenario: Scenario, *, recorded: bool = False) -> Requirement:
    """Parse a requirement on one of a scenario's measures. Raises ValueError."""
    requirement = parse_requirement(text)
    for name in requirement.measures:
        if problem := measure_problem(name, scenario, recorded=recorded):
            raise ValueError(f"{text!r}: {problem}")
    return requirement


def measure_problem(name: str, scenario: Scenario, *, recorded: bool) -> str | None:
    """Return the reason why a requirement cannot use a measure, and the fix; else None."""
    if "." in name:
        return per_joint_error(name, scenario)
    available = measure_names(scenario) + wall_measure_names(scenario)
    if name not in available:
        return _unavailable(name, scenario, available)
    needs_second_run = measure_of(name).needs is Needs.SECOND_RUN
    if needs_second_run and scenario.realtime is not None:
        return f"{name} needs a second, deterministic run; use lockstep mode"
    if needs_second_run and recorded and CustomCode.of(scenario).is_used:
        return (
            f"{name} needs a second run, and the analysis of a recording executes no custom code;"
            " use decmesh study"
        )
    return None


def _unavailable(name: str, scenario: Scenario, available: list[str]) -> str:
    """Return the reason why a scenario lacks a measure, and the fix."""
    needs_two_legs = f"{name} needs two legs; set body.legs=2, or remove it"
    match needs := measure_of(name).needs:
        case Needs.REALTIME:
            return f"{name} needs realtime mode; use decmesh run --realtime without --twin"
        case Needs.MCU:
            return f"{name} needs [board.mcu]; add it, or remove the requirement"
        case Needs.BUS:
            return f"{name} needs [bus]; add it, or remove the requirement"
        case Needs.TWO_LEGS:
            return needs_two_legs
        case Needs.NOTHING | Needs.SECOND_RUN | Needs.PROCESSES:
            if not scenario.has_two_legs and split_side(name)[1] in available:
                return needs_two_legs
            return unknown_measure(name, available)
        case _:
            assert_never(needs)


def rejected_result(text: str, error: ValueError) -> RequirementResult:
    """Return the result of a requirement that `checked_requirement` rejects. It has no value."""
    return RequirementResult(text, "", "==", 0.0, None, False, False, str(error))


def requirement_result(
    run: RunMetrics, requirement: Requirement, outcomes: Mapping[str, Outcome], evidence: Evidence
) -> RequirementResult:
    """Judge a run, given the outcome of each of the requirement's measures."""
    values = {name: value_of(each) for name, each in outcomes.items()}
    remarks = {name: _remark(run, name, each) for name, each in outcomes.items()}
    value = values.get(requirement.measure)
    if value is not None and not requirement.is_met_by(value):
        remarks[requirement.measure] += mismatch_remark(run, requirement, value)
    result = decide(requirement, values, remarks, evidence)
    if _exceeds_range(run, requirement, result):
        result = result.without_value(Category.UNCONFIRMED, OUTSIDE_RANGE)
    return with_dropped_signals(result, run.trajectory)


def _exceeds_range(run: RunMetrics, requirement: Requirement, result: RequirementResult) -> bool:
    """Return whether a violation may be due only to the ticks that a time range omits."""
    if result.met or not run.trajectory.is_excerpt or run.trajectory.ending == DIVERGED:
        return False
    ends_early = run.trajectory.ending == EXCERPT
    if result.infinite and ends_early and measure_of(result.measure).awaits_leader:
        return requirement.is_met_by(measure(run, result.measure))  # The wait so far.
    return result.value is None


def decide(
    requirement: Requirement,
    values: Mapping[str, float | None],
    remarks: Mapping[str, str],
    evidence: Evidence,
) -> RequirementResult:
    """Decide a requirement, for a run or for a stored row of a study.

    The run's own value is compared first, and then gets its caveat. If it is met, the values of the
    follow-up in `evidence` must meet the requirement too. `remarks` has a clause for each measure
    that explains its value.
    """
    requirement, value = requirement.evaluated(values.__getitem__)
    if values.get("energy_j") and (requirement.is_met_by(value) or not requirement.is_upper_limit):
        remark = ""  # The busiest joint explains only too much work.
    elif (
        requirement.sides is None
        and is_recovery(requirement.measure)
        and requirement.is_met_by(value)
    ):
        remark = ""  # The parts of a recovery explain only a violation.
    elif requirement.sides is None:
        remark = remarks[requirement.measure]
    else:
        remark = "".join(f"; {name} is {_short(values[name])}{remarks[name]}" for name in values)
    caveats = evidence.caveats
    result = judged(requirement, value, is_excerpt=not RANGE_CAVEATS.isdisjoint(caveats))
    if requirement.is_met_by(1.0):  # E.g. fell <= 1, which a later fall cannot violate.
        caveats = with_later_fall(caveats, is_allowed=True)
    if not _limits_follow_up(requirement):
        caveats = [name for name in caveats if name not in OPEN_STRETCHES]
    limited = evidence.limited_values if _limits_follow_up(requirement) else {}
    longest = limited.get(requirement.measure)
    if result.met and value is not None and longest is not None and longest > value:
        remark += f"; with the follow-up, it is {value_text(requirement, longest)}"
    result = with_caveats(result._replace(message=result.message + remark), caveats)
    if not result.met or result.is_unjudged:
        return result
    for later_values in (evidence.election_values, limited):
        later = judged(requirement, later_values.get(requirement.measure, value))
        if not later.met:
            note = "this includes the follow-up, which continues the run's elections"
            reason = ", because no election gave it one" if later.value is None else ""
            return later._replace(message=f"{later.message}{reason}; {note}")
    return result


def _short(value: float | None) -> str:
    return "undefined" if value is None else f"{value:.4g}"


def open_limits(
    results: Iterable[RequirementResult], measures: Collection[str]
) -> list[RequirementResult]:
    """Return the upper limits on measures of `open_stretches`. Those that are met get a caveat."""
    return [
        with_caveats(result, open_caveats(measures))
        for result in results
        if result.measure in measures and _limits_follow_up(parse_requirement(result.requirement))
    ]


def _limits_follow_up(requirement: Requirement) -> bool:
    """Return whether a requirement is an upper limit that holds for a run of any duration.

    That is so for `overlap_ms <= 10`, and for any requirement `== 0`. A limit above 0 on a fraction
    of the elections depends on their number, so it applies only to the run.
    """
    entry, operator = measure_of(requirement.measure), requirement.operator
    if operator in ("==", "<=") and (requirement.limit == 0.0 or entry.awaits_leader):
        return True
    return operator in ("<", "<=") and entry.kind is not Kind.ELECTION_FRACTION


def _remark(run: RunMetrics, name: str, found: Outcome) -> str:
    if isinstance(found, Undefined):
        return f", because {found.reason}"
    return value_remark(run, name, found)


def value_remark(run: RunMetrics, name: str, value: float | None) -> str:
    """Explain a joint's measure, the work, a recovery, or a fraction that an outage made worse."""
    if is_joint_measure(name):
        return joint_reading(run.trajectory, name)[1]
    if value and is_recovery(name):
        return _recovery_remark(run, name)
    if name == "energy_j" and value:
        return f"; {busiest_joint_text(run.trajectory)}"
    if value is None or split_side(name)[1] not in ("agreed", "none_enabled"):
        return ""
    return OUTAGE_NOTE if any(map(outage_epochs, legs_of(run, name)[0] or [run])) else ""


def _recovery_remark(run: RunMetrics, name: str) -> str:
    """Name the repair that determines a recovery time, and the parts of that time."""
    (part,) = legs_of(run, name)[0] or [run]
    if (repair := slowest_repair(part)) is None or awaits_repair(run, name):
        return ""
    if isinstance(repair, PlugTiming):
        subject = f"{repair.joint} was plugged in"
    else:
        subject = f"the repair of {', '.join(repair.links) or 'all links'}"
    at_s = repair.tick * run.trajectory.tick_s
    return f"{parts_text(repair.recovery_parts_ms)}, after {subject} at {at_s:.10g} s"


def awaits_follow_up(run: RunMetrics, name: str) -> bool:
    """Return whether a measure is a wait for a leader that has not ended when the run ends."""
    if not (entry := measure_of(name)).awaits_leader:
        return False
    legs = legs_of(run, name)[0] or [run]
    if entry.kind is Kind.FAILOVER:
        summaries = (leg.failover_summary for leg in legs)
        return any(summary.failover_lower_bound for summary in summaries if summary)
    return any(open_epoch_tick(leg) is not None for leg in legs)


def completed_outcome(run: RunMetrics, name: str, follow_up: FollowUp | None) -> Outcome:
    """Return a measure of the run's own ticks as a requirement sees it.

    The `follow_up` matters only for a measure that `awaits_follow_up`.
    """
    entry = measure_of(name)
    if entry.needs is Needs.PROCESSES and run.mode == "twin":
        return Undefined(needs_processes(name))
    legs, planar = legs_of(run, name)
    if legs:
        return worse_outcome(planar, [completed_outcome(leg, planar, follow_up) for leg in legs])
    match kind := entry.kind:
        case Percentile(series, rank):
            return _leader_ms(run, rank, follow_up) if series.awaits_leader else outcome(run, name)
        case Kind.FAILOVER:
            return _failover_ms(run, follow_up)
        case Kind.RECOVERY:
            return _recovery_ms(run, name)
        case (
            Kind.PLAIN
            | Kind.ENERGY
            | Kind.COUNT
            | Kind.END_TIME
            | Kind.FINAL
            | Kind.FALL
            | Kind.ELECTION_FRACTION
            | Kind.FAILURES
            | Kind.ELECTION_MEAN
            | Kind.LEADER_COUNT
            | Kind.CALM
        ):
            return outcome(run, name)
        case _:
            assert_never(kind)


def judged(
    requirement: Requirement, value: float | None, *, is_excerpt: bool = False
) -> RequirementResult:
    """Compare a value with a requirement. With `is_excerpt`, it is the value of a time range."""
    kind, infinite = measure_of(requirement.measure).kind, value is not None and isinf(value)
    met = requirement.is_met_by(value) and not (infinite and kind is Kind.FAILOVER)
    found = f"the value is {value_text(requirement, value)}"
    if value is not None and requirement.sides is not None:
        found = f"its sides are {value_text(requirement, value)} and {requirement.limit:.6g}"
    scope = f" {IN_RANGE}" if is_excerpt else ""
    message = f"{requirement} is {'met' if met else 'violated'}{scope}: {found}"
    if infinite and kind is Kind.FAILOVER:
        message += ", because no leader followed the loss of the enabled board"
    elif infinite and kind is Kind.CALM:
        message += f", because {NEVER_CALM}"
    elif infinite and isinstance(kind, Percentile):
        message += f", because of {kind.series.failures}"
    return RequirementResult(str(requirement), *requirement[:3], value, infinite, met, message)


def value_text(requirement: Requirement, value: float | None) -> str:
    """Format a value, with all its digits if rounding would move it to or across the limit."""
    if value is None or isinf(value):
        return "undefined" if value is None else "infinite"
    rounded, limit = float(f"{value:.6g}"), requirement.limit
    same_side = (rounded < limit, rounded > limit) == (value < limit, value > limit)
    return exact_number(rounded if same_side else value)


def violations(results: Sequence[RequirementResult]) -> list[RequirementResult]:
    """Return the results that are not met."""
    return [result for result in results if not result.met]


def violation_count_text(results: Sequence[RequirementResult]) -> str:
    """Return e.g. `1 of 3 requirements violated`; empty if all are met."""
    count, noun = len(violations(results)), "requirement" if len(results) == 1 else "requirements"
    return f"{count} of {len(results)} {noun} violated" if count else ""


def junit_cases(group: str, results: Iterable[RequirementResult]) -> list[JunitCase]:
    """Return a test case for each requirement."""
    return [
        JunitCase(group, result.requirement, _case_status(result), result.message)
        for result in results
    ]


def _case_status(result: RequirementResult) -> CaseStatus:
    if result.fails_gate:
        return "failure"
    return "passed" if result.caveat is None else "skipped"


def is_recovery(name: str) -> bool:
    """Return whether a measure is the recovery time of the robot or of one leg."""
    return measure_of(name).kind is Kind.RECOVERY


def awaits_repair(run: RunMetrics, name: str) -> bool:
    """Return whether a measure is undefined because a fault of the network outlasts the run."""
    if not is_recovery(name):
        return False
    (part,) = legs_of(run, name)[0] or [run]
    return has_lasting_fault(part) or any(map(_lacks_repair, part.legs.values() or [part]))


def leader_wait_s(run: RunMetrics) -> float:
    """Return how long the follow-up of a trial must wait for a leader; 0 if it need not.

    Under lasting loss, some runs end just after a failed election. The time to leader of their last
    epochs is then infinite in a requirement, and would fail a trial by chance. Such a trial is
    followed up for the largest limit that is still undecided. Under `leader_max_ms <= 500`, a trial
    that has waited 100 ms when it ends gets 0.5 s. One that has waited 600 ms has violated the
    limit already, and gets 0.
    """
    limits_ms = [0.0]
    for requirement in map(parse_requirement, run.trajectory.scenario.requirements):
        name = requirement.measure
        if measure_of(name).awaits_leader:
            legs, planar = legs_of(run, name)
            is_open = any(planar in (lower_bounds(leg) or ()) for leg in legs or [run])
            if is_open and (measure(run, name) or 0.0) <= requirement.limit:
                limits_ms.append(requirement.limit)
    return max(limits_ms) / 1e3


def _failover_ms(run: RunMetrics, follow_up: FollowUp | None) -> Outcome:
    if (summary := run.failover_summary) is None:
        return no_election(run)
    if not summary.failover_lower_bound:
        return summary.failover_ms or 0.0  # No limit is exceeded if no leader was lost.
    if follow_up is None or (end_tick := follow_up.failover_end_tick(run.leg_index)) is None:
        return inf
    return failover_summary(run.trajectory, run.failovers, end_tick).failover_ms or 0.0


def _recovery_ms(run: RunMetrics, name: str) -> Outcome:
    """Return the longest recovery. The repair of one fault does not cover another."""
    if awaits_repair(run, name):
        return NO_RECOVERY if run.trajectory.scenario.election.enabled else no_election(run)
    return 0.0 if _has_no_repair(run) else outcome(run, name)


def _lacks_repair(run: RunMetrics) -> bool:
    """Return whether a run has a cut or an outage, but no repair from which to measure."""
    is_bridged = run.trajectory.scenario.spare_links and not run.failed_elections
    cuts = (fault.kind is FaultKind.CUT and not is_bridged for fault in run.fault_log.applied)
    return _has_no_repair(run) and (any(cuts) or any(electing_outages(run.trajectory)))


def _has_no_repair(run: RunMetrics) -> bool:
    """Return whether a run with elections has neither a heal nor a plug."""
    has_elections = run.trajectory.scenario.election.enabled
    return has_elections and not run.heals and not electing_plugs(run)


def _leader_ms(run: RunMetrics, rank: str, follow_up: FollowUp | None) -> Outcome:
    """Return a time to leader. An epoch that gets none, even in the follow-up, is infinite."""
    if (times := run.time_to_leader) is None:
        return no_election(run)
    failed = times.lower_bound
    ranked = np.where(failed, inf, times.time_ms)
    if follow_up is not None and (tick := follow_up.next_leader_tick(run.leg_index)) is not None:
        ranked[failed] = ticks_to_ms(run.trajectory.scenario, tick - times.first_tick[failed])
    percentiles = counted_percentiles(Counter(ranked.tolist()))
    return percentiles[rank] if percentiles else no_election(run)
