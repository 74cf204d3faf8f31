"""Which runs get a follow-up, and which questions it must answer."""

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
    """As `IN_COPY`, but only those with an open fault, or a failure that it may withdraw."""
    IN_COPY = auto()
    """As `TEST`, except for custom code that a scratch copy of its folder cannot repeat."""
    TEST = auto()
    """All runs, until their motion has settled."""
    REQUIREMENTS = auto()
    """Only those that await a required leader or the end of turn-taking, not for their faults."""

    @classmethod
    def of(cls, scenario: Scenario, *, follows: bool, is_gate: bool) -> FollowUpPolicy:
        """Return the policy of a user's run.

        Only a gate may repeat code in its real folder. Without one, chips are too slow to repeat
        every run, and JSON programs would rewrite the files that they open by absolute path.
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
    """The kinds of failures despite which it goes on; none unless it `must_settle`."""
    needs_copy: bool
    """Whether custom code must not run again in its real folder, where it reaches its FIFOs."""
    has_open_faults: bool
    """Whether the run leaves the outcome of a fault open."""
    may_pass_early: bool
    """Whether it may pass as that of a slow robot does, before the motion has settled."""


def can_follow(scenario: Scenario) -> bool:
    """Return whether an in-process run can repeat a run of this scenario."""
    return scenario.realtime is None and not (scenario.rig.commands or scenario.rig.serial)


def can_continue(metrics: RunMetrics) -> bool:
    """Return whether a run has reached its end without a fall or a crash."""
    run = metrics.trajectory
    has_crashed = run.lost.deaths or run.lost.faults
    return run.ending == COMPLETE and run.ticks > 0 and not (metrics.collapse or has_crashed)
