"""The direct decoding of a torque frame accepts the same frames, with the same values."""

from typing import Any

import pytest

from decmesh.recording.sent_fields import (
    RECEIPTS,
    STATE,
    all_sent_fields,
    is_canonical,
    non_canonical_rows,
    sent_fields,
)
from protocol.wire.frames import (
    NO_ESTIMATE,
    LinkUse,
    ProtocolError,
    TorqueFrame,
    decode,
    encode,
    encode_fields,
)
from protocol.wire.user_frames import SENT_MAX, UserFrame

FRAME = TorqueFrame(2**31, 1, 7, 2.0, 4, 1, 0.5, 0, 1, 0.25, 2, 7, 0, (LinkUse(1, 99, 0),))
PLAIN = (*FRAME[:RECEIPTS], ((1, 99, 0),))
USER_FRAME = UserFrame(5, b"ab", 100)
BEFORE_FRAMES = (), 0, 0.0, NO_ESTIMATE


def with_optional(*values: Any) -> bytes:
    return encode_fields(TorqueFrame, (*PLAIN, *values))


def with_field(index: int, value: Any) -> bytes:
    return encode_fields(TorqueFrame, (*PLAIN[:index], value, *PLAIN[index + 1 :]))


@pytest.mark.parametrize(
    "frame",
    [
        FRAME,
        FRAME._replace(links=()),
        FRAME._replace(links=(LinkUse(1, 99, 0, 64), LinkUse(0, 5, 3))),
        FRAME._replace(payload=(1.5,)),
        FRAME._replace(silent=1),
        FRAME._replace(frames=(USER_FRAME,)),
        FRAME._replace(estimate=0.5, tolerance=0.1),
    ],
)
def test_the_fields_encode_to_the_frame(frame: TorqueFrame) -> None:
    fields = sent_fields(encode(frame))
    assert fields is not None
    assert encode_fields(TorqueFrame, fields) == encode(frame)
    assert is_canonical(encode(frame), fields)


@pytest.mark.parametrize(
    "payload",
    [
        with_field(3, 2),
        with_field(RECEIPTS, [(1, 99, 0, 0)]),
        with_field(RECEIPTS + 1, ()),
        with_optional((), 0),
        with_optional(*BEFORE_FRAMES, ()),
    ],
    ids=[
        "an integer for a float",
        "an unused size",
        "an unused payload",
        "not silent",
        "no frames",
    ],
)
def test_other_encodings_give_the_same_fields(payload: bytes) -> None:
    assert repr(sent_fields(payload)) == repr(PLAIN)
    assert not is_canonical(payload, PLAIN)
    assert repr(all_sent_fields([encode(FRAME), payload])) == repr([PLAIN, PLAIN])
    assert non_canonical_rows([encode(FRAME), payload], [PLAIN, PLAIN]) == [1]


@pytest.mark.parametrize(
    "payload",
    [
        with_field(STATE, 8),
        with_field(STATE + 1, 2),
        with_field(RECEIPTS, [(-1, 99, 0)]),
        with_field(0, "text"),
        encode(FRAME)[:-1] + b"\0",
        with_optional(*BEFORE_FRAMES, [USER_FRAME] * (SENT_MAX + 1)),
        with_optional(*BEFORE_FRAMES, [USER_FRAME._replace(identifier=-1)]),
    ],
    ids=["state", "enabled", "mask", "type", "checksum", "frames", "identifier"],
)
def test_an_invalid_frame_has_the_error_of_the_wire_decoder(payload: bytes) -> None:
    with pytest.raises(ProtocolError) as expected:
        decode(TorqueFrame, payload)
    with pytest.raises(ProtocolError) as actual:
        all_sent_fields([encode(FRAME), payload])
    assert str(actual.value) == str(expected.value)
