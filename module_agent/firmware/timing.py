"""Collection of a board's per-tick timestamps into `Timing` frames for the recording.

    timing.arrived(link, sent_tick, now_ns)                   for each frame of a neighbour
    if timing.ticked(tick, started_ns, decided_ns, sent_ns):  after each tick
        put(timing.frame(effort))                             and the remainder at the end

1. This module reads no clock. The caller supplies monotonic time in nanoseconds.
2. The board's behaviour does not depend on these frames, and no process waits for them.
3. A frame contains only as much as is guaranteed to fit: several ticks that are close together in
   time, or a single tick.

`module_agent/c/python_timing.c` is a copy that works on the attributes of the same object.
"""

from protocol.process.machine import ResourceUsage
from protocol.wire.frames import FRAME_BYTES_MAX, encode_fields
from protocol.wire.timing import Timing

HEAD_BYTES_MAX = 55
"""Size of a frame without its ticks."""
SPAN_NS_MAX = 0xFFFF * 1000
"""Offsets in microseconds up to this span are encoded in three bytes."""
ARRIVALS_MAX = 4
"""Arrivals kept per link. Normally one frame waits for its tick, and one more may be early."""
NEVER = -1
NEVER_NS = 2**64
"""`NEVER` before encoding: later than any timestamp."""
Stamps = list[int]
"""Timestamps of a tick: the first three fields of `TickTiming`, then one per neighbour."""


class BoardTiming:
    """One board's timestamps that have not been sent yet. `clock` identifies their clock."""

    def __init__(self, *, clock: int, links: int) -> None:
        self.clock = clock
        self.links = links
        """Number of neighbours."""
        self.ticks_max = (FRAME_BYTES_MAX - HEAD_BYTES_MAX) // (2 + 3 * (3 + links))
        """Number of closely spaced ticks that always fit into one frame."""
        self.begin(0, 0)

    def begin(self, run_id: int, incarnation: int) -> None:
        """Clear all timestamps for a newly admitted incarnation."""
        self.run_id = run_id
        self.incarnation = incarnation
        self.ticks: list[Stamps] = []
        """The ticks that have not been sent yet."""
        self.next_tick = 0
        self.arrivals = tuple(dict[int, int]() for _ in range(self.links))
        """For each link, the arrival times by sending tick."""

    def arrived(self, link: int, sent_tick: int, now_ns: int) -> None:
        """Record the arrival of a link frame. Only its first copy counts."""
        arrivals = self.arrivals[link]
        arrivals.setdefault(sent_tick, now_ns)
        if len(arrivals) > ARRIVALS_MAX:
            del arrivals[min(arrivals)]

    def ticked(self, tick: int, started_ns: int, decided_ns: int, sent_ns: int) -> bool:
        """Record a tick, and return whether a frame is full. Ticks must be consecutive."""
        arrived_ns = [arrivals.pop(tick - 1, NEVER_NS) for arrivals in self.arrivals]
        self.ticks.append([started_ns, decided_ns, sent_ns, *arrived_ns])
        self.next_tick = tick + 1
        return self.is_full

    @property
    def is_full(self) -> bool:
        """Whether a frame is due."""
        return len(self.ticks) >= self.ticks_max

    def frame(self, effort: ResourceUsage) -> bytes:
        """Remove the oldest ticks, as many as fit, and encode them as a frame."""
        first_tick = self.next_tick - len(self.ticks)
        batch = self.ticks
        while (base_ns := min(map(min, batch))) + SPAN_NS_MAX < batch[-1][2] and len(batch) > 1:
            batch = batch[:-1]
        self.ticks = self.ticks[len(batch) :]
        entries = []
        for stamps in batch:
            us = [NEVER if ns == NEVER_NS else (ns - base_ns) // 1000 for ns in stamps]
            entries.append((us[0], us[1], us[2], us[3:]))
        header = (self.run_id, self.incarnation, first_tick, base_ns, self.clock)
        return encode_fields(Timing, (*header, effort.cpu_us, effort.memory_kb, entries))
