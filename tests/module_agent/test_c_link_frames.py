"""The C codec of link frames equals the Python one, in both encodings."""

import ctypes
import struct
import subprocess
from contextlib import suppress
from math import inf, nan, nextafter
from pathlib import Path
from random import Random

import pytest

from protocol.wire.copies import split_copies
from protocol.wire.frames import (
    LONG_FRAME_BYTES_MAX,
    NO_TICK,
    LinkFrame,
    ProtocolError,
    Reason,
    checked_body,
    encode,
    encode_link,
    receive,
    seal,
)
from protocol.wire.link_frame import COPIES_BYTES_MAX
from tests.module_agent.c_board import SANITIZED, SOURCES, needs_compiler
from tests.protocol.wire.ring_vectors import FRAMES, damaged_frames
from tests.protocol.wire.test_compact import frame_of
from tests.protocol.wire.test_link_frame import DOWN, ELECTIONS, UP
from tests.protocol.wire.test_vectors import vectors

pytestmark = needs_compiler

TRANSCODER = """
#include <string.h>
#include "compact.h"
int transcode(const uint8_t *in, int size, int compact, uint8_t *out, int *out_size) {
  link_frame_t content;
  frame_t frame;
  bool wrong;
  refusal_t refusal = read_link_frame(in, (size_t)size, &content, &wrong);
  if (refusal != FINE) return refusal;
  (compact ? write_compact : write_link_frame)(&frame, &content);
  memcpy(out, frame.bytes, frame.size);
  *out_size = (int)frame.size;
  return wrong ? REFUSED_RANGE : FINE;
}
"""
REASONS = [*Reason, None]


@pytest.fixture(scope="module")
def in_c(tmp_path_factory):
    library = tmp_path_factory.mktemp("codec") / "codec.so"
    files = [SOURCES / name for name in ("compact.c", "frames.c", "msgpack.c")]
    flags = ["-std=c11", "-O1", "-shared", "-fPIC", f"-I{SOURCES}", "-o", library]
    subprocess.run(["cc", *flags, *files, "-xc", "-"], input=TRANSCODER, text=True, check=True)
    function = ctypes.CDLL(str(library)).transcode

    def transcode(payload, *, compact):
        out, size = ctypes.create_string_buffer(LONG_FRAME_BYTES_MAX), ctypes.c_int()
        reason = REASONS[function(payload, len(payload), compact, out, ctypes.byref(size))]
        return reason, out.raw[: size.value]

    return transcode


def in_python(payload, *, compact):
    try:
        frame, error = receive(LinkFrame, payload)
    except ProtocolError as rejected:
        return rejected.reason, b""
    return error and error.reason, encode_link(frame, compact=compact)


@pytest.mark.slow
def test_the_vectors_of_the_specification(in_c):
    for vector in vectors(" compact"):
        payload = bytes.fromhex(vector["frame"])
        assert in_c(encode(frame_of(vector["sent"])), compact=True) == (None, payload)
        assert in_c(payload, compact=False) == (None, encode(frame_of(vector["received"])))


@pytest.mark.slow
def test_rounding_is_identical_around_binary16_ties(in_c):
    for bits in (*range(0, 0x7BFF, 37), 0x3FF, 0x400, 0x7FF, 0x7BFE):
        low, high = struct.unpack("<2e", struct.pack("<2H", bits, bits + 1))
        tie = (low + high) / 2
        around_tie = [low, nextafter(tie, 0), tie, nextafter(tie, inf)]
        values = [
            *around_tie,
            *(-value for value in around_tie),
            65519.0,
            65520.0,
            -inf,
            -nan,
            5e-324,
        ]
        frame = LinkFrame(*DOWN[:10], *values, (tie / 3, -1e300))
        payload = encode(frame._replace(urgency=tie / 3))
        assert in_c(payload, compact=True) == in_python(payload, compact=True)


@pytest.mark.parametrize("compact", [False, True])
def test_valid_and_altered_frames_get_the_same_result(in_c, compact):
    rng = Random(1)
    frames = [template._replace(**values) for template in (UP, DOWN) for _, values in ELECTIONS]
    frames += [f._replace(roll_tick=f.tick - 2, roll_rad=0.01, roll_rad_s=-0.3) for f in frames]
    for frame in frames:
        payload = encode_link(frame, compact=compact)
        assert in_c(payload, compact=compact) == (None, payload)
        for _ in range(200 * compact):
            body = bytearray(checked_body(payload))
            body[rng.randrange(len(body))] = rng.choice((0x7C, 0xFF, rng.randrange(256)))
            body[0] = body[0] & 0x3F | 0x40
            altered = seal(bytes(body))
            reason, transcoded = in_c(altered, compact=False)
            assert reason == in_python(altered, compact=False)[0]
            assert reason or transcoded == in_python(altered, compact=False)[1]


@pytest.mark.slow
def test_frames_with_copies_get_the_same_result(in_c):
    """The sizes cross the limits of the short form, of bin 8, of the copies and of a frame."""
    rng, reasons = Random(1), set()
    for size in (*range(300), *range(COPIES_BYTES_MAX - 1, COPIES_BYTES_MAX + 120)):
        heard_tick = rng.choice((NO_TICK, 7))
        payload = encode(DOWN._replace(body_heard_tick=heard_tick, copies=rng.randbytes(size)))
        assert in_c(payload, compact=False) == in_python(payload, compact=False)
        body = bytearray(payload[:-4])
        body[-size - rng.randint(1, 5)] = rng.choice((0, 0xC4, 0xC5, 0xC6, 0xD9, 0xDA, 0xFF))
        for altered in (seal(bytes(body)), seal(payload[:-5])):
            reason = in_c(altered, compact=False)[0]
            assert reason == in_python(altered, compact=False)[0], altered.hex()
            reasons.add(reason)
    assert reasons == {None, Reason.SIZE, Reason.MALFORMED, Reason.RANGE}


@pytest.mark.parametrize(
    "values", [{"payload": (nan,)}, {"payload": (0.0,) * 5}, {"silent": 2}], ids=str
)
def test_invalid_optional_fields_are_out_of_range(in_c, values):
    assert in_c(encode(DOWN._replace(**values)), compact=False)[0] is Reason.RANGE


def copy_numbers(frame):
    with suppress(ProtocolError):
        for header, copy in split_copies(frame.copies, frame.tick, compact=True):
            yield from (*header, *struct.unpack_from(f"<{header.values}e", copy, 6))


@pytest.mark.slow
def test_valid_and_damaged_frames_of_a_ring_get_the_same_result_under_the_sanitizers(tmp_path):
    files = [SOURCES / name for name in ("compact.c", "frames.c", "msgpack.c")]
    files.append(Path(__file__).with_name("ring_decoder.c"))
    program, payloads = tmp_path / "decoder", [*FRAMES, *damaged_frames(20_000)]
    subprocess.run(["cc", *SANITIZED, f"-I{SOURCES}", *files, "-o", program, "-lm"], check=True)
    stream = b"".join(struct.pack("H", len(payload)) + payload for payload in payloads)
    lines = subprocess.check_output([program], input=stream).decode().splitlines()
    for payload, (code, *words) in zip(payloads, map(str.split, lines), strict=True):
        reason, encoded = in_python(payload, compact=True)
        assert REASONS[int(code)] == reason, payload.hex()
        if reason is None:
            assert words[0] == encoded.hex()
            expected = copy_numbers(receive(LinkFrame, payload)[0])
            assert repr([*map(float, words[1:])]) == repr([*map(float, expected)]), payload.hex()
