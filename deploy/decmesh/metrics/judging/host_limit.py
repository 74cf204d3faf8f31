"""The failures of a realtime run that are no evidence against the robot, because of its host.

A robot whose loops run late can fall, sway or lose a board although it would stand at the
configured rate. Such a run is inconclusive. It never passes, and it keeps its warnings and its exit
code. A crash, a violated requirement or the direct effect of an injected fault still fails it.
"""

from collections.abc import Iterable

from decmesh.metrics.judging.judgement import Reason, Status
from decmesh.metrics.judging.kinds import Category, VerdictKind
from decmesh.metrics.network.realtime_summary import RealtimeKeys
from decmesh.metrics.run_metrics import RunMetrics
from plant_server.session.termination import DIED
from protocol.process.miss_causes import MISSED_SHARE_MAX

_TIMING_DEPENDENT = (Category.LOST_POSTURE, Category.EXCEEDED_LIMIT, Category.FAULTY_ELECTIONS)


def host_limit(run: RunMetrics, counted: Iterable[Reason]) -> Reason | None:
    """Return a reason if the host can explain every failure among the reasons that count."""
    failures = [reason for reason in counted if reason.status is Status.FAIL]
    if not failures or run.realtime is None:
        return None
    if not all(_depends_on_timing(run, reason) for reason in failures):
        return None
    problem = _overload(run.realtime)
    if problem is None and all(each.category is Category.FAULTY_ELECTIONS for each in failures):
        problem = "deadlines were missed in elections" if _only_misses_fail(run) else None
    if problem is None:
        return None
    kinds = ", ".join(dict.fromkeys(reason.kind for reason in failures if reason.kind))
    message = (
        f"the host did not hold the rate: {problem}, which can explain the warnings [{kinds}];"
        " use a lower rate, an idle host or lockstep"
    )
    return Reason(Category.HOST_LIMIT, message)


def _depends_on_timing(run: RunMetrics, reason: Reason) -> bool:
    if reason.kind == VerdictKind.BOARD_DEATH:  # A slow host causes timeouts, but no exits.
        return all(why != DIED for _, _, why in run.trajectory.lost.deaths)
    if reason.kind == VerdictKind.SILENT_LINK:  # It leaves out the gaps of a stalled board.
        return False
    return reason.kind == VerdictKind.FALL or reason.category in _TIMING_DEPENDENT


def _overload(timing: RealtimeKeys) -> str | None:
    """Describe how the host missed the rates; None if it held them."""
    share, joint = max((keys["missed_share"] or 0.0, j) for j, keys in timing["boards"].items())
    if share > MISSED_SHARE_MAX:
        return f"{joint} missed {share:.1%} of its deadlines"
    if slipped_s := timing["slipped_s"]:
        return f"the plant slipped {slipped_s:.2f} s behind the wall clock"
    return None


def _only_misses_fail(run: RunMetrics) -> bool:
    """Return whether missed deadlines explain all elections that failed without a fault."""
    failures = (part.election_failures for part in run.legs.values() or [run])
    return all(each.is_due_to_misses for each in failures if each and each.is_unprovoked)
