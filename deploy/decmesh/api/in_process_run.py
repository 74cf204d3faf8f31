"""The data that a `Robot` passes to its `Result`."""

from collections.abc import Sequence
from typing import NamedTuple

from decmesh.recording.trajectory import Trajectory
from plant_server.native.block import Block
from plant_server.session.record import TickRecord
from plant_server.spool.spool import Spool
from protocol.robot.scenario import ScenarioEvent


class InProcessRun(NamedTuple):
    """A run whose native ticks stay in arrays until a recording or its digest needs records."""

    without_ticks: Spool
    parts: Sequence[Block | TickRecord]
    """The blocks of the native loop and the ticks that Python ran, in order."""
    trajectory: Trajectory | None
    """None if it must be built from records."""
    unstarted: Sequence[ScenarioEvent] = ()
    """The events of `Robot.do` that have not started, in order. A recording lacks them."""

    def spool(self) -> Spool:
        """Return the run with a record for each tick."""
        records: list[TickRecord] = []
        for part in self.parts:
            records += part.records if isinstance(part, Block) else [part]
        return self.without_ticks._replace(ticks=records, walls=[None] * len(records))
