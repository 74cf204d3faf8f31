"""Forwarding, duplicate removal and validation of copies (S36)."""

from collections import Counter
from math import nan

import pytest

from module_agent.firmware.links.frame_writer import BLANK_FRAME
from module_agent.firmware.links.relay import DuplicateFilter, Relay
from protocol.wire.copies import BACKFILL, detours_of, pack_copy, split_copies
from protocol.wire.frames import NO_TICK, Reason
from tests.module_agent.robot import config
from tests.protocol.wire.test_copies import DOWN, ring

EMPTY = BLANK_FRAME._replace(run_id=1, incarnation=1, tick=9, heard_tick=8)
ANKLE_LINK, HIP_LINK = 0, 1


@pytest.fixture
def knee():
    relay = Relay(config(1, detours=detours_of(ring(3), 1)))
    relay.advance(10, 10)
    return relay


def from_ankle(relay, *copies):
    """Return the hip's data that these copies deliver, and the rejection counts."""
    rejected = Counter()
    data = relay.receive(ANKLE_LINK, EMPTY._replace(copies=b"".join(copies)), rejected)
    return [frame.tick for link, frame in data if link == HIP_LINK], rejected


def test_each_tick_within_the_window_is_accepted_once():
    window = DuplicateFilter()
    ticks = 100, 98, 100, 99, 98, 37, 36, 300, 299, 101
    assert [tick for tick in ticks if window.accept(tick, 0)] == [100, 98, 99, 37, 300, 299]
    assert not window.accept(298, NO_TICK)


def test_the_first_arrival_is_used_and_acknowledged(knee):
    assert from_ankle(knee, pack_copy((2, 1), DOWN)) == ([9], {})
    assert not list(knee.receive(HIP_LINK, DOWN, Counter()))
    assert knee.body_heard_tick(HIP_LINK) == 9
    assert from_ankle(knee, pack_copy((2, 1), DOWN, BACKFILL)) == ([9], {})


def test_only_the_newest_copy_is_forwarded_and_only_once(knee):
    def forwarded_ticks():
        copies = knee.with_copies([EMPTY, EMPTY], None)[HIP_LINK].copies
        return [header.tick for header, _ in split_copies(copies) if header.sender == 0]

    from_ankle(knee, *(pack_copy((0, 2), EMPTY._replace(tick=tick)) for tick in (7, 9, 8)))
    assert forwarded_ticks() == [9]
    knee.advance(11, 11)
    assert forwarded_ticks() == []


@pytest.mark.parametrize(
    ("copy", "reason"),
    [
        (pack_copy((2, 1), DOWN)[:-1], Reason.MALFORMED),
        (pack_copy((2, 1), DOWN, 4), Reason.MALFORMED),
        (pack_copy((2, 1), DOWN._replace(tick=11)), Reason.TICK),
        (pack_copy((2, 1), DOWN._replace(moment_nm=nan)), Reason.RANGE),
        (pack_copy((2, 1), DOWN._replace(mass_kg=-1.0)), Reason.RANGE),
        (pack_copy((7, 1), DOWN, BACKFILL), Reason.RANGE),
        (pack_copy((1, 0), DOWN), Reason.RANGE),
    ],
    ids=["truncated", "flag", "future", "nan", "mass", "unknown sender", "own"],
)
def test_an_invalid_copy_is_counted_and_not_used(knee, copy, reason):
    assert from_ankle(knee, copy) == ([], {reason: 1})
