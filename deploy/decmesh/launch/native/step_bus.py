"""The bus of step boards as tables for the C code, and back."""

# ruff: noqa: SLF001 - the C code continues from its private state

from collections.abc import Sequence
from struct import Struct
from typing import NamedTuple

from decmesh.launch.native.transfer import fragment_table
from decmesh.launch.native.user_frames import FRAME_ROW, frame_row
from plant_server.body.table import pack, unpack
from plant_server.bus.robot_bus import BusRules, BusStatus, LineState, LinkTally, _tally_values
from plant_server.bus.scheduler import (
    BROADCAST,
    EXPORTED_NEVER_NS,
    ArbiterState,
    BusFrame,
    Delivery,
    PeriodicInterval,
)
from plant_server.bus.user_bus import UserBus, _Batch
from protocol.robot.structure import NEIGHBOURS_MAX
from protocol.wire.user_frames import UserFrame

QUEUED_HEAD = Struct("3q")
"""A mask of the neighbours that a frame counts for, whether another frame of its tick was dropped,
and whether it is on the line."""
QUEUED_ROW = Struct(QUEUED_HEAD.format + FRAME_ROW.format)
TALLY_ROW = Struct("9q")
"""The number of a link or sender, and its `LinkTally`."""


class DeliveryRow(NamedTuple):
    """An entry of a board's next `FrameOrder`."""

    receiver: int
    link: int
    age: int
    place: int


class UserBusTables(NamedTuple):
    """The tables of a fixed size, in the order of `take_fixed` in C."""

    senders: bytearray
    routes: bytearray
    rules: bytearray
    fragments: bytearray
    arbiter: bytearray
    lines: bytearray


def knows_boards(bus: UserBus, incarnations: Sequence[int]) -> bool:
    """Return whether the last tick of the bus had these boards."""
    return bus._incarnations == incarnations


def export_user_bus(bus: UserBus) -> UserBusTables:
    """Pack the state of the bus, except for its frames."""
    (line,) = bus._scheduler._lines
    background = line._background or PeriodicInterval(0, 0, 0)
    period_ns, next_ns = (
        min(time_ns, EXPORTED_NEVER_NS) for time_ns in (background.period_ns, line._background_ns)
    )
    times = line._now_ns, line._free_ns, next_ns
    arbiter = ArbiterState(0, 0, 0, period_ns, background.length_ns, 0, 0, 0, *times)
    routes = bytearray(len(bus.senders) * NEIGHBOURS_MAX * TALLY_ROW.size)
    for number, (link, tally) in enumerate(bus.tallies.items()):
        TALLY_ROW.pack_into(routes, _route_offset(bus, link), number, *_tally_values(tally))
    senders = (TALLY_ROW.pack(board, *_tally_values(tally)) for board, tally in bus.senders.items())
    return UserBusTables(
        bytearray().join(senders),
        routes,
        pack(BusRules, [bus.rules]),
        fragment_table(bus.layout.settings),
        pack(ArbiterState, [arbiter]),
        pack(LineState, map(LineState, bus._busy_ns, bus._free_ns)),
    )


def export_queued(bus: UserBus) -> bytearray:
    """Pack the frames that are queued or on the line."""
    (line,), table = bus._scheduler._lines, bytearray()
    frames = [(frame, False) for queue in line.queues.values() for frame in queue]
    if line._ending is not None:
        frames.append((line._ending.frame, True))
    for frame, is_ending in frames:
        assert frame.user is not None
        tick = frame.ready_ns // bus.tick_ns
        batch = bus._batches[frame.sender][tick]
        routes = sum(1 << bus._link_indices[route.link] for route in batch.routes)
        table += QUEUED_HEAD.pack(routes, batch.status is BusStatus.DROPPED, is_ending)
        table += frame_row(tick, frame.sender, frame.place, frame.user)
    return table


def export_deliveries(bus: UserBus) -> bytearray:
    """Pack the frames that the boards consume in the next tick."""
    orders = ((board, bus.order(board, b"")) for board in bus.senders)
    rows = (DeliveryRow(board, *entry) for board, order in orders for entry in order.frames)
    return pack(DeliveryRow, rows)


def import_user_bus(bus: UserBus, tables: UserBusTables, ticks: int) -> None:
    """Update the bus after it has run for some ticks, except for its frames."""
    (line,), (arbiter,) = bus._scheduler._lines, unpack(ArbiterState, tables.arbiter)
    bus.ticks += ticks
    line._now_ns, line._free_ns = arbiter.now_ns, arbiter.free_ns
    line._background_ns = arbiter.background_ns
    for board, *values in TALLY_ROW.iter_unpack(tables.senders):
        bus.senders[board] = LinkTally(*values)
    for route in bus._routes:
        _, *values = TALLY_ROW.unpack_from(tables.routes, _route_offset(bus, route.link))
        route.tally = bus.tallies[route.link] = LinkTally(*values)
    lines = unpack(LineState, tables.lines)
    bus._busy_ns, bus._free_ns = [row.busy_ns for row in lines], [row.free_ns for row in lines]


def import_frames(bus: UserBus, queued: bytearray, deliveries: bytearray) -> None:
    """Replace the frames that are under way. The times of the bus must be up to date."""
    (line,), ready_ns = bus._scheduler._lines, bus.rules.ready_ns
    line._ending = None
    for board in bus.senders:
        line.queues[board, BROADCAST].clear()
        bus._batches[board].clear()
        bus._delivered[board] = b""
    for mask, dropped, is_ending, *row in QUEUED_ROW.iter_unpack(queued):
        tick, sender, place, identifier, size, data = row
        user = UserFrame(identifier, data[:size], ready_ns)
        frame = BusFrame(sender, BROADCAST, size, tick * bus.tick_ns + ready_ns, user, place)
        if is_ending:
            line._ending = Delivery(frame, line._free_ns)
        else:
            line.queues[sender, BROADCAST].append(frame)
        if tick not in bus._batches[sender]:
            routes = bus._open_routes[sender]
            routes = [route for route in routes if mask >> bus._link_indices[route.link] & 1]
            status = BusStatus.DROPPED if dropped else BusStatus.DELIVERED
            bus._batches[sender][tick] = _Batch(routes, 0, status)
        bus._batches[sender][tick].unsettled += 1
    line._queued = sum(map(len, line.queues.values()))
    for receiver, *entry in unpack(DeliveryRow, deliveries):
        bus._delivered[receiver] += bytes(entry)


def _route_offset(bus: UserBus, link: tuple[int, int]) -> int:
    return (link[0] * NEIGHBOURS_MAX + bus._link_indices[link]) * TALLY_ROW.size
