"""The description of a rejected frame names the field that a sender has got wrong."""

from math import inf, nan

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from protocol.wire.fields import fields
from protocol.wire.frames import (
    DETAIL_BYTES_MAX,
    KINDS,
    VERSION,
    LinkFrame,
    ProtocolError,
    Reason,
    StallReport,
    TorqueFrame,
    decode,
    encode,
    encode_link,
    seal,
    unseal,
)
from protocol.wire.rejections import Rejection, explain
from tests.protocol.wire.test_frames import INVARIANT, JUNK, LINK, SAMPLES

TORQUE = next(frame for frame in SAMPLES if type(frame) is TorqueFrame)


def packed(*elements):
    return seal(msgspec.msgpack.encode(elements))


def changed(frame, index, value):
    values = unseal(encode(frame))[2]
    values[index] = value
    return packed(VERSION, KINDS[type(frame)], values)


def rejection_of(kind, payload):
    try:
        decode(kind, payload)
    except ProtocolError as error:
        return explain(kind, payload, error)
    return None


TORQUE_VALUES = unseal(encode(TORQUE))[2]
COMPACT = encode_link(LINK, compact=True)
TORQUE_CASES = [
    (b"hi", "size", "size = 2 bytes; expected 5 to 256"),
    (b"123456789\xcb\xf4\x39\x26", "corrupt", "bytes cb f4 39 26; expected 26 39 f4 cb"),
    (seal(b"\xdc\x00\x03\x03\x03" + b"\x91" * 1400), "malformed", "not an array"),
    (packed(2, 3, TORQUE_VALUES), "version", "version = 2; expected version 3"),
    (packed(3.0, 3, TORQUE_VALUES), "malformed", "version = 3.0; expected int, got float"),
    (encode(LINK), "malformed", "kind = 2; expected 3"),
    (packed(3, 3, *TORQUE_VALUES), "malformed", "number of elements = 16; expected 3"),
    (packed(3, 3, {"tick": 7}), "malformed", "fields = {'tick': 7}; expected array, got map"),
    (packed(3, 3, TORQUE_VALUES[:-1]), "malformed", "number of fields = 13; expected 14 to 19"),
    (changed(TORQUE, 5, value=True), "malformed", "enabled = True; expected int, got bool"),
    (changed(TORQUE, 13, [1, 2, 0]), "malformed", "links[0] = 1; expected array, got int"),
    (changed(TORQUE, 13, [[1, 2]]), "malformed", "number of fields of links[0] = 2; expected 3"),
    (changed(TORQUE, 13, [[1, -2, 0]]), "range", "links[0].sent_crc = -2; expected 0 to 42949"),
    (changed(TORQUE, 4, 8), "range", "state = 8; expected one of 1, 2,"),
    (encode(TORQUE._replace(payload=(0.0,) * 5)), "range", "length of payload = 5; expected at"),
    (encode(TORQUE._replace(payload=(0.0, inf))), "range", "payload[1] = inf; expected a finite"),
]
LINK_CASES = [
    (changed(LINK, 6, nan), "range", "urgency = nan; expected 0 to 1000000"),
    (changed(LINK, 7, -1), "range", "candidate = -1; expected at least 0"),
    (encode_link(LINK._replace(urgency=-0.5), compact=True), "range", "urgency = -0.5; expected"),
    (seal(COMPACT[:-5]), "malformed", f"{len(COMPACT) - 1} bytes; expected {len(COMPACT)}"),
]


@pytest.mark.parametrize(
    ("kind", "payload", "reason", "text"),
    [(TorqueFrame, *case) for case in TORQUE_CASES] + [(LinkFrame, *case) for case in LINK_CASES],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_rejection_gives_field_value_and_expectation(kind, payload, reason, text):
    rejection = rejection_of(kind, payload)
    assert rejection.reason == reason
    assert text in rejection.detail


@INVARIANT
@given(st.sampled_from([TORQUE, LINK]), st.data(), JUNK)
def test_the_one_changed_field_is_named(frame, data, value):
    index = data.draw(st.integers(0, len(unseal(encode(frame))[2]) - 1))
    rejection = rejection_of(type(frame), changed(frame, index, value))
    if rejection is not None and rejection.reason is not Reason.SIZE:
        assert fields(type(frame))[index].name in rejection.detail.partition(" = ")[0]


@INVARIANT
@given(st.sampled_from([TorqueFrame, LinkFrame]), st.binary().map(seal) | JUNK.map(packed))
def test_any_rejection_fits_into_a_stall_report(kind, payload):
    if rejection := rejection_of(kind, payload):
        report = StallReport(2**32 - 1, 2**32 - 1, -(2**31), 999, *rejection)
        assert decode(StallReport, encode(report)) == report


def test_text_from_a_peer_is_one_bounded_line():
    detail = Rejection.of(Reason.RANGE, "\x1b[2J\nkill knee\u202e" * 50).detail
    assert detail.isprintable()
    assert len(detail.encode()) <= DETAIL_BYTES_MAX


def test_a_report_without_a_rejection_has_four_fields():
    assert encode(StallReport(2**31, 1, 7, 2)) == packed(VERSION, 5, [2**31, 1, 7, 2])
