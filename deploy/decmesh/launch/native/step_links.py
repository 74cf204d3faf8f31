"""The receivers of step boards as tables for the C code, and back."""

# ruff: noqa: SLF001 - the C code continues from their private state

from collections.abc import Iterator, Sequence
from struct import Struct
from typing import Any, NamedTuple

from decmesh.launch.native.user_frames import FRAME_ROW, frame_row
from module_agent.firmware.links.link_model import FrameDelivery
from module_agent.step.receiver import UserFrameReceiver, _Batch
from protocol.wire.frames import Reason
from protocol.wire.user_frames import UserFrame, UserFrames

ON_BUS = -(2**63)
FLIGHT_HEAD = Struct("9q")
"""Link, due tick or `ON_BUS`, the message's `heard_tick` and number of frames, the mask of those
that are unconsumed, and the draw: corrupt, copies and their two delays."""
FLIGHT_ROW = Struct(FLIGHT_HEAD.format + FRAME_ROW.format)
"""A frame that a receiver holds until the bus delivers it, or a copy that is due later."""
NO_FRAME = UserFrame(0, b"", 0)


class LinkRow(NamedTuple):
    """A receiver without its frames. The counts are those since the export."""

    in_burst: bool = False
    newest_tick: int = 0
    unheard_ticks: int = 0
    corrupt: int = 0
    overflowed: int = 0


def is_in_step(receiver: UserFrameReceiver, tick: int, incarnation: int) -> bool:
    """Return whether a receiver has only its present neighbour's message of the previous tick."""
    if not incarnation:
        return not receiver._waiting
    expected = {(tick - 1, incarnation)}
    return receiver.incarnation == incarnation and receiver._waiting.keys() == expected


def link_row(receiver: UserFrameReceiver) -> LinkRow:
    """Return the state of a receiver."""
    return LinkRow(receiver.link._in_burst, receiver.newest_tick, receiver.unheard_ticks)


def flight_rows(receiver: UserFrameReceiver, link: int) -> Iterator[bytes]:
    """Yield the frames that a receiver can still consume."""
    for batch in receiver._held.values():
        for index in range(len(batch.message.frames) if batch.on_bus else 0):
            if batch.on_bus >> index & 1:
                yield _flight_row(receiver, link, ON_BUS, batch, index)
    for due_tick, copies in receiver._late.items():
        for batch, index in copies:
            yield _flight_row(receiver, link, due_tick, batch, index)


def _flight_row(
    receiver: UserFrameReceiver, link: int, due_tick: int, batch: _Batch, index: int
) -> bytes:
    message, (late_ticks, flipped_bit) = batch.message, batch.deliveries[index]
    state = message.heard_tick, len(message.frames), batch.unconsumed
    draw = flipped_bit is not None, len(late_ticks), *(*late_ticks, 0, 0)[:2]
    frame = message.frames[index] if message.frames else NO_FRAME
    head = FLIGHT_HEAD.pack(link, due_tick, *state, *draw)
    return head + frame_row(message.tick, receiver.link.sender, index, frame)


def import_link(receiver: UserFrameReceiver, row: LinkRow, tick: int) -> None:
    """Update a receiver to the start of a tick, except for its frames."""
    receiver.link._in_burst = bool(row.in_burst)
    receiver.newest_tick, receiver.unheard_ticks = row.newest_tick, row.unheard_ticks
    receiver.rejected += {Reason.CORRUPT: row.corrupt, Reason.SIZE: row.overflowed}
    receiver._consumed_tick = tick - 2
    receiver._waiting.clear()
    receiver._held.clear()
    receiver._late.clear()


def import_message(receiver: UserFrameReceiver, message: UserFrames) -> None:
    """Give a receiver its neighbour's message of the last tick."""
    receiver._waiting[message.tick, message.incarnation] = message, b""


def import_flights(
    receiver: UserFrameReceiver, rows: Sequence[tuple[Any, ...]], ready_ns: int
) -> None:
    """Give a receiver its rows of `FLIGHT_ROW`. Frames that are done become placeholders."""
    batches: dict[int, _Batch] = {}
    for row in rows:
        _, due_tick, heard_tick, count, unconsumed, corrupt, copies, *late_ticks = row[:9]
        tick, _, index, identifier, size, data = row[9:]
        if (batch := batches.get(tick)) is None:
            head = receiver.run_id, receiver.incarnation, tick, heard_tick
            deliveries = [FrameDelivery(())] * (count or 1)
            batch = _Batch(UserFrames(*head, (NO_FRAME,) * count), deliveries, 0, unconsumed)
            batches[tick] = batch
        if frames := batch.message.frames:
            frame = UserFrame(identifier, data[:size], ready_ns)
            frames = (*frames[:index], frame, *frames[index + 1 :])
            batch.message = batch.message._replace(frames=frames)
        batch.deliveries[index] = FrameDelivery(tuple(late_ticks[:copies]), 0 if corrupt else None)
        if due_tick == ON_BUS:
            batch.on_bus |= 1 << index
            receiver._held[tick] = batch
        else:
            receiver._late.setdefault(due_tick, []).append((batch, index))
