"""The one judgement of a run: pass, fail or inconclusive, with its reasons.

A judgement lists every reason why a run might not pass. A gate selects the reasons that count, and
the worst of them gives the status. Every command has the same gate for its verdict, from `gates`;
none has a rule of its own. `judge` needs only stored values, so it also serves a journal's rows.

For example, a run with chatter and a lost event has two reasons. The first gives FAIL and the
second INCONCLUSIVE, so the run fails. With `--allow chatter`, only the second counts.
"""

from collections.abc import Iterable, Sequence
from enum import StrEnum
from typing import NamedTuple, Self

from decmesh.recording.time_range import EXCERPT
from decmesh.verdict.records.kinds import CATEGORIES, Category, RunWarning, WarningKind, clauses
from plant_server.session.record import CUT_OFF, NATURAL_ENDINGS, STOPPED

UNFINISHED_ENDINGS = {
    STOPPED: "the run was stopped before its end",
    EXCERPT: "the time range omits the end of the run",
    CUT_OFF: "the recording does not reach the end of the run",
}


class Status(StrEnum):
    """The answers to "does it pass?", from best to worst."""

    PASS = "pass"  # noqa: S105 - not a password
    INCONCLUSIVE = "inconclusive"
    FAIL = "fail"


def worst(statuses: Iterable[Status]) -> Status:
    """Return the worst status; `PASS` if there is none."""
    return max(statuses, key=list(Status).index, default=Status.PASS)


class Reason(NamedTuple):
    """One reason why a run might not pass."""

    category: Category
    finding: str
    kind: str | None = None
    """For a warning, the kind that `--allow` takes."""
    subject: str | None = None
    """The joint of a warning, or the text of a requirement."""
    causes: tuple[str, ...] = ()
    advice: str = ""

    @classmethod
    def of(cls, warning: RunWarning) -> Self:
        """Classify a warning by its kind. A kind of a later release counts as a failure."""
        category = CATEGORIES.get(warning.kind, Category.EXCEEDED_LIMIT)
        return cls(
            category, warning.finding, warning.kind, warning.joint, warning.causes, warning.advice
        )

    @property
    def message(self) -> str:
        """The finding, the causes and the advice in one line."""
        return clauses(self.finding, *self.causes, self.advice)

    @property
    def status(self) -> Status:
        """The status of a run for which this reason counts."""
        return Status.INCONCLUSIVE if self.category.is_inconclusive else Status.FAIL


def problem_reason(problem: RunWarning) -> Reason:
    """Classify a failure of a longer run, whose failed elections are those without an excuse."""
    reason = Reason.of(problem)
    is_election = problem.kind == WarningKind.FAILED_ELECTIONS
    return reason._replace(category=Category.FAULTY_ELECTIONS) if is_election else reason


def beyond[Problem: (Reason, RunWarning)](
    problems: Iterable[Problem], others: Iterable[Problem]
) -> tuple[Problem, ...]:
    """Return the new problems: those whose kind and subject are not among the `others`."""

    def identity(problem: Problem) -> tuple[str | None, str | None]:
        return problem.kind, problem.subject if isinstance(problem, Reason) else problem.joint

    known = set(map(identity, others))
    return tuple(problem for problem in problems if identity(problem) not in known)


def errors_before_falls(reasons: list[Reason]) -> list[Reason]:
    """Move the errors of custom code ahead of a fall, because a failed board applies no torque."""
    falls = (WarningKind.FALL, WarningKind.DIVERGENCE)
    first = next((i for i, reason in enumerate(reasons) if reason.kind in falls), len(reasons))
    rest = sorted(reasons[first:], key=lambda reason: reason.kind != WarningKind.CONTROLLER_FAULT)
    return [*reasons[:first], *rest]


def status_for(reasons: Sequence[Reason]) -> Status:
    """Return the status of a run for which some reasons count.

    Two categories make a run inconclusive even if it also fails. If a built-in board stood in for
    the user's code, another robot has failed. If the host was too slow or its disk was full, the
    host may have caused the failure.
    """
    if any(reason.category in (Category.SUBSTITUTION, Category.HOST_LIMIT) for reason in reasons):
        return Status.INCONCLUSIVE
    return worst(reason.status for reason in reasons)


class Gate(NamedTuple):
    """The reasons that count: some categories, except for the allowed kinds of warnings."""

    categories: frozenset[Category]
    allowed: frozenset[str] = frozenset()
    binding: frozenset[Category] = frozenset({Category.FATAL})
    """The categories whose warnings cannot be allowed."""

    def allowing(self, kinds: Iterable[str]) -> Self:
        """Return this gate with further allowed kinds of warnings."""
        return self._replace(allowed=self.allowed.union(kinds))

    def counts(self, reason: Reason) -> bool:
        """Return whether a reason keeps a run from passing this gate."""
        is_allowed = reason.kind in self.allowed and reason.category not in self.binding
        return reason.category in self.categories and not is_allowed


class Judgement(NamedTuple):
    """All reasons why a run might not pass, the most serious first."""

    reasons: tuple[Reason, ...]

    @classmethod
    def of(cls, reasons: Iterable[Reason]) -> Self:
        """Sort reasons by their category."""
        order = list(Category)
        return cls(tuple(sorted(reasons, key=lambda reason: order.index(reason.category))))

    def counted(self, gate: Gate) -> list[Reason]:
        """Return the reasons that a gate counts. The first is the main reason."""
        return [reason for reason in self.reasons if gate.counts(reason)]

    def status(self, gate: Gate) -> Status:
        """Return the status of the run under a gate."""
        return status_for(self.counted(gate))


def judge(ending: str, reasons: Iterable[Reason]) -> Judgement:
    """Judge a run by its termination reason, and the reasons from its warnings and requirements."""
    found = list(reasons)
    if ending not in NATURAL_ENDINGS:
        message = UNFINISHED_ENDINGS.get(ending, f"the run ended early ({ending})")
        found.append(Reason(Category.UNFINISHED, message))
    return Judgement.of(found)
