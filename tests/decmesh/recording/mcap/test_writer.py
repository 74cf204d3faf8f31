"""Our writer of many small messages writes what the library's does, byte for byte."""

import random
from io import BytesIO

import pytest
from mcap.writer import Writer

from decmesh.recording.mcap.writer import CHUNK_BYTES, MessageWriter


@pytest.mark.parametrize("bytes_of_messages", [0, 3000, 3 * CHUNK_BYTES])
def test_the_files_are_equal(bytes_of_messages: int) -> None:
    """Without a message, in a chunk, and in several."""
    chance, ours, theirs = random.Random(5), BytesIO(), BytesIO()
    own, reference = (
        MessageWriter(ours, library="x", level=3),
        Writer(theirs, enable_data_crcs=True),
    )
    reference.start(library="x")
    for writer in (own, reference):
        writer.add_metadata("about", {"format": "1", "ticks": "7"})
    assert [own.add_schema(name, b"{}") for name in "ab"] == [
        reference.register_schema(name, "jsonschema", b"{}") for name in "ab"
    ]
    assert [own.add_channel(topic, 2) for topic in ("/x", "/y", "/never")] == [
        reference.register_channel(topic, "json", 2) for topic in ("/x", "/y", "/never")
    ]
    written, sequences = 0, {1: 0, 2: 0}
    while written < bytes_of_messages:
        channel, time_ns = chance.choice((1, 2)), chance.randrange(10**12)
        data = chance.randbytes(chance.randrange(500))
        own.add_messages(time_ns, [(("/x", "/y")[channel - 1], data)])
        reference.add_message(channel, time_ns, data, time_ns, sequences[channel])
        sequences[channel] += 1
        written += len(data)
    own.finish()
    reference.finish()
    assert ours.getvalue() == theirs.getvalue()
