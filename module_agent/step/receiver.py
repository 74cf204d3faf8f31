"""Reception of one neighbour's user frames (S32).

1. The neighbour's message of each tick is validated and buffered like a link frame.
2. Each frame in it is held until the bus has delivered it. Its own link faults apply from then.
3. A receipt names a tick when all of its frames have been consumed. A tick without frames counts
   as one frame that does not need the bus, so that receipts always show the state of the link.
4. Only frames restart the neighbour timeout (S38), because a real board sees nothing else.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from msgspec import Struct

from module_agent.firmware.links.link_model import FrameDelivery, LinkModel
from module_agent.firmware.links.link_receiver import LATE_TICKS_MAX, TickBuffer
from protocol.robot.bus import AGE_TICKS_MAX
from protocol.wire.frames import Neighbour, Reason
from protocol.wire.user_frames import RECEIVED_MAX, UserFrame, UserFrames


class FrameBatch(Struct, gc=False):
    """The frames of one tick. Bit i of each mask is frame i."""

    message: UserFrames
    deliveries: list[FrameDelivery]
    on_bus: int
    unconsumed: int


Flight = tuple[int | None, FrameBatch, int]
"""A frame that can still be consumed: its due tick (None while on the bus), batch and index."""


class ReceiverState(NamedTuple):
    """A receiver without its frames, for the native tick loop. The counts start at the export."""

    in_burst: bool = False
    newest_tick: int = 0
    unheard_ticks: int = 0
    corrupt: int = 0
    overflowed: int = 0
    expiry_tick: int = 0
    """That of the neighbour timeout, if there is one."""


class UserFrameReceiver(TickBuffer[UserFrames]):
    """The receiving end of a link between step boards.

    In each tick, call `begin`, and then `deliver` for each frame that has left the bus. Both
    append the frames that are due to `inbox`, which all links of a board share.
    """

    kind = UserFrames

    def __init__(self, link: LinkModel, *, run_id: int, boards: int) -> None:
        super().__init__(link, run_id=run_id, boards=boards)
        self.newest_frames: tuple[UserFrame, ...] = ()
        """The frames that the neighbour sent in the previous tick."""
        self._newest_deliveries: list[FrameDelivery] = []
        self._held: dict[int, FrameBatch] = {}
        self._late: dict[int, list[tuple[FrameBatch, int]]] = {}

    @property
    def worst_delivery(self) -> FrameDelivery | None:
        """The draw of the previous tick's first lost or else latest frame; None without a draw."""
        return max(
            self._newest_deliveries,
            key=lambda delivery: min(delivery.late_ticks, default=LATE_TICKS_MAX + 1),
            default=None,
        )

    def begin(self, tick: int, neighbour: Neighbour, inbox: list[UserFrame]) -> None:
        """Draw the faults of the previous tick's frames, and consume the delayed ones now due."""
        if self.follow_incarnation(neighbour):
            self._held.clear()
            self._late.clear()
        self.heard_mask = 0
        if self.timeout is not None:
            self.timeout.update(tick, has_frame=False)
        self._held.pop(tick - 1 - AGE_TICKS_MAX, None)
        if entry := self.pop_message(tick - 1, neighbour):
            message = entry[0]
            self.newest_frames, count = message.frames, len(message.frames) or 1
            self._newest_deliveries = deliveries = self.link.deliveries(tick - 1, count)
            everything = (1 << count) - 1
            self._held[tick - 1] = FrameBatch(message, deliveries, everything, everything)
            if not message.frames and deliveries[0].late_ticks:
                self.deliver(0, 0, inbox)
        else:
            self.newest_frames, self._newest_deliveries = (), []
        for batch, index in self._late.pop(tick, ()):
            self._consume(batch, index, inbox)

    def deliver(self, age: int, index: int, inbox: list[UserFrame]) -> None:
        """Apply the faults of a frame that was sent `age` ticks before the previous one."""
        batch = self._held.get(self._consumed_tick - age)
        if batch is None or not batch.on_bus >> index & 1:
            return
        batch.on_bus ^= 1 << index
        late_ticks, flipped_bit = batch.deliveries[index]
        if flipped_bit is not None:
            self.rejected[Reason.CORRUPT] += 1
        for late in late_ticks:
            if not late:
                self._consume(batch, index, inbox)
            elif age + late <= LATE_TICKS_MAX:
                self._late.setdefault(self._consumed_tick + 1 + late, []).append((batch, index))

    def is_in_step(self, tick: int, incarnation: int) -> bool:
        """Return whether only the present neighbour's message of the previous tick is buffered."""
        if not incarnation:
            return not self._waiting
        return self.incarnation == incarnation and self._waiting.keys() == {(tick - 1, incarnation)}

    def export_state(self) -> ReceiverState:
        """Return the state between two ticks."""
        return ReceiverState(
            in_burst=self.link.in_burst,
            newest_tick=self.newest_tick,
            unheard_ticks=self.unheard_ticks,
            expiry_tick=0 if self.timeout is None else self.timeout.expiry_tick,
        )

    def export_flights(self) -> Iterator[Flight]:
        """Yield the frames that can still be consumed."""
        for batch in self._held.values():
            for index in range(len(batch.message.frames) if batch.on_bus else 0):
                if batch.on_bus >> index & 1:
                    yield None, batch, index
        for due_tick, copies in self._late.items():
            for batch, index in copies:
                yield due_tick, batch, index

    def import_state(self, state: ReceiverState, flights: Iterable[Flight], tick: int) -> None:
        """Continue at the start of a tick, with no message buffered."""
        self.link.in_burst = bool(state.in_burst)
        self.newest_tick, self.unheard_ticks = state.newest_tick, state.unheard_ticks
        self.rejected += {Reason.CORRUPT: state.corrupt, Reason.SIZE: state.overflowed}
        if self.timeout is not None:
            self.timeout.expiry_tick = state.expiry_tick
        self._consumed_tick = tick - 2
        self._waiting.clear()
        self._held.clear()
        self._late.clear()
        for due_tick, batch, index in flights:
            if due_tick is None:
                batch.on_bus |= 1 << index
                self._held[batch.message.tick] = batch
            else:
                self._late.setdefault(due_tick, []).append((batch, index))

    def import_message(self, message: UserFrames) -> None:
        """Buffer the neighbour's message of the last tick, without validation."""
        self._waiting[message.tick, message.incarnation] = message, b""

    def _consume(self, batch: FrameBatch, index: int, inbox: list[UserFrame]) -> None:
        if frames := batch.message.frames:
            if len(inbox) == RECEIVED_MAX:
                self.rejected[Reason.SIZE] += 1
                return
            inbox.append(frames[index])
            if self.timeout is not None:
                self.timeout.update(self._consumed_tick + 1, has_frame=True)
        if batch.unconsumed == 1 << index:
            self.add_receipt(batch.message)
        batch.unconsumed &= ~(1 << index)
