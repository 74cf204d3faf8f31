"""The judgement of a run, reduced to the failures that two runs can have in common."""

from collections.abc import Iterable
from typing import NamedTuple, Self

from decmesh.evaluation.judged_run import JudgedRun, Numbers
from decmesh.metrics.network.leaderless import Leaderless
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.gates import verdict_gate
from decmesh.verdict.records.judgement import Reason, Status, status_for
from decmesh.verdict.records.kinds import Category, WarningKind
from decmesh.verdict.repeats.limp_fall import Fall, fall_of
from decmesh.verdict.rules.leaderless_text import reported


def outcome_values(analysis: RunAnalysis) -> Numbers:
    """Return the values that an `Outcome` needs besides the judgement."""
    fall = fall_of(analysis, analysis.follow_up)
    return {"state_sha256": analysis.trajectory.state_sha256, "fall": fall}


class Failure(NamedTuple):
    """A kind of warning or a violated requirement, whether in the run or in its follow-up."""

    kind: str | None
    requirement: str | None = None
    measured: bool = True
    """False for a measure without a value, such as the recovery from a fault that was left out."""


class Outcome(NamedTuple):
    """The result of one run."""

    status: Status
    failures: tuple[Failure, ...] = ()
    """The most serious first."""
    message: str = ""
    """The main reason against a pass."""
    state_sha256: str = ""
    decided: bool = True
    """False if the run or its follow-up could not be simulated, so a failure may be missing."""
    later_s: float | None = None
    """The duration of the follow-up, if the main failure is in it."""
    controller_faults: tuple[str, ...] = ()
    """The crashes of custom code in the run and its follow-up, which can cause the main failure."""
    follow_up: FollowUp | None = None
    fall: Fall | None = None
    leaderless: tuple[Leaderless, ...] = ()
    requirements: tuple[str, ...] = ()
    """All that the run was judged by, whether met or violated."""
    reasons: tuple[Reason, ...] = ()
    """All that count against a pass."""
    further_faults: tuple[str, ...] = ()
    """The `controller_faults` that the main reason does not describe."""

    @classmethod
    def of(cls, run: JudgedRun, allow: Iterable[str], *, strict: bool) -> Self:
        """Judge a run that has the `outcome_values`."""
        gate = verdict_gate(strict=strict, allow=allow)
        reasons, follow_up = run.counted(gate), run.follow_up
        measured = {text: each.value is not None for text, each in run.requirements.items()}
        failures = list[Failure]()
        for reason in (reason for reason in reasons if reason.status is Status.FAIL):
            if reason.category is Category.LATER_FAILURE and follow_up is not None:
                failures += (Failure(each.kind) for each in run.counted_later(gate))
            elif reason.kind is None:
                failures.append(Failure(None, reason.subject, measured[reason.subject or ""]))
            else:
                failures.append(Failure(reason.kind))
        is_later = bool(reasons) and reasons[0].category is Category.LATER_FAILURE
        problems = (*run.reasons, *(follow_up.reasons if follow_up else ()))
        faults = [each for each in problems if each.kind == WarningKind.CONTROLLER_FAULT]
        # A later failure describes the follow-up's first problem, or the crash before its fall.
        later = [each for each in run.counted_later(gate) if each.kind != WarningKind.FALL]
        described = (later if is_later else reasons)[:1]
        return cls(
            status_for(reasons),
            tuple(failures),
            reasons[0].message if reasons else "",
            run.numbers["state_sha256"],
            decided=follow_up is None or follow_up.obstacle is None,
            later_s=follow_up.simulated_s if follow_up and is_later else None,
            controller_faults=_messages(faults),
            follow_up=follow_up,
            fall=run.numbers["fall"],
            leaderless=reported(run.leaderless, gate.allowed),
            requirements=tuple(run.requirements),
            reasons=tuple(reasons),
            further_faults=_messages(each for each in faults if each not in described),
        )


def _messages(reasons: Iterable[Reason]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(reason.message for reason in reasons))
