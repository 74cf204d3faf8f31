"""Valid frames round-trip, and all other input is rejected with the right reason."""

import struct
from math import inf, nan, nextafter
from typing import Any

import msgpack
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from protocol.robot.sensors import Readings
from protocol.robot.states import ON_WIRE
from protocol.wire.enrolment import (
    EnrolmentReply,
    EnrolmentRequest,
    decode_reply,
    decode_request,
    encode_enrolment,
)
from protocol.wire.fields import Field
from protocol.wire.fields import fields as fields_of
from protocol.wire.frames import (
    DETAIL_BYTES_MAX,
    FAULT_TEXT_BYTES_MAX,
    FRAME_BYTES_MAX,
    KINDS,
    TEXT_BYTES_MAX,
    VERSION,
    End,
    Fault,
    LinkFrame,
    LinkUse,
    Neighbour,
    Observation,
    ProtocolError,
    Reason,
    StallReport,
    TorqueFrame,
    decode,
    encode,
    receive,
    seal,
    truncate_text,
)
from protocol.wire.log import Log
from protocol.wire.mcu import NAME_LENGTH_MAX, FunctionShare, Mcu
from protocol.wire.signals import Signals
from protocol.wire.timing import TickTiming, Timing
from protocol.wire.trace import HeardFrame, TakenFrames, TickTrace, Trace
from protocol.wire.user_frames import USER_DATA_BYTES_MAX, UserFrame, UserFrames

INVARIANT = settings(max_examples=100, deadline=None, derandomize=True)
LONGEST_COMMAND = 93
"""Bytes of a board command that sets all parameters of a link."""
INTS = st.integers(-(2**63), 2**64 - 1)
FLOATS = st.floats()
JUNK = st.recursive(
    st.none() | st.booleans() | INTS | st.floats() | st.text() | st.binary(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(max_size=3), inner),
    max_leaves=8,
)

BODY = -0.1, 0.0, 40.0, 0.1, 0.6, 0.0, 0.0, 2.0, 0.3, -0.1, 12.0, 390.0, -40.0
LINK = LinkFrame(2**32 - 1, 1, 1, 0, 0, 1, 0.5, 2, -1, 1, *BODY)
READINGS = Readings(0.1, 0.2, 3.0, 0.0, 0.0, 490.5, 0.01, -0.3, 9.7)
SAMPLES: list[Any] = [
    Observation(2**31, 1, 7, READINGS, b"", (Neighbour(1, 6, 1),) * 2),
    LINK,
    TorqueFrame(2**31, 1, 7, 1.5, 2, 1, 0.1, 0, 1, 0.5, 2, 3, 40, (LinkUse(1, 2**32 - 1, 0),) * 2),
    End(2**31, "complete"),
    StallReport(2**31, 1, 7, 2),
    Timing(2**31, 1, 7, 2**46, 2**32 - 1, 10**6, 33000, (TickTiming(0, 99, 130, (-1, 12)),) * 2),
    Fault(2**31, 1, 7, 2, 0, 1, "nan, which is no finite number"),
    Trace(2**31, 1, (TickTrace(7, 10**12, 80, 310, 700, 14, 0, 3, (TakenFrames(12, 1),) * 2),) * 2),
    HeardFrame(2**31, 1, 2, bytes(100)),
    Mcu(2**31, 1, 7, 50_000, 40_000, 1_500, (FunctionShare(0, "crc32", 2_000),), (41_900, 42_000)),
    UserFrames(2**31, 1, 7, 6, (UserFrame(0x101, bytes(8), 400_000),) * 2),
    Log(2**31, 1, 7, 0, 7_000_250, "ready"),
    Signals(2**31, 1, 7, 0, ("term", "integral_nm"), (3.0, -0.5)),
]
ENROLMENTS: list[Any] = [
    EnrolmentRequest(VERSION, "robot", "knee", 0, bytes(32), 2**63 - 1, 3, 0, 10.0, 0.5, 0.25, 0.2),
    EnrolmentReply(VERSION, 3, "no such joint", 2**31, 0),
]


def _strategy(message: Any) -> st.SearchStrategy[Any]:
    """Return a strategy for a message type that covers all values its fields allow."""
    return st.builds(message, *map(_values, fields_of(message)))


def _values(field: Field) -> st.SearchStrategy[Any]:
    if field.name == "roll":
        return st.just(()) | st.tuples(FLOATS, FLOATS)
    if field.repeats:
        return st.lists(_values(field._replace(repeats=False)), max_size=2).map(tuple)
    if field.name == "state":
        return st.sampled_from([int(state) for state in ON_WIRE])
    if field.type is int:
        minimum, maximum = (
            -(2**63) if field.ge is None else field.ge,
            2**64 - 1 if field.le is None else field.le,
        )
        return st.integers(int(minimum), int(maximum))
    if field.type is float:
        return st.floats(field.ge, field.le)
    bytes_max = USER_DATA_BYTES_MAX if field.name == "data" else LONGEST_COMMAND
    characters_max = 10 if field.name == "detail" else 40  # It shares its frame with another text.
    plain = {str: st.text(max_size=characters_max), bytes: st.binary(max_size=bytes_max)}
    return plain[field.type] if field.type in plain else _strategy(field.type)


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_frame_round_trips(kind: Any) -> None:
    """Compares `repr`, which distinguishes -0.0 from 0.0 and int from float, and matches NaN."""

    @INVARIANT
    @given(_strategy(kind))
    def check(frame: Any) -> None:
        decoded = decode(kind, encode(frame))
        assert repr(decoded) == repr(frame)
        assert type(decoded) is kind

    check()


def _decode_any(payload: bytes, example: Any) -> Any:
    if isinstance(example, EnrolmentRequest):
        return decode_request(payload)
    if isinstance(example, EnrolmentReply):
        return decode_reply(payload)
    return decode(type(example), payload)


def _encode_any(message: Any) -> bytes:
    if isinstance(message, EnrolmentRequest | EnrolmentReply):
        return encode_enrolment(message)
    return encode(message)


def _rejection_reason(payload: bytes, example: Any = LINK) -> Reason:
    with pytest.raises(ProtocolError) as rejected:
        _decode_any(payload, example)
    return rejected.value.reason


@pytest.mark.parametrize("frame", SAMPLES + ENROLMENTS, ids=lambda frame: type(frame).__name__)
def test_every_single_bit_flip_is_detected(frame: Any) -> None:
    """S1: covers every bit of every kind, including the CRC."""
    payload = _encode_any(frame)
    for bit in range(8 * len(payload)):
        flipped = bytearray(payload)
        flipped[bit // 8] ^= 1 << bit % 8
        assert _rejection_reason(bytes(flipped), frame) is Reason.CORRUPT, f"bit {bit}"


@pytest.mark.parametrize("frame", SAMPLES + ENROLMENTS, ids=lambda frame: type(frame).__name__)
def test_every_truncation_is_detected(frame: Any) -> None:
    payload = _encode_any(frame)
    for length in range(len(payload)):
        reason = Reason.SIZE if length < 5 else Reason.CORRUPT
        assert _rejection_reason(payload[:length], frame) is reason


def test_size_is_checked_first() -> None:
    assert _rejection_reason(b"") is Reason.SIZE
    assert _rejection_reason(seal(bytes(FRAME_BYTES_MAX - 3))) is Reason.SIZE
    assert _rejection_reason(bytes(FRAME_BYTES_MAX)) is Reason.CORRUPT
    assert _rejection_reason(bytes(10**6)) is Reason.SIZE


@INVARIANT
@given(st.binary(max_size=300), st.sampled_from(SAMPLES + ENROLMENTS))
def test_random_bytes_are_rejected(payload: bytes, example: Any) -> None:
    assert _rejection_reason(payload, example) in (Reason.SIZE, Reason.CORRUPT)


@INVARIANT
@given(st.binary(min_size=1, max_size=252), st.sampled_from(SAMPLES + ENROLMENTS))
def test_random_bytes_with_a_valid_crc_are_rejected(body: bytes, example: Any) -> None:
    assert _rejection_reason(seal(body), example) in (Reason.MALFORMED, Reason.VERSION)


@INVARIANT
@given(st.lists(JUNK, max_size=20), st.sampled_from(SAMPLES + ENROLMENTS))
def test_arbitrary_msgpack_is_rejected(fields: list[Any], example: Any) -> None:
    payload = seal(msgpack.packb([VERSION, *fields]))
    assert _rejection_reason(payload, example) in (Reason.MALFORMED, Reason.SIZE)


@pytest.mark.parametrize(
    "body",
    [
        b"\x91" * 251 + b"\x01",  # deepest nesting that fits
        b"\x81\x01" * 125 + b"\x01",
        b"\x01",  # not an array
        b"\x80",
        b"\x90",  # no version
        b"\xdd\xff\xff\xff\xff",  # 4 billion elements announced
        b"\xc6\xff\xff\xff\xff",
        b"\xc1",  # never used by msgpack
        b"\x92\x02\xa2\xff\xfe",  # not UTF-8
        b"\x92\x02\xc7\x0c\xff" + b"\xff" * 12,  # a time stamp out of range
        b"\x92\x02\xd4\x05\x00",  # an extension
        b"\x92\x02\x81\x90\x01",  # a list as a map key
    ],
    ids=bytes.hex,
)
@pytest.mark.parametrize("example", SAMPLES + ENROLMENTS, ids=lambda frame: type(frame).__name__)
def test_hostile_msgpack_is_malformed(body: bytes, example: Any) -> None:
    reasons = (Reason.MALFORMED, Reason.VERSION)  # A nested array is an invalid version.
    assert _rejection_reason(seal(body), example) in reasons


def _array(frame: Any) -> list[Any]:
    """Return a frame as a plain array of version, kind and fields."""
    elements: list[Any] = msgpack.unpackb(encode(frame)[:-4])
    return elements


def _reason_for_fields(frame: Any, fields: list[Any]) -> Reason:
    version, kind, _ = _array(frame)
    return _rejection_reason(seal(msgpack.packb([version, kind, fields])), frame)


@pytest.mark.parametrize("frame", SAMPLES, ids=lambda frame: type(frame).__name__)
def test_every_field_has_one_type(frame: Any) -> None:
    """Neither a bool nor a float is accepted for an int, and no other type for a number."""
    fields = _array(frame)[2]
    others: list[Any] = [True, None, "1", b"1", [1], {}, 1.0]
    for i in range(len(fields)):
        for wrong in others:
            if type(wrong) is not type(fields[i]):
                modified = [*fields[:i], wrong, *fields[i + 1 :]]
                assert _reason_for_fields(frame, modified) is Reason.MALFORMED, (
                    f"field {i}: {wrong!r}"
                )


def test_int_is_accepted_for_a_float() -> None:
    version, kind, fields = _array(LINK._replace(urgency=2.0))
    assert fields[6] == 2.0
    fields[6] = 2
    read = decode(LinkFrame, seal(msgpack.packb([version, kind, fields])))
    assert repr(read.urgency) == "2.0"


@pytest.mark.parametrize("frame", SAMPLES, ids=lambda frame: type(frame).__name__)
def test_entry_with_wrong_length_or_type_is_malformed(frame: Any) -> None:
    fields = _array(frame)[2]
    if isinstance(fields[-1], list) and isinstance(fields[-1][0], list):
        entry = fields[-1][0]
        long = [*entry, 1, 1] if isinstance(frame, TorqueFrame) else [*entry, 1]  # sent_bytes
        for wrong in ([], entry[:-1], long, [*entry[:-1], 1.0], [*entry[:-1], ["1"]], None):
            modified = [*fields[:-1], [entry, wrong]]
            assert _reason_for_fields(frame, modified) is Reason.MALFORMED, f"entry {wrong!r}"


@pytest.mark.parametrize("frame", SAMPLES, ids=lambda frame: type(frame).__name__)
def test_wrong_field_count_is_malformed(frame: Any) -> None:
    version, kind, fields = _array(frame)
    for length in range(len(fields)):
        assert _reason_for_fields(frame, fields[:length]) is Reason.MALFORMED
    surplus = [1, 1] if isinstance(frame, Fault) else [1]  # The first is full_disk.
    assert _reason_for_fields(frame, [*fields, *surplus]) is Reason.MALFORMED
    for elements in ([version], [version, kind], [version, kind, fields, 1]):
        assert _rejection_reason(seal(msgpack.packb(elements)), frame) is Reason.MALFORMED
    assert _rejection_reason(seal(encode(frame)[:-4] + b"\x01"), frame) is Reason.MALFORMED


@pytest.mark.parametrize("frame", SAMPLES, ids=lambda frame: type(frame).__name__)
def test_frame_of_another_kind_is_malformed(frame: Any) -> None:
    for other in SAMPLES:
        if type(other) is not type(frame):
            assert _rejection_reason(encode(frame), other) is Reason.MALFORMED


@pytest.mark.parametrize("version", [0, 1, 2, VERSION + 1, -1, 2**64 - 1, 1.5, "1", None, [1]])
def test_version_is_checked_before_the_fields(version: Any) -> None:
    assert _rejection_reason(seal(msgpack.packb([version, "what", "ever"]))) is Reason.VERSION


@pytest.mark.parametrize("element", [0, 1], ids=["version", "kind"])
@pytest.mark.parametrize("wrong", [True, "float"])
def test_version_and_kind_must_be_ints(element: int, wrong: Any) -> None:
    """Python treats True and 1.0 as 1, but a board in C does not."""
    for frame in SAMPLES:
        fields = _array(frame)
        fields[element] = True if wrong is True else float(fields[element])
        reason = _rejection_reason(seal(msgpack.packb(fields)), frame)
        assert reason is (Reason.VERSION if fields[0] is True else Reason.MALFORMED)


@pytest.mark.parametrize(
    "tick", [b"\x07", b"\xcc\x07", b"\xcd\x00\x07", b"\xd3" + b"\x00" * 7 + b"\x07"]
)
def test_any_int_encoding_is_accepted(tick: bytes) -> None:
    frame = LINK._replace(tick=7)
    start = 3 + len(msgpack.packb([0] * 16)) - 16 + len(msgpack.packb(frame.run_id)) + 1
    body = encode(frame)[:-4]
    assert body[start : start + 1] == b"\x07"
    assert decode(LinkFrame, seal(body[:start] + tick + body[start + 1 :])) == frame


def test_float_is_always_sent_as_float64() -> None:
    for value in (0.0, 1.0, 0.1, -0.0):
        assert b"\xcb" + struct.pack(">d", value) in encode(LINK._replace(urgency=value))


def _largest(message: Any) -> Any:
    """Build the largest message: every int at its longest, and two neighbours as in a chain."""
    text_bytes = {Fault: FAULT_TEXT_BYTES_MAX, FunctionShare: NAME_LENGTH_MAX}.get(
        message, TEXT_BYTES_MAX
    )
    plain: dict[type, Any] = {str: "x" * text_bytes, bytes: bytes(LONGEST_COMMAND)}
    values: list[Any] = []
    for field in fields_of(message):
        if field.name == "roll" or (message is Signals and field.repeats):  # Tested with their use.
            values.append(())
        elif message is StallReport and field.type is str:
            values.append(
                "x" * DETAIL_BYTES_MAX if field.name == "detail" else max(Reason, key=len)
            )
        elif field.repeats and field.type in (int, float):
            values.append((field.le,) * 2)
        elif field.type is UserFrame:  # They need the long form, which has its own test.
            values.append(())
        elif field.name in LinkFrame._fields[25:]:  # So do spare links and the roll.
            values.append(LinkFrame._field_defaults[field.name])
        elif field.repeats:
            values.append((_largest(field.type),) * 2)
        elif field.type is int:
            values.append(2**64 - 1 if field.le is None else int(field.le))
        elif field.type is float:
            values.append(1e-300)
        else:
            values.append(plain[field.type] if field.type in plain else _largest(field.type))
    return message(*values)


@pytest.mark.parametrize("kind", KINDS)
def test_largest_frame_of_every_kind_fits(kind: Any) -> None:
    frame = _largest(kind)
    payload = encode(frame)
    assert len(payload) <= FRAME_BYTES_MAX
    assert decode(kind, payload) == frame


def test_encoding_an_oversized_frame_fails_an_assertion() -> None:
    with pytest.raises(AssertionError, match="End of 316 bytes"):
        encode(End(2**31, "x" * 300))


@INVARIANT
@given(st.tuples(*[FLOATS] * 14), st.integers(1, 127), st.integers(2**31, 2**32 - 1))
def test_size_does_not_depend_on_values(
    numbers: tuple[float, ...], incarnation: int, run_id: int
) -> None:
    """Nor does it depend on the run ID or incarnation, so the network load is constant."""
    urgency, *body = numbers
    frame = LinkFrame(run_id, incarnation, 9, 8, 0, 1, urgency, 2, 5, 1, *body)
    assert len(encode(frame)) == len(encode(LINK))


def _out_of_range(field: Field) -> list[Any]:
    """Return values just outside a field's range; in an array, after a valid element."""
    if field.repeats:
        return [(field.ge, number) for number in _out_of_range(field._replace(repeats=False))]
    if field.type is float:
        ends = [(field.ge, -inf), (field.le, inf)]
        return [nextafter(end, out) for end, out in ends if end is not None] + [nan, inf, -inf]
    return [end + out for end, out in ((field.ge, -1), (field.le, 1)) if end is not None]


def _bounded(message: type) -> list[tuple[int, Field]]:
    return [
        (i, field)
        for i, field in enumerate(fields_of(message))
        if (field.ge, field.le) != (None, None)
    ]


@pytest.mark.parametrize("frame", SAMPLES, ids=lambda frame: type(frame).__name__)
def test_range_is_checked_last(frame: Any) -> None:
    """`receive` returns the frame, so that the receiver can check the other reasons first."""
    kind: Any = type(frame)
    if kind is LinkFrame:
        frame = frame._replace(roll_tick=frame.tick)  # Otherwise the roll is not sent.
    entries = next(field for field in reversed(fields_of(kind)) if getattr(frame, field.name) != ())
    wrong = [
        frame._replace(**{field.name: value})
        for _, field in _bounded(type(frame))
        for value in _out_of_range(field)
    ]
    if entries.repeats:
        entry = getattr(frame, entries.name)[0]
        wrong += [
            frame._replace(**{entries.name: (entry, entry._replace(**{field.name: value}))})
            for _, field in _bounded(entries.type)
            for value in _out_of_range(field)
        ]
    for modified in wrong:
        payload = encode(modified)
        assert _rejection_reason(payload, frame) is Reason.RANGE, modified
        read, out_of_range = receive(type(frame), payload)
        assert out_of_range is not None
        assert out_of_range.reason is Reason.RANGE
        assert read[:3] == frame[:3]
    assert receive(type(frame), encode(frame)) == (frame, None)


def test_bounded_fields_match_the_specification() -> None:
    bounded = {kind.__name__: [field.name for _, field in _bounded(kind)] for kind in KINDS}
    assert bounded["LinkFrame"] == [
        "urgency",
        "candidate",
        *LinkFrame._fields[9:25],
        "roll_rad",
        "roll_rad_s",
    ]
    assert bounded["TorqueFrame"] == [
        "state", "enabled", "epoch", "round", "candidate", "counter", "counted",
        "payload", "silent", "estimate", "tolerance",
    ]  # fmt: skip
    assert bounded["Fault"] == ["code", "part", "parts", "full_disk"]
    assert bounded["Observation"] == []


def test_observation_carries_any_command_bytes() -> None:
    """The board interprets the command (`protocol.robot.events`)."""
    for command in (b"", b"\xc1", bytes(LONGEST_COMMAND)):
        observation = SAMPLES[0]._replace(command=command)
        assert decode(Observation, encode(observation)).command == command


@pytest.mark.parametrize("reason", Reason)
def test_protocol_error_has_reason_and_detail(reason: Reason) -> None:
    """The reason serves the counters; the message gives reason and detail."""
    error = ProtocolError(reason, "tick 7 is past")
    assert error.reason is reason
    assert str(error) == f"{reason}: tick 7 is past"


@pytest.mark.parametrize("letter", ["a", "\u00e9", "\u20ac", "\U0001f9bf"])
@pytest.mark.parametrize("ahead", range(4))
def test_text_is_truncated_at_a_character_boundary(letter: str, ahead: int) -> None:
    """Uses characters of 1 to 4 bytes at every offset from the limit; none is split."""
    width = len(letter.encode())
    for count in range((TEXT_BYTES_MAX - 8) // width, TEXT_BYTES_MAX // width + 8):
        text = "x" * ahead + letter * count
        short = truncate_text(text)
        if len(text.encode()) <= TEXT_BYTES_MAX:
            assert short == text
            continue
        assert short.endswith("...")
        assert text.startswith(short[:-3])
        assert TEXT_BYTES_MAX - width < len(short.encode()) <= TEXT_BYTES_MAX
