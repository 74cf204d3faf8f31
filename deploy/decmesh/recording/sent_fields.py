"""The fields of a frame as plain values. The canonical form of a torque frame omits unused ones.

Digests and messages are made from this form, so it is decoded directly where possible.
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import repeat
from types import GenericAlias
from typing import Annotated, Any, Literal, get_type_hints

import msgspec

from protocol.robot.states import ON_WIRE
from protocol.wire.frames import (
    CRC_BYTES,
    KINDS,
    TORQUE_REQUIRED,
    VERSION,
    LinkUse,
    TorqueFrame,
    are_sealed,
    bodies,
    decode,
    encode_fields,
    is_long,
    is_sealed,
)
from protocol.wire.user_frames import SENT_MAX, UserFrame

SentFields = tuple[Any, ...]
STATE, COUNTER, COUNTED, RECEIPTS = map(
    TorqueFrame._fields.index, ("state", "counter", "counted", "links")
)
USER_FRAMES = TorqueFrame._fields.index("frames")
_HEAD = VERSION, KINDS[TorqueFrame]
_pack = msgspec.msgpack.Encoder().encode
_unpack = msgspec.msgpack.Decoder().decode


def _direct_decoder(length: int, last_type: Any = None) -> Any:
    """Return a decoder of valid torque frames with so many fields, and receipts without a size.

    If the last field is optional, `last_type` must exclude its unused value.
    """
    receipt = [*get_type_hints(LinkUse, include_extras=True).values()][:-1]
    fields = [*get_type_hints(TorqueFrame, include_extras=True).values()][:length]
    fields[STATE] = Literal[*map(int, ON_WIRE)]
    fields[RECEIPTS] = GenericAlias(tuple, (GenericAlias(tuple, (*receipt,)), ...))
    fields[-1] = last_type or fields[-1]
    head = [Literal[number] for number in _HEAD]
    frame = GenericAlias(tuple, (*head, GenericAlias(tuple, (*fields,))))
    return msgspec.msgpack.Decoder(frame).decode


_SomeFrames = Annotated[tuple[UserFrame, ...], msgspec.Meta(min_length=1, max_length=SENT_MAX)]
_DIRECT_DECODERS = (
    _direct_decoder(TORQUE_REQUIRED),
    _direct_decoder(USER_FRAMES + 1, _SomeFrames),
    _direct_decoder(TorqueFrame._fields.index("silent") + 1, Literal[1]),
)
"""For a built-in board, and for a step board with and without user frames."""
# The decoder skips the fields after those that a struct declares.
_Receipt = msgspec.defstruct("Receipt", LinkUse._fields[:1], array_like=True, gc=False)
_UpToReceipts = msgspec.defstruct(
    "UpToReceipts",
    [*TorqueFrame._fields[:RECEIPTS], ("links", GenericAlias(list, _Receipt))],
    array_like=True,
    gc=False,
)
_decode_receipts = msgspec.msgpack.Decoder(GenericAlias(tuple, (int, int, _UpToReceipts))).decode


def unchecked_fields(payloads: Iterable[bytes]) -> list[list[Any]]:
    """Return the fields of frames of any kind that are known to be valid and not compact."""
    return [fields for _version, _kind, fields in map(_unpack, bodies(payloads))]


def unchecked_masks(payloads: Iterable[bytes]) -> list[list[int] | None]:
    """Return each receipt's `heard_mask` in valid torque frames; None for an empty frame."""
    return [
        [receipt.heard_mask for receipt in _decode_receipts(body)[-1].links] if body else None
        for body in bodies(payloads)
    ]


def sent_fields(payload: bytes) -> SentFields | None:
    """Decode a torque frame; None if it is empty. Raises `ProtocolError`."""
    if not payload:
        return None
    for decode_directly in _DIRECT_DECODERS if is_sealed(payload) else ():
        try:
            fields: SentFields = decode_directly(payload[:-CRC_BYTES])[-1]
        except msgspec.DecodeError, UnicodeDecodeError:
            continue
        return fields
    frame = decode(TorqueFrame, payload)
    fields = frame.sent_fields()
    receipts = [receipt if receipt.sent_bytes else receipt[:-1] for receipt in frame.links]
    return (*fields[:RECEIPTS], tuple(receipts), *fields[RECEIPTS + 1 :])


def all_sent_fields(payloads: Sequence[bytes]) -> list[SentFields | None]:
    """Apply `sent_fields` to many frames. This is faster if all are valid and of one form."""
    for decode_directly in _DIRECT_DECODERS if are_sealed(payloads) else ():
        with suppress(msgspec.DecodeError, UnicodeDecodeError):
            return [fields for _, _, fields in map(decode_directly, bodies(payloads))]
    return [*map(sent_fields, payloads)]


def non_canonical_rows(payloads: Sequence[bytes], frames: Sequence[SentFields]) -> list[int]:
    """Return the positions of the frames that fail `is_canonical`."""
    if [*map(_pack, zip(*map(repeat, _HEAD), frames, strict=False))] == bodies(payloads):
        return []
    return [row for row, usual in enumerate(map(is_canonical, payloads, frames)) if not usual]


def is_canonical(payload: bytes, fields: SentFields) -> bool:
    """Return whether a frame is the usual encoding of its fields; msgpack allows several."""
    if _pack((*_HEAD, fields)) == payload[:-CRC_BYTES]:
        return True
    return is_long(payload) and encode_fields(TorqueFrame, fields) == payload
