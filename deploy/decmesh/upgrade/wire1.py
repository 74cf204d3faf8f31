"""Conversion of frames between wire version 1 and the current version.

Torque, end, stall and fault frames differ only in the version number. Link frames lack the
accelerations and forces, timing frames have two fixed neighbour slots, and traces are flat arrays.
Every function raises `ProtocolError` for an invalid frame.
"""

from collections.abc import Sequence
from typing import Any

import msgspec

from protocol.wire.frames import (
    CRC_BYTES,
    KINDS,
    VERSION,
    LinkFrame,
    ProtocolError,
    Reason,
    TorqueFrame,
    decode,
    encode,
    seal,
    unseal,
)
from protocol.wire.timing import TickTiming, Timing
from protocol.wire.trace import HeardFrame, TakenFrames, TickTrace, Trace
from protocol.wire.trace_differences import TraceWriter, accumulate_deltas

OLD_VERSION = 1
LINK_FIELDS = (
    *("run_id", "incarnation", "tick", "heard_tick", "epoch", "round", "urgency", "candidate"),
    *("sample_tick", "lower_link_rad", "lower_link_rad_s", "mass_kg"),
    *("com_x_m", "com_y_m", "com_x_m_s", "com_y_m_s"),
)
_ADDED_LINK_FIELDS: dict[str, Any] = {
    name: 0 if name == "felt" else 0.0
    for name in LinkFrame._fields
    if name not in (*LINK_FIELDS, *LinkFrame._field_defaults)
}
_TRACE_FIELDS = 8
"""Integers per loop iteration in a trace, before the two of each neighbour."""
_OldTiming = tuple[int, int, int, int, int, int, int, list[tuple[int, int, int, int, int]]]


def pack(kind: type, fields: Sequence[Any]) -> bytes:
    """Encode a wire-1 frame from its fields."""
    return seal(msgspec.msgpack.encode((OLD_VERSION, KINDS[kind], fields)))


def unpack(kind: type, payload: bytes) -> list[Any]:
    """Return the fields of a wire-1 frame."""
    (fields,) = _validate(_elements(kind, payload), tuple[list[Any]])
    return list(fields)


def upgrade_version(kind: type, payload: bytes) -> bytes:
    """Convert a frame whose layout is the same in both versions."""
    return seal(msgspec.msgpack.encode((VERSION, KINDS[kind], unpack(kind, payload))))


def upgrade_link(payload: bytes) -> bytes:
    """Convert a link frame, marking its accelerations and forces as unknown."""
    values = unpack(LinkFrame, payload)
    if len(values) != len(LINK_FIELDS):
        raise ProtocolError(Reason.MALFORMED, f"link frame with {len(values)} fields")
    frame = LinkFrame(**dict(zip(LINK_FIELDS, values, strict=True)), **_ADDED_LINK_FIELDS)
    return encode(frame)


def downgrade_link(payload: bytes) -> bytes:
    """Convert a current link frame to wire 1."""
    _, _, values = unseal(payload)
    frame = LinkFrame(*values)
    return pack(LinkFrame, [getattr(frame, name) for name in LINK_FIELDS])


def with_receipts_of(torque: bytes, links: Sequence[bytes]) -> bytes:
    """Replace the checksums in a current torque frame with those of `links`."""
    frame = decode(TorqueFrame, torque)
    receipts = tuple(
        receipt._replace(sent_crc=int.from_bytes(link[-CRC_BYTES:], "little"))
        for receipt, link in zip(frame.links, links, strict=True)
    )
    return encode(frame._replace(links=receipts))


def upgrade_timing(payload: bytes, neighbours: int) -> Timing:
    """Decode a timing frame. The result may be too long for one current frame."""
    *head, entries = _validate(unpack(Timing, payload), _OldTiming)
    ticks = tuple(TickTiming._make((*entry[:3], entry[3:][:neighbours])) for entry in entries)
    return Timing._make((*head, ticks))


def upgrade_trace(payload: bytes) -> list[bytes]:
    """Convert a trace or a forwarded link frame. A full trace needs two current frames."""
    if unseal(payload)[1:2] == (KINDS[HeardFrame],):
        *head, link = _validate(_elements(HeardFrame, payload), tuple[int, int, int, bytes])
        fields = (*head, upgrade_link(link))
        return [seal(msgspec.msgpack.encode((VERSION, KINDS[HeardFrame], fields)))]
    elements = _elements(Trace, payload)
    run_id, incarnation, links = _validate(elements[:3], tuple[int, int, int])
    numbers, size = _validate(elements[3:], list[int]), _TRACE_FIELDS + 2 * links
    if links not in (0, 1, 2) or not numbers or len(numbers) % size:
        raise ProtocolError(Reason.MALFORMED, f"trace of {len(numbers)} values, {links} links")
    steps = tuple(
        _trace_entry(numbers[start : start + size]) for start in range(0, len(numbers), size)
    )
    writer = TraceWriter(run_id=run_id, incarnation=incarnation, links=links)
    return list(filter(None, [*map(writer.add, accumulate_deltas(steps)), writer.flush()]))


def _trace_entry(numbers: list[int]) -> TickTrace:
    fixed, links = numbers[:_TRACE_FIELDS], numbers[_TRACE_FIELDS:]
    return TickTrace._make((*fixed, tuple(map(TakenFrames, links[::2], links[1::2]))))


def _elements(kind: type, payload: bytes) -> tuple[Any, ...]:
    """Return the array elements that follow the version and the kind."""
    elements = unseal(payload)
    if elements[0] != OLD_VERSION:
        raise ProtocolError(Reason.VERSION, f"version {elements[0]!r}, expected {OLD_VERSION}")
    if elements[1:2] != (KINDS[kind],):
        raise ProtocolError(Reason.MALFORMED, f"expected a {kind.__name__} frame")
    return elements[2:]


def _validate(values: Any, layout: Any) -> Any:
    try:
        return msgspec.convert(values, layout)
    except msgspec.ValidationError as error:
        raise ProtocolError(Reason.MALFORMED, str(error)) from error
