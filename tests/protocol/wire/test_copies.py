"""The encoding of copied body data, and the capacity that it needs."""

import pytest

from protocol.robot.network import Network
from protocol.robot.structure import in_line
from protocol.wire.copies import capacity_problem, detours_of, pack_copy, split_copies, unpack_copy
from protocol.wire.frames import NO_EPOCH, NO_TICK, LinkFrame, ProtocolError, decode, encode
from protocol.wire.link_frame import COPIES_BYTES_MAX
from protocol.wire.trace import HeardFrame

VALUES = tuple(number / 7 for number in range(1, 14))
DOWN = LinkFrame(0, 0, 9, 6, NO_EPOCH, 0, 0.0, 0, 8, 1, *VALUES)


def ring(boards):
    return Network(in_line(boards), ((0, boards - 1),))


def test_a_copy_has_the_exact_values_and_the_end_to_end_acknowledgement():
    (copy,) = split_copies(pack_copy((1, 0), DOWN._replace(heard_tick=2, body_heard_tick=6)))
    assert unpack_copy(*copy) == DOWN


def test_every_truncated_copy_is_malformed():
    copy = pack_copy((1, 0), DOWN)
    for size in range(1, len(copy)):
        with pytest.raises(ProtocolError, match="copy at byte 120"):
            list(split_copies(copy + copy[:size]))


def test_the_largest_frame_fits_a_heard_frame():
    large = 2**31 - 1
    optional = VALUES[:4], 1, NO_TICK, bytes(COPIES_BYTES_MAX)
    frame = LinkFrame(*[large] * 6, 0.1, 63, large, 1, *VALUES, *optional)
    heard = decode(HeardFrame, encode(HeardFrame(large, large, 63, encode(frame))))
    assert decode(LinkFrame, heard.frame) == frame


def test_a_board_of_a_ring_is_on_every_detour():
    expected = (0, 1, 1), (0, 2, 2), (1, 0, 2), (1, 2, 0), (2, 0, 0), (2, 1, 1)
    assert detours_of(ring(3), 1) == expected


def test_the_largest_ring_has_ten_boards():
    joints = tuple("abcdefghijk")
    assert capacity_problem(ring(10), joints) is None
    assert "1320 bytes of copies, above the limit of 1280" in capacity_problem(ring(11), joints)
