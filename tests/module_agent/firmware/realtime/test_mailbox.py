"""The realtime mailbox keeps the newest frames, validates them, and applies the link faults."""

from itertools import permutations
from typing import Any

import pytest

from module_agent.firmware.links.link_model import LinkModel
from module_agent.firmware.realtime.mailbox import FRAMES_MAX, STALE_PERIODS, Mailbox
from module_agent.firmware.realtime.translator import SlotTranslator
from module_agent.firmware.sensing.dynamics import UNLOADED
from protocol.robot.cadence import Cadence
from protocol.robot.events import PERFECT, LinkParameters
from protocol.wire.frames import NO_EPOCH, NO_TICK, LinkFrame, Neighbour, Reason, encode
from protocol.wire.trace import TakenFrames, TickTrace
from protocol.wire.trace_differences import TraceWriter, decode_trace
from tests.module_agent.robot import config

RUN = 2**31 + 7
PERIOD, SENDER_PERIOD = 2, 4
"""Plant ticks per period, of the board and of its neighbour."""
AHEAD = 16
PRESENT = Neighbour(1, NO_TICK, 0)


def mailbox(
    parameters: LinkParameters = PERFECT,
    *,
    period: int = PERIOD,
    sender_period: int = SENDER_PERIOD,
    ahead: int = AHEAD,
) -> Mailbox:
    link = LinkModel(seed=1, sender=1, receiver=0, initial_faults=parameters)
    cadence = Cadence((period, sender_period, sender_period), 8, 0, ahead, 40, catches_up=False)
    return Mailbox(link, SlotTranslator(config(0, cadence=cadence)), run_id=RUN, boards=3)


def frame(tick: int, **changes: Any) -> bytes:
    body = 0.1, 0.2, 3.0, 0.1, 0.2, 0.3, 0.4, *UNLOADED
    plain = LinkFrame(RUN, 1, tick, NO_TICK, NO_EPOCH, 0, 0.0, 1, tick, 0, *body)
    return encode(plain._replace(**changes))


def consumed_ticks(box: Mailbox, slot: int, neighbour: Neighbour = PRESENT) -> list[int]:
    return [received.tick for received in box.take(slot, neighbour)]


def test_each_frame_is_consumed_once_oldest_first() -> None:
    box = mailbox()
    for tick in (8, 0, 4):
        box.put(frame(tick))
    assert consumed_ticks(box, 5) == [0, 4, 8]
    assert consumed_ticks(box, 6) == []
    assert box.newest_tick == 8
    assert not box.rejected


@pytest.mark.parametrize("order", sorted(set(permutations((0, 4, 8, 4)))))
def test_arrival_order_and_duplicates_have_no_effect(order: tuple[int, ...]) -> None:
    box = mailbox()
    for tick in order:
        box.put(frame(tick))
    assert consumed_ticks(box, 5) == [0, 4, 8]
    assert not box.rejected


def test_overtaken_frame_is_dropped_without_a_rejection() -> None:
    box = mailbox()
    box.put(frame(8))
    assert consumed_ticks(box, 5) == [8]
    box.put(frame(4))
    assert consumed_ticks(box, 6) == []
    assert not box.rejected


def test_taken_identifies_the_consumed_frames() -> None:
    """The trace records them, so that a replay can supply the same frames."""
    box = mailbox()
    assert box.taken == TakenFrames(NO_TICK, 0)
    for tick in (0, 8, 12):
        box.put(frame(tick))
    consumed_ticks(box, 6)
    assert box.taken == TakenFrames(12, 0b101)
    consumed_ticks(box, 7)
    assert box.taken == TakenFrames(12, 0)


def test_flood_leaves_only_the_newest_frames() -> None:
    box = mailbox()
    for tick in range(0, 4000, 4):
        box.put(frame(tick))
    assert consumed_ticks(box, 2000) == [3996 - 4 * n for n in reversed(range(FRAMES_MAX))]


def test_sample_ticks_are_rounded_to_the_nearest_slot() -> None:
    box = mailbox(sender_period=1)
    for tick, nearest in ((4, 2), (5, 3), (6, 3), (7, 4)):
        box.put(frame(tick))
        assert [received.sample_tick for received in box.take(4, PRESENT)] == [nearest]
    box.put(frame(8, sample_tick=NO_TICK))
    assert [received.sample_tick for received in box.take(4, PRESENT)] == [NO_TICK]


def test_acknowledgement_age_is_counted_in_slots() -> None:
    box = mailbox()
    box.put(frame(40, heard_tick=20))
    consumed_ticks(box, 20)
    assert box.unheard_ticks == 9, "slot 10 was acknowledged, slot 19 could have been"
    box.put(frame(44))
    consumed_ticks(box, 22)
    assert box.unheard_ticks == 255, "the neighbour has received nothing"


@pytest.mark.parametrize(
    ("payload", "reason"),
    [
        (b"", Reason.SIZE),
        (frame(4)[:-1] + b"\x00", Reason.CORRUPT),
        (frame(4, run_id=RUN + 1), Reason.RUN),
        (frame(4, incarnation=0), Reason.INCARNATION),
        (frame(4, urgency=-1.0), Reason.RANGE),
        (frame(4, com_x_m=float("nan")), Reason.RANGE),
        (frame(5), Reason.TICK),
        (frame(10 * PERIOD + AHEAD + 4), Reason.TICK),
        (frame(10 * PERIOD - STALE_PERIODS * SENDER_PERIOD - 4), Reason.TICK),
    ],
    ids=["size", "crc", "run", "incarnation", "w", "nan", "no-period", "future", "backlog"],
)
def test_invalid_frame_is_counted_and_discarded(payload: bytes, reason: Reason) -> None:
    box = mailbox()
    box.put(payload)
    assert consumed_ticks(box, 10) == []
    assert dict(box.rejected) == {reason: 1}
    box.put(frame(16))
    assert consumed_ticks(box, 11) == [16], "the next frame is still accepted"


def test_new_incarnation_resets_the_link() -> None:
    box = mailbox()
    box.put(frame(8))
    box.put(frame(12, incarnation=2))
    assert consumed_ticks(box, 6) == [8], "the roster still has incarnation 1"
    box.put(frame(16))
    assert consumed_ticks(box, 7, Neighbour(2, NO_TICK, 0)) == [12]
    box.put(frame(20))
    assert consumed_ticks(box, 8, Neighbour(2, NO_TICK, 0)) == []
    assert box.rejected == {Reason.INCARNATION: 1}


def test_sender_that_is_not_on_the_roster_is_ignored() -> None:
    box = mailbox()
    for incarnation in range(1, 20):
        box.put(frame(8, incarnation=incarnation))
    assert consumed_ticks(box, 5, Neighbour(0, NO_TICK, 0)) == []
    assert len(box._arrived) <= 2, "the buffer stays bounded"


def test_loss_and_delay_are_drawn_as_in_lockstep() -> None:
    """Faults are drawn once per frame from its tick. Delays are rounded up to whole periods."""
    lossy, model = mailbox(LinkParameters(loss=0.5)), mailbox(LinkParameters(loss=0.5)).link
    for tick in range(0, 400, 4):
        lossy.put(frame(tick))
        assert consumed_ticks(lossy, tick // PERIOD + 1) == (
            [tick] if model.delivery(tick).late_ticks else []
        )
    late = mailbox(LinkParameters(delay_ticks=3.0))
    late.put(frame(40))
    assert [consumed_ticks(late, slot) for slot in (20, 21, 22, 23)] == [[], [], [40], []]
    assert late.taken.newest_tick == 40


def test_cut_link_drops_and_corruption_rejects_frames() -> None:
    cut, damaged = mailbox(LinkParameters(cut=1.0)), mailbox(LinkParameters(corrupt=1.0))
    for box in (cut, damaged):
        box.put(frame(40))
        assert consumed_ticks(box, 20) == []
    assert not cut.rejected
    assert damaged.rejected == {Reason.CORRUPT: 1}


def test_warm_up_has_no_faults() -> None:
    box = mailbox(LinkParameters(cut=1.0))
    box.put(frame(-8))
    assert consumed_ticks(box, -3) == [-8]


@pytest.mark.parametrize("apart", [1, 63, 64, 500, 3000])
def test_frames_far_apart_are_not_consumed_together(apart: int) -> None:
    """On an overloaded host a neighbour can be far ahead, and the trace must still encode that."""
    box = mailbox(ahead=10**5)
    for tick in (0, apart * SENDER_PERIOD):
        box.put(frame(tick))
    together = apart <= 63
    assert consumed_ticks(box, 5) == [0, apart * SENDER_PERIOD][not together :]
    assert box.rejected[Reason.TICK] == (not together)
    writer = TraceWriter(run_id=RUN, incarnation=1, links=1)
    writer.add(TickTrace(5, 0, 0, 0, 0, 0, 0, 0, (box.taken,)))
    payload = writer.flush()
    assert payload is not None
    assert decode_trace(payload).lived[0].taken == (box.taken,)
