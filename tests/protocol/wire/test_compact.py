"""The compact link frame: vectors, rounding, saturation and invalid input."""

from math import inf, nan, nextafter
from random import Random

import numpy as np
import pytest

from protocol.wire.compact import compact_urgency
from protocol.wire.frames import (
    NO_TICK,
    LinkFrame,
    ProtocolError,
    Reason,
    checked_body,
    decode,
    encode_link,
    seal,
)
from tests.protocol.wire.test_link_frame import DOWN
from tests.protocol.wire.test_vectors import vectors


def frame_of(values):
    return LinkFrame(*values)._replace(payload=tuple(values[-2]))


def received(**values):
    return decode(LinkFrame, encode_link(DOWN._replace(**values), compact=True))


def reason_of(payload):
    with pytest.raises(ProtocolError) as rejected:
        decode(LinkFrame, payload)
    return rejected.value.reason


@pytest.mark.parametrize("vector", vectors(" compact"), ids=lambda vector: vector["about"])
def test_the_vectors_of_the_specification(vector):
    payload = bytes.fromhex(vector["frame"])
    assert encode_link(frame_of(vector["sent"]), compact=True) == payload
    assert repr(decode(LinkFrame, payload)) == repr(frame_of(vector["received"]))
    assert encode_link(decode(LinkFrame, payload), compact=True) == payload


def test_body_values_round_as_numpy_does_and_saturate():
    rng = Random(1)
    for _ in range(300):
        value = rng.uniform(-1, 1) * 2.0 ** rng.randint(-28, 15)
        assert received(moment_nm=value).moment_nm == float(np.float16(value))
    for value in (65504.0, 65520.0, 1e300, inf):
        assert received(moment_nm=value, force_x_n=-value)[20:23:2] == (-65504.0, 65504.0)


def test_the_urgency_never_grows():
    assert compact_urgency(nextafter(1.0, 0.0)) == 1.0 - 2.0**-24
    assert compact_urgency(1.0) == 1.0
    assert compact_urgency(1e-45) == 0.0
    assert compact_urgency(inf) == 1e6
    assert received(urgency=0.1).urgency == compact_urgency(0.1) < 0.1


def test_a_sample_that_is_too_old_is_left_out():
    assert received(sample_tick=DOWN.tick - 254).sample_tick == DOWN.tick - 254
    old = received(sample_tick=DOWN.tick - 255)
    assert (old.sample_tick, old.felt, old.mass_kg) == (NO_TICK, 0, 0.0)


def test_every_flipped_bit_is_detected():
    payload = encode_link(DOWN, compact=True)
    for bit in range(8 * len(payload)):
        flipped = bytearray(payload)
        flipped[bit // 8] ^= 1 << bit % 8
        assert reason_of(bytes(flipped)) is Reason.CORRUPT


def test_a_length_that_contradicts_the_layout_is_malformed():
    body = checked_body(encode_link(DOWN, compact=True))
    for wrong in (body[:1], body[:-1], body + b"\0", b"\x7b" + body[1:] + bytes(16)):
        assert reason_of(seal(wrong)) is Reason.MALFORMED


@pytest.mark.parametrize(
    "values",
    [{"com_x_m": nan}, {"mass_kg": -1.0}, {"urgency": -1.0}, {"urgency": nan}, {"payload": (nan,)}],
    ids=str,
)
def test_an_invalid_value_is_out_of_range(values):
    assert reason_of(encode_link(DOWN._replace(**values), compact=True)) is Reason.RANGE
