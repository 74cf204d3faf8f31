"""The data that a `Robot` passes to its `Result`."""

from collections.abc import Sequence
from heapq import merge
from typing import NamedTuple

from decmesh.recording.trajectory import Trajectory
from module_agent.firmware.signal_buffer import SignalRows
from plant_server.native.block import Block
from plant_server.session.record import TickRecord
from plant_server.spool.spool import Spool
from protocol.robot.scenario import ScenarioEvent, run_id
from protocol.wire.frames import Report


class InProcessRun(NamedTuple):
    """A run whose native ticks stay in arrays until a recording or its digest needs records."""

    without_ticks: Spool
    parts: Sequence[Block | TickRecord]
    """The blocks of the native loop and the ticks that Python ran, in order."""
    trajectory: Trajectory | None
    """None if it must be built from records."""
    unstarted: Sequence[ScenarioEvent] = ()
    """The events of `Robot.do` that have not started, in order. A recording lacks them."""
    signal_rows: Sequence[tuple[int, SignalRows]] = ()
    """The signals that are not among the reports of `without_ticks`, each with its board."""

    def spool(self) -> Spool:
        """Return the run with a record for each tick."""
        records: list[TickRecord] = []
        for part in self.parts:
            records += part.records if isinstance(part, Block) else [part]
        spool = self.without_ticks
        run = run_id(spool.scenario.digest)
        signals = ((board, each) for board, rows in self.signal_rows for each in rows.reports(run))
        reports = merge(spool.reports, sorted(signals, key=_tick), key=_tick)
        return spool._replace(ticks=records, walls=[None] * len(records), reports=[*reports])


def _tick(entry: tuple[int, Report]) -> int:
    return entry[1].tick
