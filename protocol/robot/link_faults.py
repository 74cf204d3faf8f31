"""The fault model of a directed link, in logical time.

1. A frame's delivery depends only on the seed, sender, receiver and sending tick, and on the
   parameters in force one tick later. The receiver draws it for a frame that has physically
   arrived, so a run with faults is as deterministic as one without, on any network (S14).
2. All randomness comes from one hash, which `protocol/README.md` specifies with test vectors.
"""

from typing import NamedTuple

from protocol.robot.events import PERFECT, LinkParameters
from protocol.robot.random_hash import draw

BURST, LOSS, BURST_LOSS, CORRUPT, JITTER, REORDER, DUPLICATE, DUPLICATE_JITTER, BIT = range(9)
"""Purposes of the random draws. Each has its own number, so that the draws are independent."""
PURPOSES_PER_FRAME = 16
"""Each further frame of a tick adds this to its purposes."""


class FrameDelivery(NamedTuple):
    """The effect of the link faults on one frame."""

    late_ticks: tuple[int, ...]
    """The delay of each copy that arrives; 0 is the tick after it was sent. Empty: lost."""
    flipped_bit: int | None = None
    """Index of the flipped bit, modulo the frame's length. The receiver rejects such a frame."""


ON_TIME = FrameDelivery((0,))
LOST = FrameDelivery(())


class LinkModel:
    """The faults of one directed link, simulated at its receiver."""

    def __init__(
        self, *, seed: int, sender: int, receiver: int, initial_faults: LinkParameters
    ) -> None:
        self.seed = seed
        self.sender = sender
        self.receiver = receiver
        self.parameters = initial_faults
        self.in_burst = False

    def change(self, parameters: LinkParameters) -> None:
        """Replace the fault parameters and end any current loss burst."""
        self.parameters = parameters
        self.in_burst = False

    def restart(self) -> None:
        """End any current loss burst, because the sender has a new incarnation."""
        self.in_burst = False

    def delivery(self, sent_tick: int) -> FrameDelivery:
        """Draw the delivery of the frame sent in `sent_tick`. Ticks must be ascending."""
        if self.parameters == PERFECT:
            return ON_TIME
        self._switch_burst(sent_tick)
        return self._frame_delivery(sent_tick, 0)

    def deliveries(self, sent_tick: int, frames: int) -> list[FrameDelivery]:
        """Draw as `delivery` does for several frames, which share only the burst state."""
        if sent_tick < 0 or self.parameters == PERFECT:
            return [ON_TIME] * frames
        first = self.delivery(sent_tick)
        offsets = range(PURPOSES_PER_FRAME, frames * PURPOSES_PER_FRAME, PURPOSES_PER_FRAME)
        return [first, *(self._frame_delivery(sent_tick, offset) for offset in offsets)]

    def advance_burst(self, sent_tick: int) -> None:
        """Draw the burst state for `frame_delivery`, once per tick. The warm-up has no faults."""
        if sent_tick >= 0:
            self._switch_burst(sent_tick)

    def frame_delivery(self, sent_tick: int, number: int) -> FrameDelivery:
        """Return the entry `number` of `deliveries`, in the current burst state."""
        if sent_tick < 0 or self.parameters == PERFECT:
            return ON_TIME
        return self._frame_delivery(sent_tick, number * PURPOSES_PER_FRAME)

    def _switch_burst(self, tick: int) -> None:
        faults = self.parameters
        if faults.burst_start > 0.0:
            switch_probability = faults.burst_end if self.in_burst else faults.burst_start
            self.in_burst ^= self._occurs(switch_probability, tick, BURST)

    def _frame_delivery(self, tick: int, offset: int) -> FrameDelivery:
        faults = self.parameters
        if faults.cut or self._occurs(faults.loss, tick, offset + LOSS):
            return LOST
        if self.in_burst and self._occurs(faults.burst_loss, tick, offset + BURST_LOSS):
            return LOST
        if self._occurs(faults.corrupt, tick, offset + CORRUPT):
            return FrameDelivery((), self._draw(tick, offset + BIT))
        late = self._late_ticks(tick, offset + JITTER)
        late += self._occurs(faults.reorder, tick, offset + REORDER)
        if self._occurs(faults.duplicate, tick, offset + DUPLICATE):
            return FrameDelivery((late, self._late_ticks(tick, offset + DUPLICATE_JITTER)))
        return FrameDelivery((late,))

    def _late_ticks(self, tick: int, purpose: int) -> int:
        jitter = int(self.parameters.jitter_ticks)
        extra = self._draw(tick, purpose) % (jitter + 1) if jitter else 0
        return int(self.parameters.delay_ticks) + extra

    def _occurs(self, probability: float, tick: int, purpose: int) -> bool:
        if probability <= 0.0:
            return False
        return (self._draw(tick, purpose) >> 11) * 2.0**-53 < probability

    def _draw(self, tick: int, purpose: int) -> int:
        return draw(self.seed, self.sender, self.receiver, tick, purpose)
