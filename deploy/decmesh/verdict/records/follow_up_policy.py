"""Which runs get a follow-up, and which questions it must answer.

A policy decides only whether a run gets a follow-up. Its length is the same in every command, and
`rules.durations` sets it. External programs cannot be repeated in-process, so `decmesh test` lets
their processes run on instead.

A *gate* is here a run whose verdict the user has asked for: a test, or a run with `--strict`,
`--junit` or requirements. Any other is a *plain* run, whose follow-up must stay quick and harmless.
"""

from enum import Enum, auto
from typing import NamedTuple

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.verdict.records.kinds import RunWarning
from plant_server.session.record import COMPLETE
from protocol.process.runner_files import PROTECTS_C_FILES
from protocol.robot.scenario import Scenario


class FollowUpPolicy(Enum):
    """The runs for which an analysis may simulate a follow-up."""

    NEVER = auto()
    """None. A recording still has the result that was stored in it."""
    IF_OPEN = auto()
    """As `IN_COPY`, but only runs with an open fault, or a failure that a repeat may refute."""
    IN_COPY = auto()
    """As `TEST`, except for custom code that a scratch copy of its folder cannot repeat."""
    TEST = auto()
    """All runs, until their motion has settled."""
    REQUIREMENTS = auto()
    """For the trials of a search, whose own longer runs decide their faults. A trial is followed
    only if a requirement awaits the next leader, or if its chatter may still fade."""

    @classmethod
    def of(cls, scenario: Scenario, *, follows: bool, is_gate: bool) -> FollowUpPolicy:
        """Return the policy of a user's run.

        Only a gate may repeat custom code in its real folder. A plain run of emulated chips or of
        JSON programs is followed only if it leaves a question open. Chips are slow, and a program
        that runs again would rewrite the files that it opens by absolute path.
        """
        if not follows:
            return cls.NEVER
        if is_gate:
            return cls.TEST
        code = CustomCode.of(scenario)
        may_write = code.has_json_programs or (code.has_c_code and not PROTECTS_C_FILES)
        return cls.IF_OPEN if may_write or code.has_chips else cls.IN_COPY

    def may_pass_early(self, scenario: Scenario) -> bool:
        """Return whether a sway that does not rise passes unsettled, to spare a slow program."""
        return self is FollowUpPolicy.IF_OPEN and CustomCode.of(scenario).has_json_programs

    def may_repeat(self, scenario: Scenario) -> bool:
        """Return whether a realtime run may be repeated in lockstep, in any folder."""
        if self is FollowUpPolicy.NEVER or scenario.rig.commands or scenario.rig.serial:
            return False
        return self is FollowUpPolicy.TEST or CustomCode.of(scenario).is_built_in


class FollowUpPlan(NamedTuple):
    """The questions that a follow-up must answer. They are known before it simulates anything."""

    ticks: int
    """The end of its first stage."""
    repeats_elections: bool
    """Whether it includes the repeat without faults of `election_repeat`."""
    repeats_links: bool
    """Whether it includes the repeat without events of `links_repeat`."""
    must_settle: bool
    """Whether it continues until the motion has settled or has grown."""
    is_trial: bool
    """Whether it serves only the requirements of a trial, which has longer runs of its own."""
    known: tuple[RunWarning, ...]
    """The warnings of the run itself, which are no failures of its follow-up."""
    allow: tuple[str, ...]
    """The allowed kinds of warnings, which do not end it early. Empty unless it `must_settle`."""
    needs_copy: bool
    """Whether custom code needs a scratch copy. In the real folder, it would feed its FIFOs."""
    has_open_faults: bool
    """Whether the run leaves the outcome of a fault open."""
    may_pass_early: bool
    """Whether it may pass before the motion has settled, by rule 4 of `extension`."""


def can_follow(scenario: Scenario) -> bool:
    """Return whether an in-process run can repeat a run of this scenario."""
    return scenario.realtime is None and not (scenario.rig.commands or scenario.rig.serial)


def can_continue(metrics: RunMetrics) -> bool:
    """Return whether a run has reached its end without a fall or a crash."""
    run = metrics.trajectory
    has_crashed = run.lost.deaths or run.lost.faults
    return run.ending == COMPLETE and run.ticks > 0 and not (metrics.collapse or has_crashed)
