"""The receivers of step boards as tables for the C code, and back."""

from collections.abc import Iterator, Sequence
from struct import Struct
from typing import Any

from decmesh.launch.native.user_frames import FRAME_ROW, frame_row
from module_agent.firmware.links.link_model import FrameDelivery
from module_agent.step.receiver import Flight, FrameBatch, UserFrameReceiver
from protocol.wire.user_frames import UserFrame, UserFrames

ON_BUS = -(2**63)
FLIGHT_HEAD = Struct("9q")
"""Link, due tick or `ON_BUS`, the message's `heard_tick` and number of frames, the mask of those
that are unconsumed, and the draw: corrupt, copies and their two delays."""
FLIGHT_ROW = Struct(FLIGHT_HEAD.format + FRAME_ROW.format)
"""A frame that a receiver holds until the bus delivers it, or a copy that is due later."""
NO_FRAME = UserFrame(0, b"", 0)


def flight_rows(receiver: UserFrameReceiver, link: int) -> Iterator[bytes]:
    """Yield the frames that a receiver can still consume."""
    for due_tick, batch, index in receiver.export_flights():
        yield _flight_row(receiver, link, ON_BUS if due_tick is None else due_tick, batch, index)


def _flight_row(
    receiver: UserFrameReceiver, link: int, due_tick: int, batch: FrameBatch, index: int
) -> bytes:
    message, (late_ticks, flipped_bit) = batch.message, batch.deliveries[index]
    state = message.heard_tick, len(message.frames), batch.unconsumed
    draw = flipped_bit is not None, len(late_ticks), *(*late_ticks, 0, 0)[:2]
    frame = message.frames[index] if message.frames else NO_FRAME
    head = FLIGHT_HEAD.pack(link, due_tick, *state, *draw)
    return head + frame_row(message.tick, receiver.link.sender, index, frame)


def flights_of(
    receiver: UserFrameReceiver, rows: Sequence[tuple[Any, ...]], ready_ns: int
) -> Iterator[Flight]:
    """Convert a receiver's rows of `FLIGHT_ROW`. Frames that are done become placeholders."""
    batches: dict[int, FrameBatch] = {}
    for row in rows:
        _, due_tick, heard_tick, count, unconsumed, corrupt, copies, *late_ticks = row[:9]
        tick, _, index, identifier, size, data = row[9:]
        if (batch := batches.get(tick)) is None:
            head = receiver.run_id, receiver.incarnation, tick, heard_tick
            deliveries = [FrameDelivery(())] * (count or 1)
            batch = FrameBatch(UserFrames(*head, (NO_FRAME,) * count), deliveries, 0, unconsumed)
            batches[tick] = batch
        if frames := batch.message.frames:
            frame = UserFrame(identifier, data[:size], ready_ns)
            frames = (*frames[:index], frame, *frames[index + 1 :])
            batch.message = batch.message._replace(frames=frames)
        batch.deliveries[index] = FrameDelivery(tuple(late_ticks[:copies]), 0 if corrupt else None)
        yield None if due_tick == ON_BUS else due_tick, batch, index
