"""The results of a run's repeats, as its recording stores them in the fact `judging`.

A run can end before its outcome is known, with or without a fault. A knee that loses its board at
9.9 s of 10 s, for example, has not given way yet. The *follow-up* repeats the run in-process and
continues it, so that the fall is seen. It changes no tick, measure or hash of the run itself.

A reader of the recording gets the run's verdict from these results, and simulates nothing.
`upgrade.follow_ups` converts those of earlier releases.
"""

from collections.abc import Iterable
from enum import StrEnum
from typing import Annotated, Any, Self

from msgspec import UNSET, Meta, Struct, UnsetType, ValidationError, convert, structs

from decmesh.metrics.injected.lost_events import FaultId, LostEvent
from decmesh.metrics.network.leaderless import Leaderless
from decmesh.recording.ignored_faults import IgnoredFault
from decmesh.recording.judged_spool import JUDGING
from decmesh.upgrade.follow_ups import upgrade_judging
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.judgement import Reason, problem_reason
from decmesh.verdict.records.kinds import CATEGORIES, Category, RunWarning, WarningKind
from decmesh.verdict.records.requirement_result import Comparison, RequirementResult
from protocol.robot.scenario import Scenario

FACT = JUDGING
UNREPEATED = "an in-process run did not repeat the motion"
INTERRUPTED = (
    "the command was stopped before its verdict; repeat the run or, with built-in boards, use"
    " decmesh recover"
)


class ObstacleKind(StrEnum):
    """The obstacles of a follow-up that a rule treats specially. Recordings store the values."""

    INTERRUPTED = "interrupted"
    """The command was stopped before it had simulated the follow-up."""
    UNREPEATED = "unrepeated"
    """The repeat did not pass through the final pose of the run."""
    FULL_DISK = "full-disk"
    """Custom code could not write a file, because the disk was full."""


class FollowUp(Struct, frozen=True):
    """The result of a follow-up."""

    simulated_s: float
    """The time from the end of the run to the end of the follow-up, or to its fall."""
    problems: tuple[RunWarning, ...] = ()
    """Its failures, except those of the run itself."""
    obstacle: str | None = None
    """The reason why it has decided nothing; None if it has."""
    next_leader_ticks: tuple[Annotated[int, Meta(ge=0, le=2**53)] | None, ...] = ()
    """Per leg, the correct decision that ends the run's last failed elections, if there is one."""
    failover_end_ticks: tuple[Annotated[int, Meta(ge=0, le=2**53)] | None, ...] = ()
    """Per leg, the end of a fail-over that outlasts the run, if it has one."""
    election_values: dict[str, float | None] | UnsetType = UNSET
    """The required measures of elections that the longer run must meet too (`late_elections`)."""
    limited_values: dict[str, float | None] | UnsetType = UNSET
    """The measures that count against an upper limit, such as `overlap_ms`. They are stored even
    without a requirement, because a script or a resumed study can add one later."""
    leaderless: tuple[Leaderless, ...] | UnsetType = UNSET
    """Only if it ends with a long time without a single leader: that stretch, per leg."""
    open_measures: tuple[str, ...] | UnsetType = UNSET
    """Only if it ends with several leaders or none, and `open_stretches` counts that: the measures
    that are then only lower bounds."""
    acted_later: tuple[FaultId, ...] = ()
    """The faults that had no effect in the run, but acted after its end."""
    ignored_faults: tuple[IgnoredFault, ...] | UnsetType = UNSET
    """The links whose faults a program began to ignore after the end of the run."""

    chatter_faded: bool | UnsetType = UNSET
    """Only if the chatter of the run was turn-taking that faded after its end: true."""
    open_sway: str | UnsetType = UNSET
    """Only if its longest extension gave no evidence that the motion settles: the reason."""
    ended_early: bool | UnsetType = UNSET
    """Only if a slow robot passed before its sway had settled: true."""
    notes: tuple[str, ...] | UnsetType = UNSET
    """Remarks on its links and on what it could not show. They do not affect the verdict."""
    differs: bool | UnsetType = UNSET
    """Only if the outputs of custom code were not those of the run: true."""
    without_faults: tuple[RunWarning, ...] | UnsetType = UNSET
    """Only if an `election_repeat` has decided: its failures. If empty, the settings work."""
    without_events: tuple[RunWarning, ...] | UnsetType = UNSET
    """Only if it included a `links_repeat`: its failures."""
    violations: dict[str, str] | UnsetType = UNSET
    """Only if it violates a limit on the leaders: its `first_violations`."""
    only_in_repeat: bool | UnsetType = UNSET
    """Only if its `obstacle` is a failure that the protection of files may have caused: true."""
    obstacle_kind: ObstacleKind | UnsetType = UNSET
    """Only if its `obstacle` is of one of these kinds. Rules read this, and never the text."""
    is_own_run: bool | UnsetType = UNSET
    """Only if it did not repeat the motion, and was judged as a run of its own: true."""

    def noting(self, note: str) -> Self:
        """Return this result with a further note."""
        return structs.replace(self, notes=(*(self.notes or ()), note))

    def next_leader_tick(self, leg: int) -> int | None:
        """Return the entry of `next_leader_ticks` for a leg, which is 0 for a planar robot."""
        return self.next_leader_ticks[leg] if leg < len(self.next_leader_ticks) else None

    def failover_end_tick(self, leg: int) -> int | None:
        """Return the entry of `failover_end_ticks` for a leg, which is 0 for a planar robot."""
        return self.failover_end_ticks[leg] if leg < len(self.failover_end_ticks) else None

    def withdraws(self, lost: LostEvent) -> bool:
        """Return whether a warning is void, because its fault acted after the end of the run."""
        return any(id_ in self.acted_later for id_ in lost.faults)

    @property
    def reasons(self) -> list[Reason]:
        """The `problems` as reasons. These have failed elections only if no fault excuses them."""
        return list(map(problem_reason, self.problems))

    @property
    def fell(self) -> bool:
        """Whether the body fell or collapsed."""
        return any(problem.kind == WarningKind.FALL for problem in self.problems)

    @property
    def is_fatal(self) -> bool:
        """Whether the body fell, the integration diverged, or a board died or crashed."""
        return any(CATEGORIES.get(problem.kind) is Category.FATAL for problem in self.problems)


class LockstepRepeat(Struct, frozen=True):
    """The result of repeating a realtime run in lockstep."""

    failures: tuple[str, ...] = ()
    """The kinds of the warnings that fail it."""
    obstacle: str | None = None
    """The reason why it has decided nothing; None if it has."""


class KeptVerdict(Struct, frozen=True):
    """The verdict that `recover` took from a run's summary, because the spool cannot give it."""

    reasons: tuple[Reason, ...]
    """Only those that the run's gate counted."""
    warnings: tuple[RunWarning, ...]
    comparisons: tuple[tuple[Comparison, Category | None], ...]
    """Each requirement with its caveat."""

    @property
    def requirements(self) -> list[RequirementResult]:
        """The result of each requirement."""
        results = []
        for comparison, caveat in self.comparisons:
            result = RequirementResult(*comparison)
            result.caveat = caveat
            results.append(result)
        return results


class StoredJudging(Struct, frozen=True, omit_defaults=True):
    """The `FACT` with which a reader of a recording reaches the verdict that the run had."""

    follow_up: FollowUp | None = None
    strict: bool = False
    allow: tuple[str, ...] = ()
    lockstep_repeat: LockstepRepeat | None = None
    kept: KeptVerdict | None = None
    follows: bool = True
    """False if the run was to get no follow-up, so that its repeats must get none either."""
    pending: bool = False
    """True in the fact that a run stores at its start. The finished judgement replaces it."""
    is_gate: bool = False
    """Only while `pending`: whether the run has `--strict`, `--junit` or requirements."""
    without_events: tuple[RunWarning, ...] | None = None
    """The failures of a `links_repeat`, if the run got one."""

    def due_policy(self, scenario: Scenario) -> FollowUpPolicy:
        """Return the policy that the run's command would have used, had it not been stopped."""
        follows = self.pending and self.follows
        return FollowUpPolicy.of(scenario, follows=follows, is_gate=self.is_gate)


def stored_judging(facts: dict[str, Any], lost: Iterable[LostEvent] = ()) -> StoredJudging:
    """Decode the `FACT`. If it is missing or damaged, nothing is allowed or followed up.

    A caller that uses `FollowUp.withdraws` must pass the run's `lost` events.
    """
    warnings = ((each.message, each.faults) for each in lost)
    try:
        return convert(upgrade_judging(facts.get(FACT, {}), warnings), StoredJudging)
    except ValidationError:
        return StoredJudging()
