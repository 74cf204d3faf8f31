"""The gate of the verdict, its exit code, and the gates by which searches rank their own runs."""

from collections.abc import Collection, Iterable, Sequence

from decmesh.verdict.records.judgement import Gate, Reason, Status, status_for
from decmesh.verdict.records.kinds import Category, WarningKind
from protocol.process.exit_codes import ExitCode

STRICT = Gate(frozenset(Category))
"""The verdict with `--strict`: every warning counts."""
DEFAULT = Gate(STRICT.categories - {Category.CONSEQUENCE})
"""The verdict without options. The direct effects of an injected fault are a measurement."""
STRICT_WARNINGS = Gate(STRICT.categories, binding=frozenset())
"""The warnings that `--strict` counts in a built-in study, which has no verdict."""
PASSIVE_BODY = STRICT_WARNINGS.allowing({WarningKind.SATURATION})
"""The warnings about a body whose motors are limited to almost no torque on purpose."""

_REQUIREMENTS = frozenset({Category.VIOLATION, Category.UNCONFIRMED})
_NOT_TESTED = frozenset(
    {Category.SUBSTITUTION, Category.HOST_LIMIT, Category.UNTESTED, Category.UNDECIDED}
)
"""The reasons that are the same for all candidates of a search."""
SOLUTION = Gate(DEFAULT.categories - _NOT_TESTED)
"""The reasons for which `--optimise` rejects a candidate."""
FEASIBLE = Gate(_REQUIREMENTS | {Category.FATAL, Category.LOST_POSTURE}).allowing(
    {WarningKind.SAFE_STATE}
)
"""The reasons that rank a candidate behind one that merely exceeds a limit, e.g. of its sole."""

FAILURES = frozenset({Category.FATAL, Category.LOST_POSTURE, Category.EXCEEDED_LIMIT})
"""The warnings that count in a follow-up."""
SETTLING_FAILURES = frozenset({WarningKind.GROWING_SWAY, WarningKind.LATE_FAULT})
"""Allowing one of these warnings waives the evidence that the motion settles."""
TRIAL = Gate(
    DEFAULT.categories
    - {Category.SUBSTITUTION, Category.HOST_LIMIT}
    - {Category.UNFINISHED, Category.UNDECIDED},
    allowed=frozenset({WarningKind.LATE_FAULT, WarningKind.UNJUDGED_ELECTIONS}),
    binding=frozenset(),
)
"""The reasons for which a run of `stress` fails. The search itself lengthens and ends its runs."""
RECOVERY = STRICT.allowing(
    {
        WarningKind.SOLE_EXCEEDED,
        WarningKind.FOOT_SLIP,
        WarningKind.FAILED_ELECTIONS,
        WarningKind.UNJUDGED_ELECTIONS,
        WarningKind.ANKLE_LINK,
        WarningKind.SUBSTITUTED_BOARD,
    }
)
"""The warnings that keep a trial from ending early, once it has returned to the fault-free motion.
The allowed kinds do not, because a longer run could not change them."""

STANDING = Gate(
    STRICT.categories - _REQUIREMENTS - _NOT_TESTED,
    allowed=frozenset({WarningKind.FAILED_ELECTIONS, WarningKind.EARLY_FRAMES}),
)
"""The gate with which `new`, `import` and `tune` verify a robot. No choice of gains can remove the
allowed warnings, so these commands print them as notes."""
SERVO_CHOICE = Gate(STRICT.categories - {Category.UNDECIDED})
"""The reasons for which the servos of a new body are rejected."""
STANDING_PROBLEMS = STANDING.allowing({WarningKind.LATE_FAULT, WarningKind.LOST_EVENT})
"""The reasons that the run itself shows, which the search for gains can use."""


def exit_code_for(reasons: Sequence[Reason], *, strict: bool = False) -> ExitCode:
    """Return the exit code for the reasons that a verdict counts. Only PASS gives 0.

    A requirement gives `VIOLATED` (24) even if it is only unconfirmed. Otherwise a warning under
    `strict` gives `WARNED` (23).
    """
    if not reasons:
        return ExitCode.OK
    if any(reason.category in _REQUIREMENTS for reason in reasons):
        return ExitCode.VIOLATED
    if strict and any(reason.kind or reason.category is Category.FATAL for reason in reasons):
        return ExitCode.WARNED
    return ExitCode.VIOLATED if status_for(reasons) is Status.FAIL else ExitCode.INCONCLUSIVE


def is_final_instability(reason: Reason) -> bool:
    """Return whether a reason shows an unstable loop, whatever a follow-up would add."""
    return reason.category is Category.FATAL or reason.kind == WarningKind.CHATTER


def shows_instability(reason: Reason) -> bool:
    """Return whether `check` withholds advice whose trial run has this reason."""
    return is_final_instability(reason) or reason.kind in SETTLING_FAILURES


def verdict_gate(*, strict: bool = False, allow: Iterable[str] = ()) -> Gate:
    """Return the gate of the verdict that a command with these options shows."""
    return (STRICT if strict else DEFAULT).allowing(allow)


def later_failures(allow: Collection[str]) -> frozenset[Category]:
    """Return the `FAILURES` that fail a test. Allowing `late-fault` leaves only the fatal ones."""
    return frozenset({Category.FATAL}) if WarningKind.LATE_FAULT in allow else FAILURES


def trial_gate(allow: Collection[str], *, is_claim: bool, is_longer: bool) -> Gate:
    """Return the gate of a trial's run. For a claim, `allow` has the same effect as in a test."""
    if not is_claim:
        return TRIAL.allowing(allow)
    ignored = FAILURES - later_failures(allow) if is_longer else frozenset()
    return Gate(TRIAL.categories - ignored, TRIAL.allowed.union(allow))
