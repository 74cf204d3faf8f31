"""The events on the bus in consecutive ticks, as tables."""

from collections.abc import Iterable
from itertools import islice
from typing import NamedTuple

from plant_server.body.table import layout, pack, unpack
from plant_server.bus.links import BusLayout
from plant_server.bus.robot_bus import BusStatus, BusTick
from plant_server.bus.scheduler import BROADCAST, NO_LINK, BusFrame, Transmission


class BusTickRow(NamedTuple):
    """The load of a tick, and its number of rows in the other two tables."""

    load: float
    settled: int
    transmissions: int


class SettledRow(NamedTuple):
    """A frame whose `BusStatus` became known. Links are numbered in order of priority."""

    link: int
    sent_tick: int
    status: int


class TransmissionRow(NamedTuple):
    """A `Transmission`. Background traffic has `NO_LINK`, and a user frame its sender as link."""

    line: int
    start_ns: int
    end_ns: int
    link: int
    size_bytes: int
    ready_ns: int


class BusLog:
    """The bus in consecutive ticks after warm-up."""

    def __init__(self, bus: BusLayout) -> None:
        self._links = list(bus.sizes)
        senders = [(board, BROADCAST) for board in range(len(bus.adjacency))]
        self._sources = senders if bus.user_frames else self._links
        self.tick_rows, self.settled, self.transmissions = b"", b"", b""

    def extend(self, tick_rows: bytes, settled: bytes, transmissions: bytes) -> None:
        """Append the tables of further ticks."""
        self.tick_rows += tick_rows
        self.settled += settled
        self.transmissions += transmissions

    def append(self, tick: BusTick) -> None:
        """Append a tick of the Python bus."""
        number = {link: i for i, link in enumerate(self._links)}
        source = {link: i for i, link in enumerate(self._sources)}
        settled = [
            SettledRow(number[link], sent_tick, status.value)
            for (link, sent_tick), status in tick.settled.items()
        ]
        transmissions = [
            TransmissionRow(line, start_ns, end_ns, NO_LINK, 0, 0)
            if frame is None
            else TransmissionRow(line, start_ns, end_ns, source[frame[:2]], *frame[2:4])
            for line, start_ns, end_ns, frame in tick.transmissions
        ]
        totals = BusTickRow(tick.load, len(settled), len(transmissions))
        self.tick_rows += pack(BusTickRow, [totals])
        self.settled += pack(SettledRow, settled)
        self.transmissions += pack(TransmissionRow, transmissions)

    def ticks(self) -> list[BusTick]:
        """Return every tick as `RobotBus.step` does, without the content of user frames."""
        settled = iter(unpack(SettledRow, self.settled))
        sent = iter(unpack(TransmissionRow, self.transmissions))
        return [
            self._tick(row.load, islice(settled, row.settled), islice(sent, row.transmissions))
            for row in unpack(BusTickRow, self.tick_rows)
        ]

    def last(self) -> BusTick | None:
        """Return the last tick; None if there is none."""
        if not self.tick_rows:
            return None
        (row,) = unpack(BusTickRow, _tail(self.tick_rows, layout(BusTickRow).size))
        settled = _tail(self.settled, row.settled * layout(SettledRow).size)
        sent = _tail(self.transmissions, row.transmissions * layout(TransmissionRow).size)
        return self._tick(row.load, unpack(SettledRow, settled), unpack(TransmissionRow, sent))

    def _tick(
        self, load: float, settled: Iterable[SettledRow], sent: Iterable[TransmissionRow]
    ) -> BusTick:
        statuses = {(self._links[link], tick): BusStatus(status) for link, tick, status in settled}
        return BusTick(statuses, [self._transmission(row) for row in sent], load)

    def _transmission(self, row: TransmissionRow) -> Transmission:
        frame = None
        if row.link != NO_LINK:
            frame = BusFrame(*self._sources[row.link], row.size_bytes, row.ready_ns)
        return Transmission(row.line, row.start_ns, row.end_ns, frame)


def _tail(table: bytes, size: int) -> bytes:
    return table[len(table) - size :]
