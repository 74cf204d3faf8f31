"""A failure that the protection of the user's files may have caused. It decides nothing.

No protection imitates every file function, and a runner cannot report a gap: a listing that lacks a
file succeeds, and healthy code has calls that fail. So a follow-up of custom code can fail only if

1. its code has got through the ticks of the run, with the motion of the run (`Reproduction`), and
2. a later crash did not follow a write of C code that was redirected.

A follow-up that differs and passes still counts, because a law may learn outside its folder.
"""

from collections.abc import Collection

from decmesh.metrics.judging.follow_up import UNREPEATED, FollowUp
from decmesh.metrics.judging.kinds import CATEGORIES, Category, VerdictKind
from decmesh.metrics.judging.repeatability import Reproduction
from decmesh.metrics.judging.verdicts import verdicts
from decmesh.metrics.run_metrics import RunMetrics
from protocol.process.runner_files import has_redirected_writes

ONLY_IN_REPEAT = (
    "; this happened only in a repeat, whose protection of your files can cause it; keep the code's"
    " files in the working folder, or judge a longer run with decmesh run --no-follow-up"
)


def is_failed_repeat(found: FollowUp | None) -> bool:
    """Return whether a follow-up had a failure that does not count."""
    return bool(found and found.obstacle and found.obstacle.endswith(ONLY_IN_REPEAT))


def unless_failed_repeat(
    found: FollowUp, reproduction: Reproduction, allowed: Collection[str]
) -> FollowUp:
    """Turn a failure that does not count into an obstacle. Call it within the repeat."""
    problems, obstacle = [*found.problems, *(found.without_faults or ())], found.obstacle
    if obstacle == UNREPEATED and reproduction.repeat is not None:
        problems, obstacle = verdicts(RunMetrics(reproduction.repeat)), None
        problems = [each for each in problems if CATEGORIES[each.kind] is Category.FATAL]
    crash = next((e.message for e in problems if e.kind == VerdictKind.CONTROLLER_FAULT), None)
    others = (
        each.finding
        for each in problems
        if each.kind not in allowed or CATEGORIES[each.kind] is Category.FATAL
    )
    violations = (found.violations or {}).values()
    failure = (
        crash or obstacle or next(others, None) or found.open_sway or min(violations, default="")
    )
    is_suspect = crash and (not reproduction.has_run or has_redirected_writes())
    if failure and (is_suspect or not reproduction.holds()):
        return FollowUp(0.0, obstacle=failure + ONLY_IN_REPEAT)
    return found
