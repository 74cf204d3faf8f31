"""The packets on the serial line. `c/step/serial/serial.c` is the other side.

A packet is a kind, a session, a sequence number, a body and a CRC-32, all little-endian. It lies
between two `FLAG` bytes and contains none, as in HDLC, so a receiver resynchronises after garbage.
"""

from collections.abc import Iterator
from enum import IntEnum
from struct import Struct
from typing import NamedTuple
from zlib import crc32

FLAG, ESCAPE = b"\x7e", b"\x7d"
ESCAPED_FLAG, ESCAPED_ESCAPE = b"\x7d\x5e", b"\x7d\x5d"
HEAD = Struct("<BII")
CRC_BYTES = 4
ENCODED_BYTES_MAX = 16 << 10
"""More than the largest packet, with every byte escaped."""


class Kind(IntEnum):
    """The meaning of a packet. The chip's kinds have the top bit set, so an echo is no reply."""

    HELLO = 1
    """Start a session. A chip that has already stepped resets instead of replying."""
    STEP = 2
    CONFIGURED_STEP = 3
    """A step whose inputs follow a new `decmesh_config`."""
    IDENTITY = 0x81
    """The reply to `HELLO`: the protocol version, the source and the layout of the structs."""
    OUTPUTS = 0x82
    TEXT = 0x83
    BOOTED = 0x84
    """The chip has no session. It is sent after a reset, and in reply to any step."""
    CORRUPT = 0x85
    """A step of the chip's session was invalid or out of sequence."""
    CRASHED = 0x86


class Packet(NamedTuple):
    """A request or a reply."""

    kind: int
    session: int
    """A number other than 0 that the host chooses for each start."""
    sequence: int
    """The number of the step in its session, from 1."""
    body: bytes = b""


def encode(packet: Packet) -> bytes:
    """Return a packet as it is sent."""
    content = HEAD.pack(*packet[:3]) + packet.body
    content += crc32(content).to_bytes(CRC_BYTES, "little")
    return FLAG + content.replace(ESCAPE, ESCAPED_ESCAPE).replace(FLAG, ESCAPED_FLAG) + FLAG


class Decoder:
    """Finds the valid packets in a stream of bytes."""

    def __init__(self) -> None:
        self._unfinished = b""

    def feed(self, data: bytes) -> Iterator[Packet]:
        """Return the packets that these bytes complete."""
        *pieces, rest = (self._unfinished + data).split(FLAG)
        self._unfinished = rest[:ENCODED_BYTES_MAX]
        return filter(None, map(_decode, pieces))


def _decode(piece: bytes) -> Packet | None:
    plain = piece.replace(ESCAPED_FLAG, FLAG).replace(ESCAPED_ESCAPE, ESCAPE)
    content, crc = plain[:-CRC_BYTES], int.from_bytes(plain[-CRC_BYTES:], "little")
    if len(content) < HEAD.size or crc32(content) != crc:
        return None
    kind, session, sequence = HEAD.unpack_from(content)
    return Packet(kind, session, sequence, content[HEAD.size :])
