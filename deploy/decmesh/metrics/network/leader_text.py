"""The words for the boards and the reason of an overlap or a gap, which all outputs share."""

from collections.abc import Sequence
from itertools import pairwise

from decmesh.metrics.network.leader_causes import Relation, StretchCause
from decmesh.metrics.network.leader_count import Stretch
from protocol.counts import all_names, counted
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

HAND_OVER = "during a normal change of leader"
STAGGERED = "as the boards decided at different times"
WITHOUT_FAULT = {
    Relation.LOST_LEADER: "because the leader stopped driving its joint",
    Relation.FAILED_ELECTION: "because an election failed",
}


def cause_text(cause: StretchCause, stretch: Stretch) -> str:
    """Return a clause that gives the reason for a stretch; empty if none is known."""
    relation, fault = cause
    if relation is Relation.HAND_OVER:
        return STAGGERED if stretch.is_overlap else HAND_OVER
    if fault is None:
        return WITHOUT_FAULT.get(relation, "")
    name = fault.name_during(stretch.ticks)
    if relation is not Relation.COINCIDENCE:
        return f"caused by {name}"
    has_ended = stretch.ticks.start >= fault.end_tick - fault.skew_ticks
    return f"{'just after' if has_ended else 'during'} the fault ({name})"


def boards_text(scenario: Scenario, boards: Sequence[int], named_max: int = 2) -> str:
    """Name a few boards, or the ends of a chain. Count any others."""
    names = [scenario.joints[board] for board in boards]
    if len(names) <= named_max:
        return all_names(names)
    is_chain = set(pairwise(boards)) <= set(all_pairs(scenario.adjacency))
    return f"{names[0]} to {names[-1]}" if is_chain else counted(len(names), "board")
