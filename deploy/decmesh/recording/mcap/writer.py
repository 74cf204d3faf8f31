"""A fast MCAP writer for many small messages, byte-identical to the library's writer.

The library creates an object and makes seven writes per message, which is a fifth of the time
needed for a recording of 100,000 messages. This writer packs the headers and indexes of many
messages as arrays, and uses the library's classes for the other records. A test compares the files
at the same compression level.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from struct import Struct
from typing import IO
from zlib import crc32

import numpy as np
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
from numpy.typing import ArrayLike, NDArray

from decmesh.tabular.columns import Integers

CHUNK_BYTES = 1024 * 1024
LEVEL = 1
"""Zstd level. It makes these messages smaller than the library's level 3 does, in little over half
the time.
"""
_RECORD_FIELDS = [("opcode", "u1"), ("length", "<u8")]
_MESSAGE_FIELDS = [("channel", "<u2"), ("sequence", "<u4"), ("log_ns", "<u8"), ("sent_ns", "<u8")]
_HEADER = np.dtype(_RECORD_FIELDS + _MESSAGE_FIELDS)
_MESSAGE_HEAD_BYTES = np.dtype(_MESSAGE_FIELDS).itemsize
_CHANNELS_MAX = 2**16 - 1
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
        self._first_channels: dict[str, int] = {}
        self._counters = [0]
        """By channel number, the first channel of its topic, which counts the topic's messages."""
        self._sequences = np.zeros(_CHANNELS_MAX + 1, np.int64)
        self._index: list[NDArray[np.uint64]] = []
        """Channel, log time and offset of the messages in this chunk, in parts of shape (M, 3)."""
        self._ended: tuple[Callable[[], Chunk], NDArray[np.uint64]] | None = None
        """The chunk before this one, which is being compressed, and its index."""
        self._counts: defaultdict[int, int] = defaultdict(int)
        self._write(MCAP0_MAGIC)
        self._write(_serialised(Header("", library)))

    def add_metadata(self, name: str, metadata: dict[str, str]) -> None:
        """Write a metadata record, which can be read without scanning the messages."""
        self._write_ended_chunk()
        offset = self._file.tell()
        record = _serialised(Metadata(name=name, metadata=metadata))
        self._write(record)
        self._metadata.append(MetadataIndex(offset=offset, length=len(record), name=name))

    def add_schema(self, name: str, data: bytes) -> int:
        """Register a JSON schema and return its number."""
        self._schemas.append(Schema(len(self._schemas) + 1, data, "jsonschema", name))
        self._chunk += _serialised(self._schemas[-1])
        return len(self._schemas)

    def add_channel(self, topic: str, schema: int) -> int:
        """Register a channel of JSON messages and return its number.

        The channels of one topic share their sequence numbers.
        """
        number = len(self._channels) + 1
        self._counters.append(self._first_channels.setdefault(topic, number))
        self._channels.append(Channel(number, topic, "json", {}, schema))
        self._chunk += _serialised(self._channels[-1])
        return number

    def add_messages(self, channels: ArrayLike, times_ns: ArrayLike, data: Sequence[bytes]) -> None:
        """Add messages in the given order, each with its channel number and log time."""
        if not data:
            return
        headers, sizes = np.empty(len(data), _HEADER), np.fromiter(map(len, data), np.int64)
        headers["opcode"], headers["length"] = Opcode.MESSAGE, _MESSAGE_HEAD_BYTES + sizes
        headers["channel"] = channels
        headers["sequence"] = self._next_sequences(headers["channel"])
        headers["log_ns"] = headers["sent_ns"] = np.asarray(times_ns, np.uint64)
        parts = [b""] * (2 * len(data))
        parts[::2], parts[1::2] = headers.view(f"V{_HEADER.itemsize}").tolist(), data
        starts, first = np.append(0, np.cumsum(_HEADER.itemsize + sizes)), 0
        while first < len(data):
            offsets = starts[first:] + (len(self._chunk) - starts[first])
            # A chunk ends with the first message that makes it too long.
            count = 1 + int(offsets[1:-1].searchsorted(CHUNK_BYTES, "right"))
            added = headers[first : first + count]
            columns = added["channel"], added["log_ns"], offsets[:count].astype(np.uint64)
            self._index.append(np.stack(columns, axis=1))
            self._chunk += b"".join(parts[2 * first : 2 * (first + count)])
            first += count
            if len(self._chunk) > CHUNK_BYTES:
                self._end_chunk()

    def finish(self) -> None:
        """Write the last chunk and the summary."""
        if self._index:
            self._end_chunk()
        self._write_ended_chunk()
        self._write(_serialised(DataEnd(self._crc)))
        self._write_summary()

    def _next_sequences(self, channels: NDArray[np.uint16]) -> Integers:
        """Count the messages of each topic, and return the sequence number of each message."""
        counters = np.array(self._counters, np.uint16)[channels]
        order = counters.argsort(kind="stable")
        grouped, sequences = counters[order], np.empty(len(order), np.int64)
        ranks = np.arange(len(order)) - grouped.searchsorted(grouped)
        sequences[order] = self._sequences[grouped] + ranks
        counts = np.bincount(counters)
        self._sequences[: len(counts)] += counts
        return sequences

    def _write(self, data: bytes) -> None:
        self._crc = crc32(data, self._crc)
        self._file.write(data)

    def _end_chunk(self) -> None:
        """Compress the chunk in a thread, which does not need the GIL, while the next is filled."""
        self._write_ended_chunk()
        index = np.concatenate(self._index)
        self._ended = _in_background(partial(self._compressed, self._chunk, index[:, 1])), index
        self._chunk, self._index = bytearray(), []

    def _compressed(self, data: bytearray, times_ns: NDArray[np.uint64]) -> Chunk:
        first_ns, last_ns = int(times_ns.min()), int(times_ns.max())
        return Chunk("zstd", self._compress(data), last_ns, first_ns, crc32(data), len(data))

    def _write_ended_chunk(self) -> None:
        if self._ended is None:
            return
        (compressed, index), self._ended = self._ended, None
        chunk, start = compressed(), self._file.tell()
        first_ns, last_ns = chunk.message_start_time, chunk.message_end_time
        record = _serialised(chunk)
        self._write(record)
        index_start, offsets = self._file.tell(), {}
        for channel, entries in _by_channel(index):
            self._counts[channel] += len(entries)
            offsets[channel], size = self._file.tell(), entries.nbytes
            head = _INDEX.pack(Opcode.MESSAGE_INDEX, 6 + size, channel, size)
            self._write(head + entries.astype("<u8").tobytes())
        self._spans_ns.append((first_ns, last_ns))
        self._chunk_indexes += _serialised(
            ChunkIndex(
                chunk_length=len(record),
                chunk_start_offset=start,
                compression="zstd",
                compressed_size=len(chunk.data),
                message_end_time=last_ns,
                message_index_length=self._file.tell() - index_start,
                message_index_offsets=offsets,
                message_start_time=first_ns,
                uncompressed_size=chunk.uncompressed_size,
            )
        )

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


def _in_background(work: Callable[[], Chunk]) -> Callable[[], Chunk]:
    """Start `work` in a thread, if one is available; return a function that waits for its result.

    The thread ends with the work, because a process with several threads cannot fork.
    """
    thread = ThreadPoolExecutor(1, "compression")
    try:
        return thread.submit(work).result
    except RuntimeError:
        return work
    finally:
        thread.shutdown(wait=False)


def _by_channel(index: NDArray[np.uint64]) -> list[tuple[int, NDArray[np.uint64]]]:
    """Return each channel with its log times and offsets, in the order of first appearance."""
    channels = index[:, 0].astype(np.uint16)
    order = channels.argsort(kind="stable")
    groups = np.split(order, 1 + np.flatnonzero(np.diff(channels[order])))
    groups.sort(key=lambda rows: rows[0])
    return [(int(channels[rows[0]]), index[rows, 1:]) for rows in groups]


def _serialised(*records: McapRecord) -> bytes:
    builder = RecordBuilder()
    for record in records:
        record.write(builder)
    return bytes(builder.end())
