"""The warnings and notes about link faults that an external program must inject itself."""

from collections.abc import Container, Iterable, Iterator

from decmesh.metrics.injected.link_history import LinkHistory
from decmesh.metrics.injected.lost_events import LostEvent
from decmesh.recording.ignored_faults import IgnoredFault
from protocol.counts import counted
from protocol.robot.events import PERFECT, Event, LinkCommand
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
    return LostEvent(f"the faults of link {link} {finding}; {fix}, {EXAMPLE}", joint=receiver)


def unchecked_fault_notes(
    scenario: Scenario, events: Iterable[tuple[int, Event]], substituted: Container[str] = ()
) -> Iterator[str]:
    """Yield a note for each program that gets link faults which its receipts cannot show."""
    if not (programs := [joint for joint in scenario.rig.commands if joint not in substituted]):
        return
    history = LinkHistory(scenario)
    for tick, event in events:
        if isinstance(event, LinkCommand) and tick < scenario.run.ticks:
            history.apply(tick, event)
    for joint in programs:
        board = scenario.joints.index(joint)
        senders = scenario.adjacency[board]
        states = {link for sender in senders for *_, link in history.states((sender, board))}
        if scenario.realtime is not None and states - {PERFECT}:
            reason = "realtime mode cannot check that it does; a lockstep run can"
        elif any(link.duplicate for link in states):
            reason = "its receipts cannot show duplicates; the other faults are checked"
        else:
            continue
        yield f"the program of {joint} must inject link faults itself, and {reason}"
