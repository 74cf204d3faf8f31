"""Forwarding, duplicate removal and validation of copies (S36)."""

from collections import Counter
from math import nan

import pytest

from module_agent.firmware.links.frame_writer import BLANK_FRAME
from module_agent.firmware.links.inbox import BodyRouter, Inbox
from module_agent.firmware.links.link_model import link_models
from module_agent.firmware.links.link_receiver import LinkReceiver
from module_agent.firmware.links.relay import Detours, DuplicateFilter, Relay
from module_agent.firmware.realtime.translator import SlotTranslator
from protocol.robot.cadence import Cadence
from protocol.wire.copies import BACKFILL, detours_of, pack_copy, split_copies
from protocol.wire.frames import NO_TICK, Neighbour, Observation, Reason
from protocol.wire.link_frame import COPIES_BYTES_MAX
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


def backfills(relay, own=None):
    """Return the sender, receiver and tick of the backfills on each link."""
    return [
        [
            (h.sender, h.receiver, h.tick)
            for h, _ in split_copies(frame.copies)
            if h.flags & BACKFILL
        ]
        for frame in relay.with_copies([EMPTY, EMPTY], own)
    ]


def test_only_the_first_backfill_is_forwarded_and_only_once(knee):
    from_ankle(knee, *(pack_copy((0, 2), DOWN._replace(tick=tick), BACKFILL) for tick in (7, 8)))
    assert backfills(knee) == [[], [(0, 2, 7)]]
    knee.advance(11, 11)
    assert backfills(knee) == [[], []]


def test_a_board_sends_its_own_backfill_both_ways_instead_of_a_passing_one(knee):
    from_ankle(knee, pack_copy((0, 2), DOWN, BACKFILL))
    assert backfills(knee, (ANKLE_LINK, DOWN)) == [[(1, 0, 9)], [(1, 0, 9)]]


def test_a_bridge_carries_backfills_and_has_no_filter():
    relay, rejected = Relay(config(1)), Counter()
    relay.advance(10, 10)
    assert backfills(relay, (ANKLE_LINK, DOWN)) == [[(1, 0, 9)], []]
    frame = EMPTY._replace(copies=pack_copy((2, 1), DOWN._replace(body_heard_tick=6), BACKFILL))
    for _ in range(2):
        assert list(relay.receive(HIP_LINK, frame, rejected)) == [
            (HIP_LINK, DOWN),
            (HIP_LINK, frame),
        ]
    assert not rejected
    assert relay.body_heard_tick(HIP_LINK) == NO_TICK
    assert from_ankle(relay, frame.copies, pack_copy((0, 1), DOWN)) == ([], {Reason.RANGE: 2})


def test_a_duplicate_copy_is_dropped_but_bypasses_its_link_for_two_rounds(knee):
    ((_, direct),) = knee.receive(HIP_LINK, DOWN._replace(body_heard_tick=3), Counter())
    assert direct.heard_tick == 3
    from_ankle(knee, pack_copy((2, 1), DOWN, BACKFILL))
    assert not knee.is_bypassed(HIP_LINK)
    assert from_ankle(knee, pack_copy((2, 1), DOWN)) == ([], {})
    for round_, expected in [(10, True), (11, True), (12, False)]:
        knee.advance(20 + round_, round_)
        assert (knee.is_bypassed(ANKLE_LINK), knee.is_bypassed(HIP_LINK)) == (False, expected)


def test_a_copy_that_does_not_fit_is_omitted_and_smaller_ones_still_fill_the_frame():
    large = [pack_copy((sender, 2), DOWN) for sender in range(3, 14)]
    small = [pack_copy((sender, 2), EMPTY) for sender in range(14, 20)]
    relay = Relay(config(1, detours=tuple((sender, 2, 2) for sender in range(3, 20))))
    relay.advance(10, 10)
    from_ankle(relay, *large, *small)
    copies = relay.with_copies([EMPTY, EMPTY], None)[HIP_LINK].copies
    assert copies == b"".join(large[:10] + small[:5])
    assert len(copies) == COPIES_BYTES_MAX


def test_a_realtime_copy_may_be_ahead_and_its_sample_is_converted_to_slots():
    cadence = Cadence((2, 2, 2), 2, 0, ahead_ticks_max=3, age_ticks_max=20, catches_up=False)
    board = config(1, detours=detours_of(ring(3), 1), cadence=cadence)
    relay, rejected = Relay(board, SlotTranslator(board)), Counter()
    relay.advance(10, 10)
    copies = b"".join(pack_copy((2, 1), DOWN._replace(tick=tick)) for tick in (24, 23))
    (link, copy), _ = relay.receive(ANKLE_LINK, EMPTY._replace(copies=copies), rejected)
    assert (link, copy.tick, copy.sample_tick, rejected) == (HIP_LINK, 23, 4, {Reason.TICK: 1})


def test_a_copy_reaches_the_handler_of_its_origin_whose_vote_is_then_not_awaited(knee):
    above = []
    receivers = [LinkReceiver(link, run_id=1, boards=3) for link in link_models(config(1))]
    inbox = Inbox(config(1), receivers, BodyRouter({HIP_LINK: above.append}))
    detours, present = Detours(knee, inbox), Neighbour(1, 9, 1)
    observation = Observation(1, 1, 10, (), b"", (present, present))
    frame = EMPTY._replace(copies=pack_copy((2, 1), DOWN._replace(body_heard_tick=6)) + b"x")
    detours.consume(10, 5, [(ANKLE_LINK, frame), (HIP_LINK, DOWN)])
    assert (above, inbox.rejected) == ([DOWN], {Reason.MALFORMED: 1})
    assert detours.awaited_links(observation) == [ANKLE_LINK]
    detours.consume(14, 7, [])
    assert detours.awaited_links(observation) == [ANKLE_LINK, HIP_LINK]
    without_ankle = observation._replace(neighbours=(Neighbour(0, 9, 1), present))
    assert detours.awaited_links(without_ankle) == [HIP_LINK]
