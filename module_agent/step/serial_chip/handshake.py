"""The start of a session: a chip in its initial state, with the expected layout and source."""

import os
from struct import Struct
from typing import NamedTuple

from module_agent.step.layout import CONFIG, CONFIG_BYTES, FRAME, LEG, READINGS, STATUS
from module_agent.step.serial_chip.line import Line, LineError
from module_agent.step.serial_chip.packets import Kind, Packet
from protocol.wire.user_frames import RECEIVED_MAX, SENT_MAX, USER_DATA_BYTES_MAX

VERSION = 1
IDENTITY = Struct("<III")
"""The protocol version, the source ID and the size of `decmesh_config`. The layout follows."""
CONFIG_SIZES = (CONFIG_BYTES, CONFIG_BYTES - LEG.size)
LAYOUT = Struct("<7If").pack(
    CONFIG.size,
    READINGS.size,
    STATUS.size,
    FRAME.size - USER_DATA_BYTES_MAX,
    USER_DATA_BYTES_MAX,
    RECEIVED_MAX,
    SENT_MAX,
    -1.2345678,
)
SOURCE_MACRO = "DECMESH_SOURCE_ID"
UNKNOWN_SOURCE = 0
START_S = 3.0
"""Time for a reset and a boot loader, in addition to the timeout of a step."""
FIRST_WAIT_S, LONGEST_WAIT_S = 0.05, 1.0
REPLY_BYTES = 128


class Session(NamedTuple):
    """The result of a handshake."""

    number: int
    names_source: bool
    config_bytes: int


def source_id(sha256: str) -> int:
    """Return the number by which firmware names the source with this hash."""
    return int(sha256[:8], 16) or 1


def start_session(line: Line, sha256: str, timeout_s: float) -> Session:
    """Restart the chip. Raises `LineError`."""
    identity = _greet(line, START_S + timeout_s)
    version, source, config_bytes = IDENTITY.unpack_from(identity.body.ljust(IDENTITY.size, b"\0"))
    if version != VERSION:
        raise LineError(
            f"the chip has protocol version {version} instead of {VERSION}; take serial.c from a"
            " new template, then build and flash the firmware"
        )
    if identity.body[IDENTITY.size :] != LAYOUT or config_bytes not in CONFIG_SIZES:
        raise LineError(
            "the chip's structs have another layout than the host's; take decmesh.h from a new"
            " template, then build and flash the firmware"
        )
    if source not in (UNKNOWN_SOURCE, source_id(sha256)):
        raise LineError(
            f"the chip's firmware was built from another source ({SOURCE_MACRO} is {source:#010x}"
            f" instead of {source_id(sha256):#010x}); build and flash it again"
        )
    return Session(identity.session, source != UNKNOWN_SOURCE, config_bytes)


def _greet(line: Line, limit_s: float) -> Packet:
    """Send `HELLO` until the latest one is answered, so that no further reply is under way."""
    waited_s, wait_s, has_noise = 0.0, FIRST_WAIT_S, False
    while waited_s < limit_s:
        session = int.from_bytes(os.urandom(4), "little") or 1
        line.request(Packet(Kind.HELLO, session, 0), wait_s, REPLY_BYTES)
        while (reply := line.receive()) is not None:
            if (reply.kind, reply.session, reply.sequence) == (Kind.IDENTITY, session, 0):
                return reply
        has_noise |= line.received_bytes > 0
        waited_s += wait_s
        wait_s = min(2 * wait_s, LONGEST_WAIT_S)
    if has_noise:
        raise line.transmission_error(
            "the chip sends no valid packet; check serial.baud, and that it has the serial firmware"
        )
    raise line.transmission_error(
        f"the chip did not answer within {limit_s:g} s; check the cable, serial.baud and the"
        " firmware, close any serial monitor, and reset the chip if it hangs"
    )
