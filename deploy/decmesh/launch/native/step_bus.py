"""The bus of step boards as tables for the C code, and back."""

from collections.abc import Iterator
from struct import Struct
from typing import NamedTuple

from decmesh.launch.native.user_frames import FRAME_ROW, frame_row
from plant_server.body.table import pack, unpack
from plant_server.bus.broadcast import Arrival
from plant_server.bus.robot_bus import BusRules, LineState, LinkTally, tally_values
from plant_server.bus.scheduler import BROADCAST, ArbiterState, BusFrame
from plant_server.bus.user_bus import PendingFrame, UserBus, UserBusState, line_settings
from plant_server.native.transfer import fragment_table
from protocol.robot.structure import NEIGHBOURS_MAX
from protocol.wire.user_frames import UserFrame

QUEUED_HEAD = Struct("4q")
"""The line, the mask and the two flags of a `PendingFrame`."""
QUEUED_ROW = Struct(QUEUED_HEAD.format + FRAME_ROW.format)
TALLY_ROW = Struct("9q")
"""The number of a link or sender, and its `LinkTally`."""


class PortRow(NamedTuple):
    """The connection of a board to a line, with a mask of its neighbours on that line."""

    line: int
    board: int
    routes: int


class UserBusTables(NamedTuple):
    """The tables of a fixed size, in the order of `take_fixed` in C."""

    senders: bytearray
    routes: bytearray
    rules: bytearray
    fragments: bytearray
    lines: bytearray
    arbiters: bytearray
    ports: bytearray


def export_user_bus(bus: UserBus) -> tuple[bytearray, ...]:
    """Pack the pending frames and the last tick's arrivals, followed by the `UserBusTables`."""
    state = bus.export_user_state()
    return _queued_table(bus, state), pack(Arrival, state.arrivals), *_fixed_tables(bus, state)


def import_user_bus(
    bus: UserBus, tables: UserBusTables, queued: bytearray, arrivals: bytearray, ticks: range
) -> None:
    """Update the bus after it has run for some ticks."""
    senders = {row[0]: LinkTally(*row[1:]) for row in TALLY_ROW.iter_unpack(tables.senders)}
    tallies = {
        link: LinkTally(*TALLY_ROW.unpack_from(tables.routes, _route_offset(bus, link))[1:])
        for link in bus.tallies
    }
    arbiters, lines = unpack(ArbiterState, tables.arbiters), unpack(LineState, tables.lines)
    pending = _pending_frames(bus, queued)
    state = UserBusState(senders, tallies, arbiters, lines, pending, unpack(Arrival, arrivals))
    bus.import_user_state(state, ticks)


def _fixed_tables(bus: UserBus, state: UserBusState) -> UserBusTables:
    routes = bytearray(len(state.senders) * NEIGHBOURS_MAX * TALLY_ROW.size)
    for number, (link, tally) in enumerate(state.tallies.items()):
        TALLY_ROW.pack_into(routes, _route_offset(bus, link), number, *tally_values(tally))
    senders = (
        TALLY_ROW.pack(board, *tally_values(tally)) for board, tally in state.senders.items()
    )
    return UserBusTables(
        bytearray().join(senders),
        routes,
        pack(BusRules, [bus.rules]),
        fragment_table(line_settings(bus.layout.settings)),
        pack(LineState, state.lines),
        pack(ArbiterState, state.arbiters),
        pack(PortRow, _port_rows(bus)),
    )


def _queued_table(bus: UserBus, state: UserBusState) -> bytearray:
    table = bytearray()
    for *head, frame in state.pending:
        assert frame.user is not None
        table += QUEUED_HEAD.pack(*head)
        table += frame_row(frame.ready_ns // bus.tick_ns, frame.sender, frame.place, frame.user)
    return table


def _port_rows(bus: UserBus) -> Iterator[PortRow]:
    for index, line in enumerate(bus.layout.lines):
        routes = dict.fromkeys(line.senders, 0)
        for link in line.links:
            routes[link[0]] |= 1 << bus.place_of(link)
        yield from (PortRow(index, board, mask) for board, mask in routes.items())


def _pending_frames(bus: UserBus, queued: bytearray) -> list[PendingFrame]:
    pending, ready_ns = [], bus.rules.ready_ns
    for line, mask, dropped, is_ending, *row in QUEUED_ROW.iter_unpack(queued):
        tick, sender, place, identifier, size, data = row
        user = UserFrame(identifier, data[:size], ready_ns)
        frame = BusFrame(sender, BROADCAST, size, tick * bus.tick_ns + ready_ns, user, place)
        pending.append(PendingFrame(line, mask, dropped, is_ending, frame))
    return pending


def _route_offset(bus: UserBus, link: tuple[int, int]) -> int:
    return (link[0] * NEIGHBOURS_MAX + bus.place_of(link)) * TALLY_ROW.size
