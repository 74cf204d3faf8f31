"""The warning about link faults that an external program must inject itself."""

from decmesh.metrics.injected.lost_events import LostEvent
from decmesh.recording.ignored_faults import IgnoredFault
from protocol.counts import counted
from protocol.robot.scenario import Scenario

EXAMPLE = "as FaultModel in hip_board.py does"


def ignored_fault_warning(scenario: Scenario, fault: IgnoredFault) -> LostEvent:
    """Return the warning about a link whose faults a program did not inject."""
    sender, receiver, frames, tick = fault
    link = "-".join(sorted((sender, receiver), key=scenario.joints.index))
    at = f"at {tick * scenario.run.tick_s:.3f} s"
    if frames:
        finding = (
            f"were not all applied on {receiver}: its program used {counted(frames, 'frame')} from"
            f" {sender} that they drop or delay, first {at}"
        )
        fix = "the program must inject link faults itself"
    else:
        finding = (
            f"were not tested on {receiver}: they began {at}, but its program reported no frame"
            f" from {sender} since"
        )
        fix = "the program must inject link faults itself and report its frames in heard_mask"
    return LostEvent(
        f"the faults of link {link} {finding}", joint=receiver, advice=f"{fix}, {EXAMPLE}"
    )
