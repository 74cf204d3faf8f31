"""Realtime reception of one neighbour's frames, without waiting for any of them.

1. In each period, the newest few of the frames that have arrived are consumed once, oldest first.
   The newest thus takes precedence, and the samples before it are not lost.
2. A frame whose tick is too far in the future or in the past is rejected. The reference is this
   board's estimate of the plant's tick, which differs between boards.
3. Accepted frames are subject to the link faults, as in lockstep. Delays are rounded up to whole
   periods, and a frame that a newer one has overtaken is dropped.

Ticks on the wire are plant ticks. `SlotTranslator` converts the sample tick of each consumed frame
to the board's own periods.
"""

from typing import NamedTuple

from module_agent.firmware.links.link_model import LinkModel
from module_agent.firmware.links.link_receiver import LinkEnd
from module_agent.firmware.realtime.translator import SlotTranslator
from protocol.wire.frames import (
    ECHO_AGE_TICKS_MAX,
    NO_TICK,
    LinkFrame,
    Neighbour,
    ProtocolError,
    Reason,
)
from protocol.wire.trace import TakenFrames

STALE_PERIODS = 64
"""A frame older than this many sender periods is useless backlog."""
BEFORE_PERIODS_MAX = 63
"""Largest age range of one period's frames, in sender periods, that `TakenFrames.before` holds."""
FRAMES_MAX = 4
"""Frames kept per neighbour. More arrive in one period only from a faster sender or in a flood."""
INCARNATIONS_MAX = 2
"""The current neighbour and its successor."""


class ArrivedFrame(NamedTuple):
    """A decoded frame and its original bytes."""

    frame: LinkFrame
    payload: bytes


class Mailbox(LinkEnd):
    """The realtime receiver, which keeps the newest frames of one neighbour."""

    def __init__(
        self, link: LinkModel, translator: SlotTranslator, *, run_id: int, boards: int
    ) -> None:
        super().__init__(link, run_id=run_id, boards=boards)
        self.taken = TakenFrames(NO_TICK, 0)
        self._translator = translator
        self._sender_period_ticks = translator.cadence.ticks_per_period[link.sender]
        self._arrived: dict[int, dict[int, ArrivedFrame]] = {}
        """Buffered frames by incarnation and tick."""
        self._late: dict[int, list[LinkFrame]] = {}
        """Accepted frames by the slot in which they are due."""

    def put(self, payload: bytes) -> int:
        """Buffer a received frame and keep only the newest ones; see `LinkEnd.put`."""
        frame = self.read(payload)
        if frame is None:
            return NO_TICK
        frames = self._arrived.setdefault(frame.incarnation, {})
        frames[frame.tick] = ArrivedFrame(frame, payload)
        if len(frames) > FRAMES_MAX:
            del frames[min(frames)]
        if len(self._arrived) > INCARNATIONS_MAX:
            del self._arrived[max(self._arrived)]
            self.rejected[Reason.INCARNATION] += 1
        return frame.tick

    def has(self, tick: int, neighbour: Neighbour) -> bool:
        """Return whether the frame that this neighbour sent in `tick` has arrived."""
        return tick in self._arrived.get(neighbour.incarnation, {})

    def take(self, tick: int, neighbour: Neighbour) -> list[LinkFrame]:
        """Consume the frames that are due in the slot `tick`, oldest first."""
        if neighbour.incarnation != self.incarnation and neighbour.incarnation:
            self._replace(neighbour.incarnation)
        frames = self._arrived.pop(neighbour.incarnation, {})
        now_tick = self._translator.plant_tick(tick)
        current = [
            arrived for _, arrived in sorted(frames.items()) if self._is_current(arrived, now_tick)
        ]
        self.taken = self.taken._replace(before=0)
        if current:
            newest = current[-1].frame.tick
            ages = {self._age(arrived, newest): arrived for arrived in current}
            used = {age: arrived for age, arrived in ages.items() if age <= BEFORE_PERIODS_MAX}
            if len(used) < len(ages):
                self.rejected[Reason.TICK] += len(ages) - len(used)
            self.taken = TakenFrames(newest, sum(1 << (age - 1) for age in used if age))
            for arrived in used.values():
                self.recent_frames.append(arrived.payload)
                self._apply_faults(arrived, tick)
        due = [frame for slot in sorted(self._late) if slot <= tick for frame in self._late[slot]]
        for slot in [slot for slot in self._late if slot <= tick]:
            del self._late[slot]
        consumed = [self._consume(frame, tick) for frame in due if frame.tick > self.newest_tick]
        self.heard_mask = int(bool(consumed))
        if self.timeout is not None:
            self.timeout.update(tick, has_frame=bool(consumed))
        return consumed

    def check_tick(self, tick: int) -> None:
        """Raise `ProtocolError` unless one of the sender's periods starts in `tick`."""
        if tick % self._sender_period_ticks:
            raise ProtocolError(Reason.TICK, f"tick {tick} is not the start of a period")

    def _age(self, arrived: ArrivedFrame, newest_tick: int) -> int:
        """Return the number of sender periods by which a frame precedes the newest one."""
        return (newest_tick - arrived.frame.tick) // self._sender_period_ticks

    def _replace(self, incarnation: int) -> None:
        """Reset the link for a new incarnation of the neighbour."""
        self.incarnation = incarnation
        self._late.clear()
        self.link.restart()
        self.newest_tick, self.taken = NO_TICK, TakenFrames(NO_TICK, 0)
        for stale in [buffered for buffered in self._arrived if buffered < incarnation]:
            del self._arrived[stale]

    def _is_current(self, arrived: ArrivedFrame, now_tick: int) -> bool:
        sent_tick = arrived.frame.tick
        if sent_tick <= self.taken.newest_tick:
            return False  # A retransmitted or overtaken frame is not an error.
        stale = sent_tick < now_tick - STALE_PERIODS * self._sender_period_ticks
        if stale or sent_tick > now_tick + self._translator.cadence.ahead_ticks_max:
            self.rejected[Reason.TICK] += 1
            return False
        return True

    def _apply_faults(self, arrived: ArrivedFrame, tick: int) -> None:
        """Apply the link faults: schedule a frame for now, later, twice or never."""
        frame, payload = arrived
        if frame.tick < 0:
            self._late.setdefault(tick, []).append(frame)  # There are no faults during warm-up.
            return
        delivery = self.link.delivery(frame.tick)
        if delivery.flipped_bit is not None:
            self.corrupt(payload, delivery.flipped_bit)
        for late_ticks in delivery.late_ticks:
            due_slot = tick + self._translator.whole_periods(late_ticks)
            self._late.setdefault(due_slot, []).append(frame)

    def _consume(self, frame: LinkFrame, tick: int) -> LinkFrame:
        """Mark a frame as consumed, and return it with its sample tick in local periods."""
        self.newest_tick = frame.tick
        if frame.heard_tick == NO_TICK:
            self.unheard_ticks = ECHO_AGE_TICKS_MAX
        else:
            ack_age = tick - 1 - self._translator.slot(frame.heard_tick)
            self.unheard_ticks = min(max(ack_age, 0), ECHO_AGE_TICKS_MAX)
        return self._translator.incoming(frame)
