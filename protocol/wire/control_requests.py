"""What a terminal asks the plant of a running robot: how it is, or to do something to it.

Rule: asking again is harmless. Whoever gets no answer sends the same bytes again, and a plant that
      has carried the request out already gives the same answer again.
"""

import re
from typing import Annotated, Any, NamedTuple

import msgspec
from msgspec import Meta, Struct

from protocol.robot.events import LAST_TICKS_MAX
from protocol.wire.fields import field
from protocol.wire.frames import CRC_BYTES, VERSION, ProtocolError, Reason, seal, unseal

STATUS, EVENTS = "status", "events"
NUMBER_MAX = 2**63 - 1
PACE_MIN, PACE_MAX = 1e-3, 1e3
GO_ON = -1
ATTACH_BYTES_MAX = 1900
"""An `attach` request carries a module, so it alone may exceed the size of a frame."""
_ATTACH = re.compile(rb'\x93%c(?:\xd9.|\xda..)\["attach",' % VERSION, re.DOTALL)
"""The start of such a request of this version."""


class PaceOrder(
    Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag="pace", omit_defaults=True
):
    """Let the body's time go otherwise by that of the wall, in lockstep.

    It happens to nobody's clock but the user's: no tick of the run is any different, so it is no
    event, and is recorded nowhere.
    """

    pace: Annotated[float, Meta(ge=PACE_MIN, le=PACE_MAX)] | None = None
    """Seconds of the body in a second of the wall, at most; None: as before."""
    hold_after_ticks: Annotated[int, Meta(ge=GO_ON, le=10**9)] | None = None
    """Stand still after so many more ticks; `GO_ON`: do not; None: as before."""


class TimedOrder(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag="for"):
    """Apply a `link` or `unplug` command, and restore the earlier state after a number of ticks.

    The plant records the command and the one that ends it as ordinary events.
    """

    ticks: Annotated[int, Meta(ge=1, le=LAST_TICKS_MAX)]
    command: list[Any]
    """The command as `[tag, field, ...]`."""


class StopOrder(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag="stop"):
    """End the run after its last completed tick, with the termination reason `stopped`."""


class TerminalRequest(NamedTuple):
    """A request, sealed like a frame: one flat array that begins with its version."""

    version: Annotated[int, field("protocol version of the client")]
    request: Annotated[str, field("`status`, `events`, or a command as JSON")]
    number: Annotated[
        int,
        field(
            "random request identifier, unchanged in a retransmission",
            ge=0,
            le=NUMBER_MAX,
        ),
    ]


_decode = msgspec.msgpack.Decoder(TerminalRequest).decode


def encode_terminal_request(request: str, number: int) -> bytes:
    """Write a request, CRC-32 included; one of more than a frame holds is refused by the plant."""
    return seal(msgspec.msgpack.encode(TerminalRequest(VERSION, request, number)))


def decode_terminal_request(payload: bytes) -> TerminalRequest:
    """Parse a request of this version. Raises `ProtocolError`."""
    body = payload[:-CRC_BYTES]
    attaches = len(payload) <= ATTACH_BYTES_MAX and _ATTACH.match(body) and seal(body) == payload
    version, *_ = (VERSION,) if attaches else unseal(payload)
    if version != VERSION:
        detail = f"this plant uses protocol version {VERSION}, not {str(version)[:20]}"
        raise ProtocolError(Reason.VERSION, detail)
    try:
        return _decode(body)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise ProtocolError(Reason.MALFORMED, f"not a request: {error}") from error
