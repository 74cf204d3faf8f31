"""Detection of a board's isolation from the ground (S28).

A frame from below is an answer if it has both a newer sample and a newer receipt than the previous
answer, which shows that the link works in both directions. The rule looks at progress, not at age,
so a constant delay isolates no board.

An isolated board sends no sample upwards. That isolates the boards above it within a tick each.
"""

from protocol.wire.frames import NO_TICK, LinkFrame


class GroundContact:
    """The watchdog of the link to the board below."""

    def __init__(self, timeout_ticks: int) -> None:
        self._timeout_ticks = timeout_ticks
        self._sample_tick = self._receipt_tick = NO_TICK
        self._withdrawn = False
        """Whether the board below has stopped sending samples."""
        self._tick = self._answer_tick = NO_TICK

    def advance(self, tick: int) -> None:
        """Start a tick. The first one starts the timeout."""
        if self._tick == NO_TICK:
            self._answer_tick = tick
        self._tick = tick

    def receive(self, frame: LinkFrame) -> None:
        """Consume a frame of the board below."""
        if frame.sample_tick == NO_TICK:
            self._withdrawn = self._sample_tick != NO_TICK
        elif frame.sample_tick > self._sample_tick and frame.heard_tick > self._receipt_tick:
            self._sample_tick, self._receipt_tick = frame.sample_tick, frame.heard_tick
            self._answer_tick, self._withdrawn = self._tick, False

    @property
    def lost(self) -> bool:
        """Whether the board is isolated."""
        return self._withdrawn or self._tick - self._answer_tick > self._timeout_ticks
