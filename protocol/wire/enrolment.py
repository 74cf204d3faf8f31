"""Enrolment: a board's request for admission, and the plant's reply (S2).

The first five fields of a request have the same meaning in every version, so a plant can always
report a mismatch. For that reason both messages are flat arrays that start with the version, rather
than frames with a kind. They use the same codec as frames.

Requests are idempotent. A board repeats its request until it gets a reply, and again whenever
another of its links comes up.
"""

from enum import IntEnum
from typing import Annotated, Any, NamedTuple

import msgspec

from protocol.wire.fields import field, fields
from protocol.wire.frames import (
    FRAME_BYTES_MAX,
    VERSION,
    ProtocolError,
    Reason,
    checked_body,
    seal,
    truncate_text,
)


class EnrolmentVerdict(IntEnum):
    """The plant's decision. A rejected board exits with 10 + this number."""

    ACCEPTED = 0
    WRONG_VERSION = 1
    WRONG_RIG = 2
    UNKNOWN_JOINT = 3
    JOINT_TAKEN = 4
    OTHER_SCENARIO = 5
    RUN_OVER = 6
    UNSUITABLE_MODULE = 7


class EnrolmentRequest(NamedTuple):
    """A board's request for admission, with the parameters of its segment."""

    version: Annotated[int, field("protocol version of the board")]
    rig: Annotated[str, field("name of the rig")]
    joint: Annotated[str, field("name of the joint")]
    incarnation: Annotated[int, field("incarnation granted earlier; 0 after boot")]
    scenario_digest: Annotated[bytes, field("SHA-256 of the resolved scenario, 32 bytes")]
    boot: Annotated[
        int,
        field("random identifier of this boot, below 2**63, as in the `@alive` key"),
    ]
    links_up: Annotated[
        int, field("bit n: the publisher for the n-th neighbour has a matching subscriber")
    ]
    former_run: Annotated[
        int, field("run in which the board last completed a tick; 0: none since boot")
    ]
    mass_kg: Annotated[float, field("mass of the segment above the joint", unit="kg")]
    length_m: Annotated[float, field("segment length, joint to joint", unit="m")]
    com_m: Annotated[
        float, field("distance from the joint to the segment's centre of mass", unit="m")
    ]
    inertia_kg_m2: Annotated[
        float, field("moment of inertia about the centre of mass", unit="kg m²")
    ]
    features: Annotated[
        int, field("optional, omitted if 0; mask of the declared features (section 9)")
    ] = 0


class EnrolmentReply(NamedTuple):
    """The plant's reply. On rejection, `reason` gives the board's and the plant's values."""

    version: Annotated[int, field("protocol version of the plant")]
    verdict: Annotated[int, field("0: accepted; otherwise the cause of rejection")]
    reason: Annotated[
        str, field("explanation with the board's and the plant's values; empty when accepted")
    ]
    run_id: Annotated[int, field("run identifier to use in every frame")]
    incarnation: Annotated[int, field("incarnation to use in every frame; 0 when rejected")]


STABLE_FIELDS = 5
"""Number of leading fields of both messages that are the same in every version."""
_ZERO_TAIL = (0, 0, 0, 0.0, 0.0, 0.0, 0.0, 0)


def _prefix_decoder(message: type) -> Any:
    """Return a decoder for the stable fields that ignores any fields after them."""
    stable = [(declared.name, declared.type) for declared in fields(message)[:STABLE_FIELDS]]
    prefix = msgspec.defstruct(message.__name__, stable, array_like=True)
    return msgspec.msgpack.Decoder(prefix)


_encode = msgspec.msgpack.Encoder().encode
_request_decoder = msgspec.msgpack.Decoder(EnrolmentRequest)
_request_prefix_decoder, _reply_prefix_decoder = (
    _prefix_decoder(EnrolmentRequest),
    _prefix_decoder(EnrolmentReply),
)


def encode_enrolment(message: EnrolmentRequest | EnrolmentReply) -> bytes:
    """Encode a request or reply with its CRC-32, truncating a long reason."""
    if isinstance(message, EnrolmentReply):
        message = message._replace(reason=truncate_text(message.reason))
    omitted = isinstance(message, EnrolmentRequest) and not message.features
    payload = seal(_encode(message[:-1] if omitted else message))
    assert len(payload) <= FRAME_BYTES_MAX, f"an enrolment of {len(payload)} bytes"
    return payload


def decode_request(payload: bytes) -> EnrolmentRequest:
    """Parse a request. If it has another version, only the stable fields are read.

    Raises `ProtocolError`.
    """
    body = checked_body(payload)
    stable = _read(_request_prefix_decoder, body)
    if stable[0] != VERSION:
        return EnrolmentRequest._make((*stable, *_ZERO_TAIL))
    return EnrolmentRequest._make(_read(_request_decoder, body))


def decode_reply(payload: bytes) -> EnrolmentReply:
    """Parse a reply of any version. Raises `ProtocolError`."""
    return EnrolmentReply._make(_read(_reply_prefix_decoder, checked_body(payload)))


def _read(decoder: Any, body: bytes) -> tuple[Any, ...]:
    try:
        decoded = decoder.decode(body)
    except (msgspec.DecodeError, ValueError, OverflowError) as error:
        raise ProtocolError(Reason.MALFORMED, f"invalid enrolment message: {error}") from error
    return decoded if isinstance(decoded, tuple) else msgspec.structs.astuple(decoded)
