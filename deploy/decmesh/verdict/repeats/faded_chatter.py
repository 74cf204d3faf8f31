"""The decision on chatter that may be harmless turn-taking (`posture.turn_taking`).

Two joints that take turns as the leader swing their torques as regularly as chatter does, but that
swing fades. It counts as chatter until a longer run has shown it to fade. If a swing lasts from 3 s
to 12 s, for example, a run of 9 s ends within it, and its follow-up withdraws the warning.
"""

from collections.abc import Callable, Iterable, Sequence

from msgspec import UNSET, structs

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.follow_up_policy import can_continue
from decmesh.verdict.records.kinds import RunWarning, WarningKind


def decide_chatter(
    found: FollowUp,
    own: RunMetrics,
    longer_run: Callable[[int], RunMetrics],
    ticks: int,
    ends: Sequence[int],
) -> tuple[FollowUp, Sequence[int]]:
    """Withdraw the chatter that fades, of a run and of the first `ticks` of its follow-up.

    If that needs a later stage, the `ends` that are returned begin with it.
    """
    joints, decided_tick = longer_run(ticks).oscillations
    if decided_tick and (later := [end for end in ends if end >= decided_tick]):
        ends, longer, names = later, longer_run(later[0]), {each.joint for each in joints}
        if can_continue(longer):  # A fall or a crash ends any swing.
            joints = [each for each in longer.chatter if each.joint in names]
    if joints:
        return found, ends
    problems = tuple(without_chatter(found.problems))
    has_faded = bool(own.oscillations.decided_tick)
    return structs.replace(found, problems=problems, chatter_faded=has_faded or UNSET), ends


def without_chatter(warnings: Iterable[RunWarning]) -> list[RunWarning]:
    """Return the warnings of other kinds."""
    return [warning for warning in warnings if warning.kind != WarningKind.CHATTER]
