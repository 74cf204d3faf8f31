"""The judgement of faults and disturbances whose outcome a completed run does not show.

Normally a follow-up decides these open faults. A run that has open faults but no follow-up is
inconclusive. It also gets the warning `late-fault` if the *time rule* applies:

1. A fault that has ended is late if it began in the last `LATE_S` of the run.
2. A fault that lasts to the end is late if it began in the last `UNDECIDED_S`.
3. In a run shorter than `FULL_RUN_S`, both times shrink in proportion, so that it can have faults
   at all. They do not shrink if it ends with a load-bearing joint that moves without drive.
4. A link trace is no fault. One of its `long_outages` is late by the rules above, and also if it
   ends in the last `LATE_S`.

Example: in a run of 10 s, a brief cut is late from 9 s on, and a permanent one from 7 s on. In a
run of 5 s, they are late from 4.5 s and from 3.5 s on.
"""

from collections.abc import Collection, Sequence
from math import ceil

from decmesh.launch.local_code import has_all_code
from decmesh.metrics.injected.fault_log import fault_intervals
from decmesh.metrics.injected.faults import CAUSES_MAX, Fault, FaultKind, fault_list
from decmesh.metrics.injected.history import fault_history
from decmesh.metrics.posture.loose_joints import ends_without_drive
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.messages.remedies import LONGER_RUN
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.records.follow_up import UNREPEATED, FollowUp, ObstacleKind
from decmesh.verdict.records.follow_up_policy import can_follow
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import CATEGORIES, Category, WarningKind, clauses
from decmesh.verdict.rules.fall_cause import later_fall_causes
from decmesh.verdict.rules.long_outages import long_outages
from decmesh.verdict.rules.open_faults import OpenFault
from protocol.process.streams import one_line
from protocol.robot.scenario import Scenario

LATE_S, UNDECIDED_S, FULL_RUN_S = 1.0, 3.0, 10.0
KIND = WarningKind.LATE_FAULT.value
FILE_LIMIT = (
    "if custom code rewrites a file for a program or a C library, use a pipe or a new temporary"
    " file instead"
)


def late_reason(
    run: Trajectory, faults: Sequence[OpenFault], follow_up: FollowUp | None, allow: Collection[str]
) -> Reason | None:
    """Return the failure of the follow-up, or else the reason why the open faults stay undecided.

    A reason that has a kind is also shown as a warning. Return None if there is no objection.
    """
    if follow_up is not None and follow_up.obstacle is None:
        return _later_failure(run, faults, follow_up, allow)
    if not faults:
        return None
    is_unrepeated = follow_up is not None and follow_up.obstacle_kind is ObstacleKind.UNREPEATED
    hint = FILE_LIMIT if is_unrepeated and not CustomCode.of(run.scenario).is_built_in else ""
    if finding := _late_finding(run):
        causes = (f"the follow-up failed: {UNREPEATED}",) if hint else ()
        return Reason(Category.UNTESTED, finding, KIND, None, causes, clauses(LONGER_RUN, hint))
    if KIND in allow:
        return None
    if obstacle := obstacle_reason(follow_up):
        fix = clauses(obstacle.message, hint)
    else:
        fix = f"{LONGER_RUN} by {_missing_s(run, faults)} s"
        fix += ", or use decmesh test" if can_follow(run.scenario) else ""
    subject = _names(run, faults) if len(faults) == 1 else f"{len(faults):,} faults"
    finding = f"the run ended before the outcome of {subject} was known"
    return Reason(Category.UNDECIDED, finding, advice=fix)


def with_remedy_for_host(
    reason: Reason, run: Trajectory, faults: Sequence[OpenFault], launched: Scenario
) -> Reason:
    """Replace the advice if this host lacks the code for a follow-up, as a deployed plant may."""
    lacks_code = can_follow(launched) and not has_all_code(launched)
    if reason.category is Category.LATER_FAILURE or not lacks_code:
        return reason
    fix = "this host lacks the boards' code for a follow-up, so use decmesh test in your project"
    if faults and all(each.fault.end_tick < run.end_tick for each in faults):
        fix += f", or increase run.duration_s by {_missing_s(run, faults)} s and deploy again"
    return reason._replace(causes=(), advice=fix)


def _missing_s(run: Trajectory, faults: Sequence[OpenFault]) -> int:
    missing_s = (max(each.decided_tick for each in faults) - run.end_tick) * run.tick_s
    return ceil(round(missing_s, 6))


def obstacle_reason(follow_up: FollowUp | None) -> Reason | None:
    """Return the reason that a follow-up gives if it has decided nothing."""
    if follow_up is None or follow_up.obstacle is None:
        return None
    return Reason(Category.UNDECIDED, f"the follow-up failed: {one_line(follow_up.obstacle)}")


def _later_failure(
    run: Trajectory, faults: Sequence[OpenFault], follow_up: FollowUp, allow: Collection[str]
) -> Reason | None:
    counted = (
        problem
        for problem in follow_up.problems
        if problem.kind not in allow or CATEGORIES.get(problem.kind) is Category.FATAL
    )
    if (first := next(counted, None)) is None:
        line = follow_up.open_sway
        return Reason(Category.UNDECIDED, one_line(line)) if line else None
    causes: tuple[str, ...]
    time = f"{follow_up.simulated_s:.3g} s"
    if first.kind == WarningKind.FALL:
        cause = f", following {_names(run, faults)}" if faults else ""
        fall = f"the body fell {time} after the end of the run"
        crash = next(counted, None)  # With a fall, only fatal warnings are stored.
        finding = f"{crash.message}; then {fall}" if crash else fall + cause
        causes, advice = later_fall_causes(run), ""
    else:
        finding = f"a run {time} longer gives {first.kind}: {first.finding}"
        causes, advice = tuple(map(one_line, first.causes)), one_line(first.advice)
    # A fall or a crash cannot be allowed. It then has no kind, so that every gate counts it.
    kind = None if KIND in allow and follow_up.is_fatal else KIND
    return Reason(Category.LATER_FAILURE, one_line(finding), kind, first.joint, causes, advice)


def _names(run: Trajectory, faults: Sequence[OpenFault]) -> str:
    return fault_list(run, [each.fault for each in faults], CAUSES_MAX)


def _late_finding(run: Trajectory) -> str | None:
    """Name the faults and disturbances to which the time rule applies."""
    # A heal can leave a milder fault, which then begins in the tick of that heal. It is no new
    # fault, so it cannot be late. No other command shares that tick.
    kinds = FaultKind.LINK, FaultKind.SENSOR, FaultKind.MOTOR
    remaining = {(heal.tick, kind) for heal in fault_history(run).links.heals for kind in kinds}
    started = (
        each for each in fault_intervals(run) if (each.first_tick, each.kind) not in remaining
    )
    share = 1.0 if ends_without_drive(run) else min(1.0, run.end_tick * run.tick_s / FULL_RUN_S)
    late = [fault for fault in started if not fault.is_trace and _is_late(run, fault, share)]
    late_tick = run.end_tick - round(share * LATE_S / run.tick_s)
    late += (
        each
        for each in long_outages(run, run.end_tick)
        if late_tick <= each.end_tick < run.end_tick or _is_late(run, each, share)
    )
    if not late:
        return None
    names = fault_list(run, late, CAUSES_MAX)
    return f"the run ended too soon to show the effect of {names}"


def _is_late(run: Trajectory, fault: Fault, share: float) -> bool:
    needed_s = UNDECIDED_S if fault.end_tick >= run.end_tick else LATE_S
    return fault.first_tick >= run.end_tick - round(share * needed_s / run.tick_s)
