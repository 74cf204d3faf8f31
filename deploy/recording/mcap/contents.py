"""What is in an MCAP file of ours: its messages as they are, in the order of the file.

Rule 1: nothing is decoded here but the container: chunks, their checksums, channels, schemas.
Rule 2: whatever a damaged file comes to is one of `DAMAGE`.
Rule 3: a length that a file states is believed only if that much can be: no record is longer than
        what is left of the file, and a chunk unpacks to no more than `CHUNK_BYTES_MAX`.
"""

import os
import struct
import zlib
from collections.abc import Container, Iterator
from io import BytesIO
from typing import IO, Any, NamedTuple

import msgspec
from mcap.data_stream import ReadDataStream
from mcap.exceptions import McapError
from mcap.opcode import Opcode
from mcap.records import Channel, Chunk, McapRecord, Message, Schema
from mcap.records import Metadata as MetadataRecord
from mcap.stream_reader import StreamReader
from zstandard import ZstdDecompressor, ZstdError, frame_content_size

from deploy.upgrade.mcap1 import NEW_METADATA, OLD_FORMAT, MessageUpgrade
from plant_server.spool.spool import check_version
from protocol.wire.frames import VERSION, ProtocolError

FORMAT = "4"
"""Of what is on the channels; another one cannot be read."""
METADATA, FACTS = "decmesh", "facts"
"""Names of the metadata: what the file is, and facts of the run."""
WIRE = "wire"
"""Which of the former says what version of the wire the frames are of."""
CHUNK_BYTES_MAX = 64 << 20
"""Of a chunk, unpacked. Ours are of 1 MiB, or of one message that is longer."""
BOMB_BYTES_MIN, BOMB_RATIO_MIN = 8 << 20, 1000
"""Of a chunk of ours a byte becomes ten; one that becomes so large, and so much larger, is none."""
DAMAGE = (
    McapError,
    ProtocolError,
    ZstdError,
    msgspec.MsgspecError,
    struct.error,
    AssertionError,
    AttributeError,
    LookupError,
    OverflowError,
    RecursionError,
    TypeError,
    ValueError,
)
"""What reading a damaged file can come to."""
_RECORD = struct.Struct("<BQH")
"""Head of a record in a chunk: kind, length and, of a message, its channel."""
_MESSAGE = struct.Struct("<BQHIQQ")
"""The whole head of a message: then its sequence and its two times."""
_RECORD_HEAD_BYTES = 9


class Content(NamedTuple):
    """A message as it is in the file."""

    kind: str
    """Name of its schema."""
    topic: str
    data: bytes
    time_ns: int


Metadata = dict[str, str]
"""What a file says of itself."""


class NoRecordingError(ValueError):
    """An MCAP file that is none of ours, not whole, or not of this format; says why."""


class Registry:
    """What has been registered in a file so far."""

    def __init__(self, kinds: Container[str] | None = None) -> None:
        self.channels: dict[int, tuple[str, str]] = {}
        """Kind and topic of each channel, by its number."""
        self.wanted: set[int] = set()
        """Channels with messages of the kinds that are asked for."""
        self._kinds = kinds
        self._names: dict[int, str] = {}

    def take(self, record: Schema | Channel) -> None:
        """Know one more."""
        if isinstance(record, Schema):
            self._names[record.id] = record.name
            return
        kind = self._names[record.schema_id]
        self.channels[record.id] = kind, record.topic
        if self._kinds is None or kind in self._kinds:
            self.wanted.add(record.id)


class BoundedFile:
    """A file of which no more is asked than there is left of it."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self._left = os.fstat(file.fileno()).st_size

    def read(self, length: int) -> bytes:
        """Read so many bytes. Raises ValueError if there are not so many."""
        if length > self._left:
            raise ValueError(f"{length} bytes are to follow, and {self._left} are left")
        self._left -= length
        return self._file.read(length)


class _Records(StreamReader):
    """The records of a file but for the indexes of its chunks, which are half of the time to read.

    Who reads a file from its beginning to its end needs none of them.
    """

    def _read_record(self, opcode: int, length: int) -> McapRecord | None:
        if opcode == Opcode.MESSAGE_INDEX:
            self._stream.read(length)
            return None
        return super()._read_record(opcode, length)


def contents(file: IO[bytes], kinds: Container[str] | None = None) -> Iterator[Metadata | Content]:
    """Give the file's own metadata and all of its messages, in the order of the file.

    Raises one of `DAMAGE`.
    """
    registry, upgrade = Registry(kinds), None
    for part in parts(file, registry):
        if isinstance(part, dict):
            if part["format"] == OLD_FORMAT:
                upgrade = MessageUpgrade()
                part.update(NEW_METADATA)
            yield _described(part)
            continue
        for number, data, time_ns in messages(part, registry):
            kind, topic = registry.channels[number]
            if upgrade is None:
                yield Content(kind, topic, data, time_ns)
                continue
            for new_topic, new in upgrade.convert(kind, topic, data):
                moved = "decmesh.HeardFrame" if new_topic.endswith("/heard") else ""
                yield Content(kind if new_topic == topic else moved, new_topic, new, time_ns)


def parts(file: IO[bytes], registry: Registry) -> Iterator[Metadata | bytes]:
    """Give the file's own metadata, and its chunks for `messages`. Raises one of `DAMAGE`."""
    bounded: Any = BoundedFile(file)
    for record in _Records(bounded, emit_chunks=True, validate_crcs=True).records:
        if isinstance(record, MetadataRecord):
            if record.name == METADATA:
                yield record.metadata
        elif isinstance(record, Chunk):
            yield unpacked(record)
        elif isinstance(record, Schema | Channel):
            registry.take(record)
        elif isinstance(record, Message):  # A chunk of its own, of a file that has none.
            size = _MESSAGE.size - _RECORD_HEAD_BYTES + len(record.data)
            head = Opcode.MESSAGE, size, record.channel_id, record.sequence
            yield _MESSAGE.pack(*head, record.log_time, record.publish_time) + record.data


def unpacked(chunk: Chunk) -> bytes:
    """What is in a chunk. Raises ValueError or ZstdError."""
    size, packed = chunk.uncompressed_size, chunk.data
    bomb = size > BOMB_BYTES_MIN and size > BOMB_RATIO_MIN * len(packed)
    if size > CHUNK_BYTES_MAX or bomb:
        raise ValueError(f"a chunk of {len(packed)} bytes is to unpack to {size}")
    match chunk.compression:
        case "":
            data = packed
        case "zstd":
            if frame_content_size(packed) not in (size, -1):
                raise ValueError("a chunk unpacks to another size than it says")
            data = ZstdDecompressor().decompress(packed, max_output_size=size)
        case other:
            raise ValueError(f"a chunk is compressed by {other[:16]!r}")
    if chunk.uncompressed_crc not in (0, zlib.crc32(data)):
        raise ValueError("the checksum of a chunk is another")
    return data


def _described(metadata: Metadata) -> Metadata:
    """The file's own word for what it is. Raises `NoRecordingError` for another version of it."""
    try:
        check_version("recording format", int(metadata["format"]), int(FORMAT))
        check_version("wire version", int(metadata.get(WIRE, "1")), VERSION)
    except ValueError as error:
        raise NoRecordingError(error) from error
    return metadata


def messages(chunk: bytes, registry: Registry) -> Iterator[tuple[int, bytes, int]]:
    """Walk through a chunk: the messages that are wanted, each with the number of its channel.

    The library's own way takes four times as long. Raises one of `DAMAGE`.
    """
    unpack, wanted, size, at = _RECORD.unpack_from, registry.wanted, len(chunk), 0
    while at < size:
        opcode, length, number = unpack(chunk, at)
        start, at = at, at + _RECORD_HEAD_BYTES + length
        if at > size:
            raise ValueError("a record is longer than its chunk")
        if opcode == Opcode.MESSAGE:
            if number in wanted:
                yield (
                    number,
                    chunk[start + _MESSAGE.size : at],
                    _MESSAGE.unpack_from(chunk, start)[4],
                )
            elif number not in registry.channels:
                raise ValueError(f"a message is on channel {number}, which there is not")
        elif opcode in (Opcode.CHANNEL, Opcode.SCHEMA):
            kind = Channel if opcode == Opcode.CHANNEL else Schema
            registry.take(
                kind.read(ReadDataStream(BytesIO(chunk[start + _RECORD_HEAD_BYTES : at])))
            )
