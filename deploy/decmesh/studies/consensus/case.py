"""One network to measure, and the result of one of its elections."""

from typing import NamedTuple

from decmesh.studies.consensus.graphs import Topology, arc_table
from decmesh.studies.consensus.variants import MAX_CONSENSUS, Variant
from module_agent.firmware.superposition import BOARDS_MAX, Air


class ConsensusCase(NamedTuple):
    """One network to measure."""

    topology: Topology
    loss: float
    rounds: int
    """R."""
    epochs: int
    seed: int
    diameter: int
    """Rounds after which all agree, at the latest, without loss or delay."""
    watched_rounds: int
    air: Air | None = None
    """None: wires. Else a round is a pair of slots in which all speak at once."""
    variant: Variant = Variant()

    @property
    def network(self) -> str:
        """How people call it."""
        if self.air is None:
            return self.topology.name
        reach = self.topology.reach
        return f"air {'all' if reach >= BOARDS_MAX else reach}"

    @property
    def boards(self) -> int:
        """How many there are."""
        return self.topology.boards

    @property
    def period_ticks(self) -> int:
        """From the start of one epoch to that of the next."""
        return self.watched_rounds + 1

    @property
    def lossless_rounds(self) -> int:
        """Rounds in which a message crosses the network without loss, delay included.

        This is an upper bound if the arcs follow a schedule.
        """
        period = len(arc_table(self.topology).there)
        return self.diameter * (1 + -(-self.variant.delay_rounds // period) * period)

    @property
    def vectorised(self) -> bool:
        """Whether the protocol has an implementation with arrays."""
        return self.variant.protocol.name == MAX_CONSENSUS


class Epoch(NamedTuple):
    """What came of one epoch."""

    number: int
    agreed_round: int | None
    """After how many rounds all boards knew the maximum; None: not while it was watched."""
    enabled: int
    """Boards that took themselves for the maximum after R rounds."""
    wall_ms: float | None = None
    """Processes: from the first board's start of the epoch to the last one's knowing. Not of the
    first epoch."""
    messages: int | None = None
    """Messages sent in R rounds. This and the following are None where the case determines them."""
    bytes: int | None = None
    agreed_ticks: int | None = None
    decided_ticks: int | None = None
