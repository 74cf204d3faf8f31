"""The judgement of a run, reduced to the failures that two runs can have in common."""

from typing import NamedTuple, Self

from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.judging.judgement import Reason, Status
from decmesh.metrics.judging.kinds import Category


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

    @classmethod
    def of(cls, run: RunAnalysis) -> Self:
        """Judge a run as a test does."""
        gate = run.test_gate
        reasons, follow_up = run.judgement.counted(gate), run.follow_up
        measured = {each.requirement: each.value is not None for each in run.requirements}
        failures = list[Failure]()
        for reason in (reason for reason in reasons if reason.status is Status.FAIL):
            if reason.category is Category.LATER_FAILURE and follow_up is not None:
                later = filter(gate.counts, map(Reason.of, follow_up.problems))
                failures += (Failure(each.kind) for each in later)
            elif reason.kind is None:
                failures.append(Failure(None, reason.subject, measured[reason.subject or ""]))
            else:
                failures.append(Failure(reason.kind))
        is_later = bool(reasons) and reasons[0].category is Category.LATER_FAILURE
        return cls(
            run.judgement.status(gate),
            tuple(failures),
            reasons[0].message if reasons else "",
            run.trajectory.state_sha256,
            decided=follow_up is None or follow_up.obstacle is None,
            later_s=follow_up.simulated_s if follow_up and is_later else None,
        )
