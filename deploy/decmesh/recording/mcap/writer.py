"""A fast MCAP writer for many small messages, byte-identical to the library's writer.

The library creates an object and makes seven writes per message, which is a fifth of the time
needed for a recording of 100,000 messages. This writer packs a message in one call and uses the
library's classes for the other records. A test compares the files at the same compression level.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import count
from struct import Struct
from typing import IO
from zlib import crc32

import zstandard
from mcap.data_stream import RecordBuilder
from mcap.opcode import Opcode
from mcap.records import (
    Channel,
    Chunk,
    ChunkIndex,
    DataEnd,
    Footer,
    Header,
    McapRecord,
    Metadata,
    MetadataIndex,
    Schema,
    Statistics,
    SummaryOffset,
)
from mcap.writer import MCAP0_MAGIC

CHUNK_BYTES = 1024 * 1024
LEVEL = 1
"""Zstd level. It makes these messages smaller than the library's level 3 does, in little over half
the time.
"""
_MESSAGE = Struct("<BQHIQQ")
_MESSAGE_HEAD_BYTES = 22
_MESSAGE_OPCODE = int(Opcode.MESSAGE)
_INDEX = Struct("<BQHI")
_FOOTER = Struct("<BQQQ")


class MessageWriter:
    """Writes one file from header to footer. Add a channel before its messages."""

    def __init__(self, file: IO[bytes], *, library: str, level: int = LEVEL) -> None:
        self._compress = zstandard.ZstdCompressor(level).compress
        self._file = file
        self._crc = 0
        self._schemas: list[Schema] = []
        self._channels: list[Channel] = []
        self._metadata: list[MetadataIndex] = []
        self._chunk_indexes = bytearray()
        """Kept encoded, because an hour of recording has about 16,000."""
        self._spans_ns: list[tuple[int, int]] = []
        self._chunk = bytearray()
        self._numbers: dict[str, tuple[int, Iterator[int]]] = {}
        """Channel number and the topic's sequence counter, by key."""
        self._index: defaultdict[int, list[int]] = defaultdict(list)
        """Alternating log times and offsets of the messages in this chunk, by channel."""
        self._counts: defaultdict[int, int] = defaultdict(int)
        self._write(MCAP0_MAGIC)
        self._write(_serialised(Header("", library)))

    def add_metadata(self, name: str, metadata: dict[str, str]) -> None:
        """Write a metadata record, which can be read without scanning the messages."""
        offset = self._file.tell()
        record = _serialised(Metadata(name=name, metadata=metadata))
        self._write(record)
        self._metadata.append(MetadataIndex(offset=offset, length=len(record), name=name))

    def add_schema(self, name: str, data: bytes) -> int:
        """Register a JSON schema and return its number."""
        self._schemas.append(Schema(len(self._schemas) + 1, data, "jsonschema", name))
        self._chunk += _serialised(self._schemas[-1])
        return len(self._schemas)

    def add_channel(self, topic: str, schema: int, key: str = "") -> int:
        """Register a channel of JSON messages and return its number.

        A second channel of a topic needs a `key`, which replaces the topic in `add_messages`.
        """
        number = len(self._channels) + 1
        self._numbers[key or topic] = number, self._numbers[topic][1] if key else count()
        self._channels.append(Channel(number, topic, "json", {}, schema))
        self._chunk += _serialised(self._channels[-1])
        return number

    def add_messages(self, time_ns: int, messages: Iterable[tuple[str, bytes]]) -> None:
        """Add messages of one time, each with its topic."""
        chunk, pack = self._chunk, _MESSAGE.pack
        for topic, data in messages:
            channel, sequence = self._numbers[topic]
            self._index[channel] += time_ns, len(chunk)
            length = _MESSAGE_HEAD_BYTES + len(data)
            chunk += pack(_MESSAGE_OPCODE, length, channel, next(sequence), time_ns, time_ns)
            chunk += data
            if len(chunk) > CHUNK_BYTES:
                self._end_chunk()

    def finish(self) -> None:
        """Write the last chunk and the summary."""
        if self._index:
            self._end_chunk()
        self._write(_serialised(DataEnd(self._crc)))
        self._write_summary()

    def _write(self, data: bytes) -> None:
        self._crc = crc32(data, self._crc)
        self._file.write(data)

    def _end_chunk(self) -> None:
        data, times = self._chunk, [time for index in self._index.values() for time in index[::2]]
        compressed = self._compress(data)
        first_ns, last_ns, start = min(times), max(times), self._file.tell()
        record = _serialised(Chunk("zstd", compressed, last_ns, first_ns, crc32(data), len(data)))
        self._write(record)
        index_start, offsets = self._file.tell(), {}
        for channel, entries in self._index.items():
            self._counts[channel] += len(entries) // 2
            offsets[channel] = self._file.tell()
            head = _INDEX.pack(
                Opcode.MESSAGE_INDEX, 6 + 8 * len(entries), channel, 8 * len(entries)
            )
            self._write(head + Struct(f"<{len(entries)}Q").pack(*entries))
        self._spans_ns.append((first_ns, last_ns))
        self._chunk_indexes += _serialised(
            ChunkIndex(
                chunk_length=len(record),
                chunk_start_offset=start,
                compression="zstd",
                compressed_size=len(compressed),
                message_end_time=last_ns,
                message_index_length=self._file.tell() - index_start,
                message_index_offsets=offsets,
                message_start_time=first_ns,
                uncompressed_size=len(data),
            )
        )
        self._chunk.clear()
        self._index.clear()

    def _write_summary(self) -> None:
        start, summary = self._file.tell(), bytearray()
        offsets: list[SummaryOffset] = []
        groups = {
            Opcode.SCHEMA: _serialised(*self._schemas),
            Opcode.CHANNEL: _serialised(*self._channels),
            Opcode.STATISTICS: _serialised(self._statistics()),
            Opcode.CHUNK_INDEX: bytes(self._chunk_indexes),
            Opcode.ATTACHMENT_INDEX: b"",
            Opcode.METADATA_INDEX: _serialised(*self._metadata),
        }
        for opcode, group in groups.items():
            offsets.append(SummaryOffset(opcode, start + len(summary), len(group)))
            summary += group
        offset_start = start + len(summary)
        summary += b"".join(map(_serialised, offsets))
        crc = crc32(_FOOTER.pack(Opcode.FOOTER, 20, start, offset_start), crc32(summary))
        self._file.write(summary + _serialised(Footer(start, offset_start, crc)) + MCAP0_MAGIC)

    def _statistics(self) -> Statistics:
        return Statistics(
            attachment_count=0,
            channel_count=len(self._channels),
            channel_message_counts=dict(self._counts),
            chunk_count=len(self._spans_ns),
            message_count=sum(self._counts.values()),
            message_end_time=max((last for _, last in self._spans_ns), default=0),
            message_start_time=min((first for first, _ in self._spans_ns), default=0),
            metadata_count=len(self._metadata),
            schema_count=len(self._schemas),
        )


def _serialised(*records: McapRecord) -> bytes:
    builder = RecordBuilder()
    for record in records:
        record.write(builder)
    return bytes(builder.end())
