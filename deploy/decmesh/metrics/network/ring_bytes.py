"""The label of an election's bytes with spare links.

`decmesh.recording.election_traffic` counts each frame with the copies of a healthy ring. A fault
leaves fewer frames to copy, and only a replay of the relays gives the sizes that were sent.
"""

from protocol.robot.scenario import Scenario

RING_LABEL = "as in a healthy ring"
TRUE_SIZES = "decmesh log --frames --json has the true sizes"
RING_NOTE = (
    f"election bytes are counted {RING_LABEL}, and can be twice the true ones during a fault;"
    f" {TRUE_SIZES}"
)


def assumes_healthy_ring(scenario: Scenario, measure: str = "bytes_per_election") -> bool:
    """Return whether a measure needs the label. The frames of step boards count as they are."""
    has_relays = bool(scenario.spare_links) and not scenario.has_step_boards
    return has_relays and scenario.election.enabled and measure.endswith("bytes_per_election")
