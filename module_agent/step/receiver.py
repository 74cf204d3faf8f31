"""Reception of one neighbour's user frames (S32).

1. The neighbour's message of each tick is validated and buffered like a link frame.
2. Each frame in it is held until the bus has delivered it. Its own link faults apply from then.
3. A receipt names a tick when all of its frames have been consumed. A tick without frames counts
   as one frame that does not need the bus, so that receipts always show the state of the link.
"""

from msgspec import Struct

from module_agent.firmware.links.link_model import FrameDelivery, LinkModel
from module_agent.firmware.links.link_receiver import LATE_TICKS_MAX, TickBuffer
from protocol.robot.bus import AGE_TICKS_MAX
from protocol.wire.frames import Neighbour, Reason
from protocol.wire.user_frames import RECEIVED_MAX, UserFrame, UserFrames


class _Batch(Struct, gc=False):
    """The frames of one tick. Bit i of each mask is frame i."""

    message: UserFrames
    deliveries: list[FrameDelivery]
    on_bus: int
    unconsumed: int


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
        self._held: dict[int, _Batch] = {}
        self._late: dict[int, list[tuple[_Batch, int]]] = {}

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
        self._held.pop(tick - 1 - AGE_TICKS_MAX, None)
        if entry := self.pop_message(tick - 1, neighbour):
            message = entry[0]
            self.newest_frames, count = message.frames, len(message.frames) or 1
            self._newest_deliveries = deliveries = self.link.deliveries(tick - 1, count)
            everything = (1 << count) - 1
            self._held[tick - 1] = _Batch(message, deliveries, everything, everything)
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

    def _consume(self, batch: _Batch, index: int, inbox: list[UserFrame]) -> None:
        if frames := batch.message.frames:
            if len(inbox) == RECEIVED_MAX:
                self.rejected[Reason.SIZE] += 1
                return
            inbox.append(frames[index])
        if batch.unconsumed == 1 << index:
            self.add_receipt(batch.message)
        batch.unconsumed &= ~(1 << index)
