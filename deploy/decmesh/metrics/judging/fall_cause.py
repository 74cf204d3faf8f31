"""The faults that preceded a fall, as terminal, summary, report and live page name them."""

from decmesh.metrics.injected.fault_log import listed_faults
from decmesh.metrics.injected.faults import CAUSES_MAX, fault_list
from decmesh.metrics.judging.long_outages import long_outages
from decmesh.metrics.posture.collapse import Collapse, describe_collapse
from decmesh.recording.trajectory import Trajectory
from plant_server.session.record import FELL, undriven_clauses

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
    clauses = undriven_clauses(run.undriven, run.tick_s)
    if recent:
        clauses.append(f"preceded by {fault_list(run, recent[::-1], CAUSES_MAX)}")
    return "; ".join(clauses)


def collapse_cause(run: Trajectory, collapse: Collapse) -> str:
    """Describe a collapse, and name the latest faults before it."""
    recent = [
        fault
        for fault in listed_faults(run, long_outages(run, collapse.tick))
        if fault.first_tick <= collapse.tick <= fault.end_tick + RECENT_S / run.tick_s
    ]
    preceded = f"; preceded by {fault_list(run, recent[::-1], CAUSES_MAX)}" if recent else ""
    return describe_collapse(collapse) + preceded
