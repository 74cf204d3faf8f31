"""A board's own detection of an absent neighbour, from the frames that it consumes (S38).

1. A neighbour is absent once a whole timeout has passed without a frame from it, and present again
   with its next frame. An unplugged board and a cut cable therefore look the same.
2. At power-up, a neighbour has one timeout to send its first frame. A socket is empty until then.
"""

from protocol.wire.frames import NO_TICK


class NeighbourTimeout:
    """The timeout of the link from one neighbour. In realtime, a tick is a loop period."""

    def __init__(self, ticks: int, *, is_socket: bool = False) -> None:
        self.ticks = ticks
        self.is_present = not is_socket
        """The result of the latest `update`."""
        self.expiry_tick = NO_TICK
        """The first tick in which the neighbour is absent, unless a frame arrives by then."""

    def update(self, tick: int, *, has_frame: bool) -> None:
        """Note whether a frame was consumed in a tick."""
        is_power_up = self.expiry_tick == NO_TICK and self.is_present
        if has_frame or is_power_up:
            self.expiry_tick = tick + self.ticks
        self.is_present = tick < self.expiry_tick
