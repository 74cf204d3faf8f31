"""Faults and disturbances whose outcome a completed run was too short to show.

1. It began in the last `LATE_S` of the run, or in the last `UNDECIDED_S` if it lasts to the end.
   Both shrink with a run shorter than `FULL_RUN_S`, so that it can have faults at all.
2. It left a load-bearing joint without drive within the last `UNDECIDED_S`, and the joint still
   moves. A body near its equilibrium takes seconds to fall.
"""

from collections.abc import Iterator

from decmesh.metrics.injected.event_timeline import SpanKind, commanded_spans
from decmesh.metrics.injected.faults import CAUSES_MAX, Fault, fault_list, outages
from decmesh.metrics.network.heals import heal_commands
from decmesh.metrics.posture.loose_joints import CREEP_RAD_S, UNDECIDED_S, supporting_joints
from decmesh.metrics.posture.lost_posture import undriven_rows
from decmesh.recording.trajectory import Trajectory

LATE_S, FULL_RUN_S = 1.0, 10.0
FIX = "increase run.duration_s"


def late_fault_line(run: Trajectory) -> str | None:
    """Name the faults and disturbances to which rule 1 applies."""
    # A heal may leave a milder link fault. No other command shares its tick.
    remaining = {(tick, SpanKind.FAULTS) for tick, _ in heal_commands(run)}
    spans = commanded_spans(run)
    started = (Fault.of(span) for span in spans if (span.first_tick, span.kind) not in remaining)
    late = [fault for fault in (*started, *outages(run)) if _is_late(run, fault)]
    if not late:
        return None
    names = fault_list(run, late, CAUSES_MAX)
    return f"the run ended too soon to show the effect of {names}; {FIX}"


def _is_late(run: Trajectory, fault: Fault) -> bool:
    needed_s = UNDECIDED_S if fault.end_tick >= run.end_tick else LATE_S
    needed_ticks = round(needed_s * min(1.0 / run.tick_s, run.end_tick / FULL_RUN_S))
    return fault.first_tick >= run.end_tick - needed_ticks


def undecided_joint_lines(run: Trajectory) -> Iterator[tuple[str, str]]:
    """Yield each joint to which rule 2 applies, with its line."""
    for board in supporting_joints(run.scenario):
        undriven_s = len(undriven_rows(run, board)) * run.tick_s
        if 0.0 < undriven_s < UNDECIDED_S and abs(run.rates_rad_s[-1, board]) > CREEP_RAD_S:
            joint = run.joints[board]
            line = f"{joint} was not driven for the last {undriven_s:.10g} s, too short to show"
            yield joint, f"{line} whether the body stands without it; {FIX}"
