"""The inputs of an evaluation besides its scenario, and the rule for the length of a trial.

A trial is a run to which a search adds faults. It lasts up to three durations, and the first
failure is its outcome:

1. The scenario's own duration, exactly as in `decmesh run`, so that no longer run can dilute it.
2. The extended duration, if a fault is too late to show its effect and the run has not recovered.
3. The follow-up, which is at least as long as that of a test. As a shortcut, a run that ends on the
   fault-free motion omits it, unless the policy `always_follows`.

A longer run is not blamed for a problem that the fault-free run of the same duration has too.
"""

from typing import Literal, NamedTuple

from decmesh.evaluation.judged_run import JudgedRun
from decmesh.evaluation.recovery import Checkpoints
from decmesh.evaluation.totals import Energies
from decmesh.metrics.judging.follow_up import FollowUpPolicy
from decmesh.metrics.judging.judgement import Reason
from module_agent.assembly import SANDBOXED, CustomParts
from protocol.robot.scenario import Scenario

Length = Literal["own", "extended", "follow-up"]
"""The durations of a trial, in increasing order. The first is that of the scenario."""


class Policy(NamedTuple):
    """All differences between the evaluations of the commands."""

    follow_up: FollowUpPolicy = FollowUpPolicy.NEVER
    """It has no effect on a trial, whose `Reference` has the longer runs."""
    allow: frozenset[str] = frozenset()
    custom: CustomParts = SANDBOXED
    raises: bool = False
    """Whether an exception reaches the caller, instead of failing the run."""
    always_follows: bool = False
    """Whether a trial gets its follow-up even if it ends on the fault-free motion."""


class Reference(NamedTuple):
    """The fault-free run of a trial's duration, and the ways in which the trial differs from it."""

    checkpoints: Checkpoints = ()
    known: tuple[Reason, ...] = ()
    """In a longer run, the problems that the fault-free robot has too."""
    added_energies: Energies = {}  # noqa: RUF012 - a read-only mapping
    """In a longer run, the amounts by which the limits on energy rise."""
    own_ticks: int | None = None
    """In a longer run, the scenario's own duration. After it, a recovered run can end."""
    has_faults: bool = False
    faults_end_tick: int | None = None
    """The end of the added faults; None unless all of them end."""
    defers_recovery: bool = False
    """Whether an added fault outlasts this run, so that the extended run measures the recovery."""
    longer: "LongerRun | None" = None


class LongerRun(NamedTuple):
    """The next duration of a trial."""

    length: Length
    scenario: Scenario
    reference: Reference
    continues: bool
    """Whether continuing the shorter run gives the same result as a new run."""


def needs(length: Length, run: JudgedRun, policy: Policy, reference: Reference) -> bool:
    """Return whether a run of this length could add to a shorter one."""
    if run.recovered or not run.complete or run.problems(policy.allow, reference.known):
        return False
    return length == "extended" or run.deviates or policy.always_follows
