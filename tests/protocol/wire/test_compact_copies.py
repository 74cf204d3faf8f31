"""Compact frames with copies: vectors, limits and damaged input."""

from collections import Counter

import pytest

from protocol.wire.copies import copies_bytes_max, pack_copy, split_copies, unpack_copy
from protocol.wire.frames import (
    FRAME_BYTES_MAX,
    NO_TICK,
    LinkFrame,
    ProtocolError,
    Reason,
    decode,
    encode_link,
    seal,
)
from protocol.wire.link_frame import BODY_VALUES
from tests.protocol.wire.ring_vectors import FRAMES, VECTORS, damaged_frames


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["about"])
def test_the_vectors_of_the_specification(vector):
    frame = decode(LinkFrame, payload := bytes.fromhex(vector["frame"]))
    assert (frame.tick, frame.body_heard_tick) == (vector["tick"], vector["body_heard_tick"])
    assert encode_link(frame, compact=True) == payload
    copies = split_copies(frame.copies, frame.tick, compact=True)
    for (header, copy), expected in zip(copies, vector["records"], strict=True):
        original = unpack_copy(header, copy, compact=True)
        assert [*header, *original[BODY_VALUES][: header.values]] == expected
        original = original._replace(body_heard_tick=header.heard_tick)
        assert pack_copy(header[:2], original, header.flags, compact=True) == copy


@pytest.mark.parametrize("payload", FRAMES, ids=len)
def test_a_frame_has_only_one_valid_length(payload):
    """CAN-FD pads frames, so the bytes before the CRC must give its position."""
    padded = payload[:-4] + bytes(20)
    for size in {*range(1, len(padded))} - {len(payload) - 4}:
        with pytest.raises(ProtocolError):
            decode(LinkFrame, seal(padded[:size]))


@pytest.mark.parametrize("sample_tick", [1000, NO_TICK])
def test_the_longest_frame_fills_the_limit_of_a_bus(sample_tick):
    room = copies_bytes_max(compact=True, has_sample=sample_tick != NO_TICK)
    frame = decode(LinkFrame, FRAMES[0])._replace(
        sample_tick=sample_tick, felt=1, copies=bytes(room)
    )
    sizes = [
        len(encode_link(frame._replace(payload=(1.0,) * numbers, roll_tick=roll), compact=True))
        for numbers in range(5)
        for roll in (1000, NO_TICK)
    ]
    assert max(sizes) == FRAME_BYTES_MAX


def test_a_damaged_frame_is_decoded_or_rejected():
    reasons = Counter()
    for payload in damaged_frames(3000):
        try:
            frame = decode(LinkFrame, payload)
            for header, copy in split_copies(frame.copies, frame.tick, compact=True):
                reasons[None if unpack_copy(header, copy, compact=True) else Reason.RANGE] += 1
        except ProtocolError as error:
            reasons[error.reason] += 1
    assert set(reasons) == {None, Reason.SIZE, Reason.MALFORMED, Reason.RANGE}
