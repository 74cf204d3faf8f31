"""Encoding of the mailbox through which the emulator and a firmware exchange records.

`module_agent/c/mcu/mailbox.h` is the firmware's side, and deploy/docs/reference/firmware.md
describes both.
"""

import struct
from collections.abc import Iterable
from enum import IntEnum
from typing import NamedTuple

MAILBOX_SYMBOL = "decmesh_mailbox"
MAILBOX_VERSION = 1
MAILBOX_BYTES_MIN = 1024

HEADER = struct.Struct("<III")
"""Version, owner, and the size of the records that follow."""
RECORD_HEADER = struct.Struct("<BBH")
"""Kind, link, and the size of the payload, which is padded to a multiple of four bytes."""
HOST, FIRMWARE = 0, 1
"""The owners: only the owner may access the records."""


class RecordKind(IntEnum):
    """The content of a record."""

    BOARD_FILE = 1
    ADMISSION = 2
    OBSERVATION = 3
    LINK_FRAME = 4
    REJECTED = 5
    TORQUE = 6
    ERROR = 7


class MailboxRecord(NamedTuple):
    """One item of a request or reply. `link` is a position in the board's list of neighbours."""

    kind: int
    link: int
    payload: bytes


def pack_records(records: Iterable[MailboxRecord]) -> bytes:
    """Encode records for the mailbox."""
    return b"".join(
        RECORD_HEADER.pack(kind, link, len(payload)) + payload + bytes(-len(payload) % 4)
        for kind, link, payload in records
    )


def unpack_records(data: bytes) -> list[MailboxRecord]:
    """Decode records. One that extends beyond `data` is cut short."""
    records, offset = [], 0
    while offset + RECORD_HEADER.size <= len(data):
        kind, link, size = RECORD_HEADER.unpack_from(data, offset)
        offset += RECORD_HEADER.size
        records.append(MailboxRecord(kind, link, data[offset : offset + size]))
        offset += size + -size % 4
    return records
