"""The one stored result of a run: its ending, reasons, requirements and follow-up.

It holds no option of a search, so a journal's entry can be judged again with other `--allow` kinds.
"""

from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple, Self

from msgspec import Struct

from decmesh.metrics.measures.names import measure_of
from decmesh.metrics.measures.record import Kind
from decmesh.metrics.measures.values import legs_of
from decmesh.metrics.network.leaderless import Leaderless
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.judgement import Gate, Reason, Status
from decmesh.verdict.records.kinds import Category, WarningKind
from decmesh.verdict.records.requirement_result import RequirementResult
from decmesh.verdict.rules.leaderless_text import final_stretches
from plant_server.session.record import COMPLETE, CUT_OFF
from protocol.process.streams import one_line

CRASHED = "crashed"
"""The ending of a run that an exception or the loss of its worker has ended."""
Numbers = dict[str, Any]
"""A caller's own values of a run. They must be JSON values if a journal stores them."""


class JudgedRequirement(NamedTuple):
    """The stored part of a `RequirementResult`."""

    status: Status
    message: str
    value: float | None
    limit: float

    @classmethod
    def by_text(cls, results: Iterable[RequirementResult]) -> dict[str, Self]:
        """Return the results by the text of their requirements."""
        return {
            each.requirement: cls(
                each.status,
                each.message,
                None if each.value is None else float(each.value),
                each.limit,
            )
            for each in results
        }


class JudgedRun(Struct, frozen=True, omit_defaults=True):
    """The evidence on one run. A gate selects the reasons that count."""

    ending: str
    reasons: tuple[Reason, ...]
    requirements: dict[str, JudgedRequirement] = {}
    follow_up: FollowUp | None = None
    elections: int = 0
    """The number of elections in the run; with two legs, those of both."""
    failed_elections: int = 0
    numbers: Numbers = {}
    deviates: bool = False
    """Whether a trial ended away from the fault-free motion."""
    recovered: bool = False
    """Whether it has returned to that motion for good, so that a longer run would add nothing."""
    awaits_election: bool = False
    """Whether a trial ended amid failed custom elections, whose recovery a longer run decides."""
    has_faulty_elections: bool = False
    """Whether the custom elections of a fault-free run fail without an excuse."""
    leaderless: tuple[Leaderless, ...] = ()
    """The stretches without a single leader that end the run or its follow-up."""
    unended: tuple[Reason, ...] = ()
    """In a longer run of a trial, the upper limits on an overlap or a gap that has no end."""
    without_failover: tuple[str, ...] = ()
    """The requirements on a fail-over time that is 0 because no leader was lost."""
    longer: JudgedRun | None = None
    """The next longer run of a trial, if it needed one."""

    @classmethod
    def of(cls, analysis: RunAnalysis, numbers: Numbers) -> Self:
        """Return the judgement of a run that is no trial, with the most serious reason first."""
        return cls(
            analysis.trajectory.ending,
            analysis.judgement.reasons,
            JudgedRequirement.by_text(analysis.requirements),
            analysis.follow_up,
            analysis.election_count,
            analysis.failed_elections,
            numbers,
            leaderless=final_stretches(analysis, analysis.follow_up),
            without_failover=tuple(_without_failover(analysis)),
        )

    @classmethod
    def crashed(cls, message: str) -> Self:
        """Return the result of a run that an error has ended."""
        return cls(CRASHED, (Reason(Category.FATAL, one_line(" ".join(message.split()))),))

    @property
    def error(self) -> str | None:
        """The message of the error that has ended this run or a longer one."""
        if self.ending == CRASHED:
            return self.reasons[0].message
        return None if self.longer is None else self.longer.error

    @property
    def complete(self) -> bool:
        """Whether the run neither collapsed nor ended early, except after its recovery."""
        return is_complete(self.ending, self.reasons)

    def counted(self, gate: Gate) -> list[Reason]:
        """Return the reasons that a gate counts."""
        return list(filter(gate.counts, self.reasons))

    def counted_later(self, gate: Gate) -> list[Reason]:
        """Return the reasons of the follow-up that a gate counts."""
        return list(filter(gate.counts, self.follow_up.reasons)) if self.follow_up else []


def _without_failover(analysis: RunAnalysis) -> Iterator[str]:
    for result in analysis.requirements:
        if result.value == 0 and measure_of(result.measure).kind is Kind.FAILOVER:
            legs = legs_of(analysis, result.measure)[0] or [analysis]
            # The loss of one of two leaders also gives 0.
            if not any(leg.failovers for leg in legs):
                yield result.requirement


def is_complete(ending: str, reasons: Iterable[Reason]) -> bool:
    """Return `JudgedRun.complete` for a run with this ending and these reasons."""
    fell = any(reason.kind == WarningKind.FALL for reason in reasons)
    return ending in (COMPLETE, CUT_OFF) and not fell
