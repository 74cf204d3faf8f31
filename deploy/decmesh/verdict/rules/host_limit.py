"""The failures of a realtime run that the host may have caused, and so are not the robot's.

If the host misses the rate, the control loops run late. The robot can then fall, sway or lose a
board although it would stand at the configured rate. Such a run is inconclusive. It never passes,
and it keeps its warnings and its exit code. It remains a failure in these cases:

1. One of its failures does not depend on timing: a crash, a silent link, a violated requirement, or
   the loss of a board that no stall of the plant explains.
2. A board's custom code took longer than its own period (`own_overruns`).
3. The repeat in lockstep, which has no deadlines, fails in the same way.
4. There is no such repeat, and the body failed after an injected fault had begun.

Example: the hip misses 5 % of its deadlines, where 1 % is tolerated, and the body falls at 3 s. The
run is inconclusive if its repeat in lockstep stands, and fails if that falls too. Without a repeat,
it fails if there was a push at 2 s, and is inconclusive if nothing was injected.
"""

from collections.abc import Sequence

from decmesh.metrics.injected.faults import FaultKind
from decmesh.metrics.injected.silent_boards import silent_boards
from decmesh.metrics.network.realtime_summary import RealtimeKeys
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.verdict.records.follow_up import LockstepRepeat
from decmesh.verdict.records.judgement import Gate, Judgement, Reason, Status
from decmesh.verdict.records.kinds import Category, WarningKind
from protocol.process.miss_causes import MISSED_SHARE_MAX
from protocol.process.shell import set_options
from protocol.robot.loop_rates import rate_text
from protocol.robot.scenario import Scenario, lockstep_overrides

_TIMING_DEPENDENT = (Category.LOST_POSTURE, Category.EXCEEDED_LIMIT, Category.FAULTY_ELECTIONS)
_NOT_OF_THE_BODY = (WarningKind.BOARD_DEATH, WarningKind.FAILED_ELECTIONS)
_NO_STALLS = "use a host that does not stall"


def needs_lockstep_repeat(run: RunMetrics, judgement: Judgement, gate: Gate) -> bool:
    """Return whether the result of `with_host_limit` depends on a repeat in lockstep."""
    failures = _failures(judgement, gate)
    if _explanation(run, failures) is None:
        return False
    return _kinds(failures) != [WarningKind.BOARD_DEATH] and not run.own_overruns


def with_host_limit(
    run: RunMetrics, judgement: Judgement, gate: Gate, lockstep: LockstepRepeat | None
) -> Judgement:
    """Make a failed run inconclusive if its host can explain every failure that the gate counts.

    In cases 2 and 3, the run still fails, and its main reason also names that cause. `lockstep` is
    the result of the repeat in lockstep; None if the run got none.
    """
    failures = _failures(judgement, gate)
    if run.realtime is None or (problem := _explanation(run, failures)) is None:
        return judgement
    kinds = _kinds(failures)
    advice = _NO_STALLS if run.stall_losses else _advice(run.realtime)
    if kinds != [WarningKind.BOARD_DEATH]:
        if run.own_overruns:
            return _with_cause(judgement, failures[0], run.own_overruns[0].text)
        if lockstep is None or lockstep.obstacle is not None:
            if _follows_fault(run, kinds):
                return judgement
            advice = _deciding_command(run.trajectory.scenario)
        elif shared := _shared_failure(kinds, lockstep):
            named = "" if shared == failures[0].kind else f" with {shared}"
            return _with_cause(judgement, failures[0], f"the same events fail in lockstep{named}")
    message = (
        f"the host did not hold the rate: {problem}, which can explain the warnings"
        f" [{', '.join(kinds)}]; {advice}"
    )
    return Judgement.of([Reason(Category.HOST_LIMIT, message), *judgement.reasons])


def _failures(judgement: Judgement, gate: Gate) -> list[Reason]:
    return [reason for reason in judgement.counted(gate) if reason.status is Status.FAIL]


def _kinds(failures: Sequence[Reason]) -> list[str]:
    return list(dict.fromkeys(reason.kind for reason in failures if reason.kind))


def _explanation(run: RunMetrics, failures: Sequence[Reason]) -> str | None:
    """Describe how the host missed the rates; None unless that can explain all the failures."""
    if not failures or run.realtime is None:
        return None
    problem = _problem(run, run.realtime, failures)
    return problem if problem and all(_depends_on_timing(run, each) for each in failures) else None


def _depends_on_timing(run: RunMetrics, reason: Reason) -> bool:
    if reason.kind == WarningKind.BOARD_DEATH:
        return _only_stalls_lose_boards(run)
    if reason.kind == WarningKind.SILENT_LINK:  # It leaves out the gaps of a stalled board.
        return False
    return reason.kind == WarningKind.FALL or reason.category in _TIMING_DEPENDENT


def _only_stalls_lose_boards(metrics: RunMetrics) -> bool:
    run = metrics.trajectory
    lost = {(joint, tick) for joint, tick, _ in run.lost.deaths}
    lost |= {(joint, round(from_s / run.tick_s)) for joint, from_s in silent_boards(run)}
    return lost <= {(run.joints[loss.board], loss.tick) for loss in metrics.stall_losses}


def _problem(run: RunMetrics, timing: RealtimeKeys, failures: Sequence[Reason]) -> str | None:
    """Describe how the rates were missed; None if they were held."""
    if run.stall_losses:
        stall_s = max(loss.stall_s for loss in run.stall_losses)
        return f"the plant stalled for {stall_s:.2f} s and its connections timed out"
    share, joint = max((keys["missed_share"] or 0.0, j) for j, keys in timing["boards"].items())
    if share > MISSED_SHARE_MAX:
        return f"{joint} missed {share:.1%} of its deadlines"
    if slipped_s := timing["slipped_s"]:
        return f"the plant slipped {slipped_s:.2f} s behind the wall clock"
    if all(each.category is Category.FAULTY_ELECTIONS for each in failures):
        return "deadlines were missed in elections" if _only_misses_fail(run) else None
    return None


def _only_misses_fail(run: RunMetrics) -> bool:
    """Return whether missed deadlines explain all elections that failed without a fault."""
    failures = [each for part in run.legs.values() or [run] if (each := part.election_failures)]
    if any(each.links_fail_most for each in failures):
        return False
    return all(each.is_due_to_misses for each in failures if each.is_unprovoked)


def _follows_fault(metrics: RunMetrics, kinds: Sequence[str]) -> bool:
    """Return whether the body failed after an injected fault or disturbance began."""
    if all(kind in _NOT_OF_THE_BODY for kind in kinds):
        return False
    run = metrics.trajectory
    failed_tick = metrics.collapse.tick if metrics.collapse else run.end_tick
    by_host = {(run.joints[loss.board], loss.tick) for loss in metrics.stall_losses}
    return any(
        fault.first_tick <= failed_tick
        and not (fault.kind is FaultKind.OUTAGE and (fault.joint, fault.first_tick) in by_host)
        for fault in metrics.fault_log.intervals
    )


def _shared_failure(kinds: Sequence[str], lockstep: LockstepRepeat) -> str | None:
    """Return a kind of failure that both the realtime run and its repeat have; None if none.

    A fall of the repeat matches any failure of the body in the run, such as a growing sway.
    """
    if shared := [kind for kind in kinds if kind in lockstep.failures]:
        return shared[0]
    is_of_the_body = any(kind not in _NOT_OF_THE_BODY for kind in kinds)
    return WarningKind.FALL if is_of_the_body and WarningKind.FALL in lockstep.failures else None


def _with_cause(judgement: Judgement, main: Reason, cause: str) -> Judgement:
    """Add a cause to the finding of the main reason, which the verdict's line shows."""
    explained = main._replace(finding=f"{main.finding}, and {cause}")
    return Judgement(tuple(explained if each is main else each for each in judgement.reasons))


def _advice(timing: RealtimeKeys) -> str:
    """Return the remedy for the measured cause."""
    if timing["miss_cause"] == "stalls":
        return _NO_STALLS
    host = "a faster host" if timing["miss_cause"] == "robot" else "an idle host"
    rate_hz = timing["suggested_rate_hz"]
    return f"use {host}" if rate_hz is None else f"use {host} or --rate {rate_text(rate_hz)}"


def _deciding_command(scenario: Scenario) -> str:
    twin = "" if scenario.rig.commands else "--twin "  # An in-process run starts no program.
    options = set_options(lockstep_overrides(scenario.rig.transport))
    return f"to decide, repeat the command with {twin}{options} in place of its realtime options"
