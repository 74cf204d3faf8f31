"""A failure that the protection of the user's files may have caused. It is inconclusive.

In a repeat, the file functions of custom code are replaced so that they change no existing file.
That imitation has gaps, and cannot tell when the code meets one. A folder listing that lacks a file
succeeds, for example, and healthy code also has calls that fail. The protection only knows whether
it `has_interfered` with any call.

1. A follow-up can fail only if its code has got through the ticks of the run, with the motion of
   the run (`Reproduction`). If a law ran for 10 s but crashes at 2 s of the repeat, the result is
   inconclusive. A crash at 15 s counts, unless the protection has interfered. A follow-up that
   differs from the run and passes still counts, because a law may learn outside its folder.
2. A plain run never repeats code in the real folder, where it would feed its FIFOs and start its
   programs again. If the scratch copy cannot repeat the run, the real folder might, so the run is
   judged without a follow-up. The exception is code that failed after the protection had interfered
   only with its files. The real folder has the same protection, so that run is inconclusive.
3. A search has no real run to compare with. Its fault-free trial counts, unless custom code has
   crashed or ends without torque after the protection has interfered.
"""

from collections.abc import Collection

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.user_code.inventory import CustomCode
from decmesh.user_files.protected_files import has_interfered, has_withheld
from decmesh.verdict.records.follow_up import FollowUp, ObstacleKind
from decmesh.verdict.records.kinds import CATEGORIES, Category, WarningKind
from decmesh.verdict.repeats.repeatability import Reproduction
from decmesh.verdict.rules.detection import detected_warnings

ONLY_IN_REPEAT = (
    "this was seen only in a repeat, whose protection of your files can cause it; keep the code's"
    " files in the working folder, or judge a longer run with decmesh run --no-follow-up"
)


def failed_repeat(failure: str) -> FollowUp:
    """Return the follow-up whose failure does not count."""
    return FollowUp(0.0, obstacle=f"{failure}; {ONLY_IN_REPEAT}", only_in_repeat=True)


def unless_failed_repeat(
    found: FollowUp, reproduction: Reproduction, allowed: Collection[str]
) -> FollowUp:
    """Apply rule 1. Call it within the repeat."""
    problems, obstacle = [*found.problems, *(found.without_faults or ())], found.obstacle
    if found.obstacle_kind is ObstacleKind.UNREPEATED and reproduction.repeat is not None:
        problems, obstacle = detected_warnings(RunMetrics(reproduction.repeat)), None
        problems = [each for each in problems if CATEGORIES[each.kind] is Category.FATAL]
    crash = next((e.message for e in problems if e.kind == WarningKind.CONTROLLER_FAULT), None)
    others = (
        each.finding
        for each in problems
        if each.kind not in allowed or CATEGORIES[each.kind] is Category.FATAL
    )
    violations = (found.violations or {}).values()
    failure = (
        crash or obstacle or next(others, None) or found.open_sway or min(violations, default="")
    )
    is_suspect = crash and (not reproduction.has_run or has_interfered())
    return failed_repeat(failure) if failure and (is_suspect or not reproduction.holds()) else found


def stands_in_plain_run(reproduction: Reproduction) -> bool:
    """Return whether the copy's `failed_repeat` stands by rule 2. Call it within the repeat."""
    is_due_to_files = has_interfered() and not has_withheld()
    return is_due_to_files or (reproduction.has_run and reproduction.holds())


def is_suspect_trial(run: Trajectory) -> bool:
    """Return whether a failure of a trial would not count by rule 3. Call it within the repeat."""
    custom = CustomCode.of(run.scenario).law_joints
    is_limp = run.ticks > 0 and any(
        board.joint in custom and run.state[-1, index] and not run.asked_nm[-1, index]
        for index, board in enumerate(run.scenario.boards)
    )
    return bool(run.lost.faults or is_limp) and has_interfered()
