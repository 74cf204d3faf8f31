"""The faults that preceded a fall. Terminal, summary, report and live page all use these texts.

They change no verdict. A fault is named if it ended at most `RECENT_S` before the fall. For a fall
at 8 s, that includes a cut that ended at 5.5 s, but not one that ended at 4 s.
"""

from collections.abc import Iterable

from decmesh.metrics.injected.fault_log import listed_faults
from decmesh.metrics.injected.faults import CAUSES_MAX, Fault, fault_list, outages
from decmesh.metrics.posture.collapse import Collapse, describe_collapse
from decmesh.recording.trajectory import Trajectory
from decmesh.verdict.rules.long_outages import long_outages
from plant_server.session.record import FELL, UndrivenJoint, undriven_clauses

RECENT_S = 3.0
"""A fault that ended longer than this before a fall is not named as its cause."""


def fall_cause(run: Trajectory) -> str:
    """Name the undriven joints and the latest other faults before a fall; otherwise return ""."""
    if run.ending != FELL:
        return ""
    undriven = {joint.joint for joint in run.undriven}
    recent = [
        fault
        for fault in listed_faults(run, long_outages(run, run.end_tick))
        if (run.end_tick - fault.end_tick) * run.tick_s <= RECENT_S
        and not (fault.absent_joint in undriven and fault.end_tick == run.end_tick)
    ]
    return "; ".join(_clauses(run, run.undriven, recent))


def collapse_cause(run: Trajectory, collapse: Collapse) -> str:
    """Describe a collapse, the joints that had no board then, and the latest other faults."""
    recent = [
        fault
        for fault in listed_faults(run, long_outages(run, collapse.tick))
        if fault.first_tick <= collapse.tick <= fault.end_tick + RECENT_S / run.tick_s
    ]
    absent = _absent(run, recent, collapse.tick)
    others = [fault for fault in recent if fault not in absent]
    return "; ".join([describe_collapse(collapse), *_clauses(run, absent.values(), others)])


def later_fall_causes(run: Trajectory) -> tuple[str, ...]:
    """Name the joints that neither a board nor a brake held when the follow-up began.

    A test of external programs judges an excerpt, which has outages but no final state.
    """
    undriven = run.undriven or _absent(run, outages(run), run.end_tick - 1).values()
    loose = (joint for joint in undriven if joint.how != "braked")
    return tuple(f"when the run ended, {text}" for text in undriven_clauses(loose, run.tick_s))


def _absent(run: Trajectory, faults: Iterable[Fault], tick: int) -> dict[Fault, UndrivenJoint]:
    """Return the joint of each outage that lasts beyond a tick."""
    modes = {board.joint: board.unattended.how for board in run.scenario.boards}
    return {
        fault: UndrivenJoint(joint, fault.first_tick, modes[joint], has_board=False)
        for fault in faults
        if (joint := fault.absent_joint) and tick < fault.end_tick
    }


def _clauses(run: Trajectory, undriven: Iterable[UndrivenJoint], faults: list[Fault]) -> list[str]:
    clauses = undriven_clauses(undriven, run.tick_s)
    if faults:
        clauses.append(f"preceded by {fault_list(run, faults[::-1], CAUSES_MAX)}")
    return clauses
