"""The broadcast of step boards as tables for the C code, and back."""

from collections.abc import Iterator
from struct import Struct
from typing import NamedTuple

from decmesh.launch.native.step_links import ON_BUS
from decmesh.launch.native.user_frames import FRAME_ROW, frame_row
from plant_server.bus.broadcast import Broadcast, Passage
from plant_server.bus.links import BusLayout
from plant_server.bus.scheduler import Link
from protocol.robot.events import LinkParameters
from protocol.robot.structure import NEIGHBOURS_MAX
from protocol.wire.user_frames import UserFrame

PASSAGE_HEAD = Struct("6q")
"""Receiver, line, due tick or `ON_BUS`, and the number of copies with their two delays."""
PASSAGE_ROW = Struct(PASSAGE_HEAD.format + FRAME_ROW.format)
CABLE_ROW = Struct(f"2q{len(LinkParameters._fields)}d")
"""The line of a directed cable, whether it is in a loss burst, and its faults."""


class BroadcastTables(NamedTuple):
    """The state of a `Broadcast`. Without one, both tables are empty."""

    passages: bytearray
    cables: bytearray
    """By sender, and by the receiver's place among its neighbours."""


def export_broadcast(broadcast: Broadcast, layout: BusLayout) -> BroadcastTables:
    """Pack the state before a tick is opened."""
    cables = bytearray(len(layout.adjacency) * NEIGHBOURS_MAX * CABLE_ROW.size)
    for link, line, offset in _cable_rows(layout):
        model = broadcast.cables.models[link]
        CABLE_ROW.pack_into(cables, offset, line, model.in_burst, *model.parameters)
    rows = (_passage_row(*entry) for entry in broadcast.export_passages())
    return BroadcastTables(bytearray().join(rows), cables)


def import_broadcast(
    broadcast: Broadcast, layout: BusLayout, tables: BroadcastTables, ready_ns: int
) -> None:
    """Update the bursts and the frames under way after some ticks."""
    for link, _, offset in _cable_rows(layout):
        in_burst = CABLE_ROW.unpack_from(tables.cables, offset)[1]
        broadcast.cables.models[link].in_burst = bool(in_burst)
    broadcast.import_passages(_passages(tables.passages, ready_ns))


def _cable_rows(layout: BusLayout) -> Iterator[tuple[Link, int, int]]:
    """Yield each directed cable with its line and the offset of its row."""
    for index, line in enumerate(layout.lines):
        for sender, receiver in line.links:
            row = sender * NEIGHBOURS_MAX + layout.adjacency[sender].index(receiver)
            yield (sender, receiver), index, row * CABLE_ROW.size


def _passage_row(due_tick: int | None, passage: Passage) -> bytes:
    sender, tick, place, line, receiver, late_ticks, frame = passage
    due = ON_BUS if due_tick is None else due_tick
    head = PASSAGE_HEAD.pack(receiver, line, due, len(late_ticks), *(*late_ticks, 0)[:2])
    return head + frame_row(tick, sender, place, frame)


def _passages(table: bytearray, ready_ns: int) -> Iterator[tuple[int | None, Passage]]:
    for row in PASSAGE_ROW.iter_unpack(table):
        receiver, line, due_tick, copies, *late_ticks = row[:6]
        tick, sender, place, identifier, size, data = row[6:]
        frame = UserFrame(identifier, data[:size], ready_ns)
        passage = Passage(sender, tick, place, line, receiver, tuple(late_ticks[:copies]), frame)
        yield None if due_tick == ON_BUS else due_tick, passage
