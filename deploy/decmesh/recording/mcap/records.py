"""The binary layout of MCAP records.

A record is an opcode, a length and its fields. Integers are little-endian. Strings and maps begin
with their length in bytes. Readers ignore bytes after the last known field.

The `mcap` library is not used, because it requires `lz4`, which has no wheel for Python 3.15.
"""

from collections.abc import Mapping
from enum import IntEnum
from struct import Struct, pack
from typing import NamedTuple, Self

RECORD_HEAD = Struct("<BQ")
"""Opcode and length."""


class Opcode(IntEnum):
    """The kinds of records that decmesh reads or writes."""

    HEADER = 1
    FOOTER = 2
    SCHEMA = 3
    CHANNEL = 4
    MESSAGE = 5
    CHUNK = 6
    MESSAGE_INDEX = 7
    CHUNK_INDEX = 8
    ATTACHMENT_INDEX = 10
    STATISTICS = 11
    METADATA = 12
    METADATA_INDEX = 13
    SUMMARY_OFFSET = 14
    DATA_END = 15


def record(opcode: Opcode, *fields: bytes) -> bytes:
    """Encode a record from its encoded fields."""
    return b"".join((RECORD_HEAD.pack(opcode, sum(map(len, fields))), *fields))


def prefixed(data: bytes) -> bytes:
    """Encode bytes with their length."""
    return pack("<I", len(data)) + data


def string(text: str) -> bytes:
    """Encode a string."""
    return prefixed(text.encode())


def string_map(entries: Mapping[str, str]) -> bytes:
    """Encode a map of strings."""
    return prefixed(b"".join(string(key) + string(value) for key, value in entries.items()))


def channel_map(entries: Mapping[int, int]) -> bytes:
    """Encode a count or file offset per channel number."""
    return prefixed(b"".join(pack("<HQ", *entry) for entry in entries.items()))


class FieldReader:
    """Reads the fields of one record in order. An invalid field raises `ValueError`."""

    def __init__(self, content: bytes) -> None:
        self._content, self._offset = content, 0

    def integer(self, size: int) -> int:
        """Read an unsigned integer of `size` bytes."""
        return int.from_bytes(self._read(size), "little")

    def prefixed(self, length_size: int = 4) -> bytes:
        """Read a length, and then that many bytes."""
        return self._read(self.integer(length_size))

    def string(self) -> str:
        """Read a string."""
        return self.prefixed().decode()

    def string_map(self) -> dict[str, str]:
        """Read a map of strings."""
        size = self.integer(4)
        end, entries = self._offset + size, {}
        while self._offset < end:
            key = self.string()
            entries[key] = self.string()
        return entries

    def _read(self, size: int) -> bytes:
        start, self._offset = self._offset, self._offset + size
        if self._offset > len(self._content):
            raise ValueError(f"a field of {size} bytes exceeds its record")
        return self._content[start : self._offset]


class Chunk(NamedTuple):
    """Compressed records, with the time span of their messages."""

    first_ns: int
    last_ns: int
    uncompressed_size: int
    uncompressed_crc: int
    compression: str
    data: bytes

    @classmethod
    def decode(cls, content: bytes) -> Self:
        """Decode the content of a chunk record, without decompressing it."""
        fields = FieldReader(content)
        first_ns, last_ns, size, crc = map(fields.integer, (8, 8, 8, 4))
        return cls(first_ns, last_ns, size, crc, fields.string(), fields.prefixed(8))

    def encode(self) -> bytes:
        """Return the whole record."""
        return record(
            Opcode.CHUNK,
            pack("<QQ", self.first_ns, self.last_ns),
            pack("<QI", self.uncompressed_size, self.uncompressed_crc),
            string(self.compression),
            pack("<Q", len(self.data)),
            self.data,
        )
