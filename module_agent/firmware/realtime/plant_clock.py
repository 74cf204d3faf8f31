"""A board's estimate of the plant's clock, from the arrival times of observations.

1. An observation can be late, but never early. The least delayed one in a recent window therefore
   determines the estimate; more delayed or lost ones have no effect.
2. Between observations, the estimate advances with the board's clock. That clock drifts, so the
   window is short.
3. If the newest observation is more than `LATE_NS` late, the plant itself is behind, because its
   host is busy. The estimate then stays that far ahead of it until it has caught up.

The clocks are not synchronised, so the smallest observed latency is treated as zero.
"""

BUCKET_NS = 250_000_000
"""The window is between one and two buckets long."""
LATE_NS = 10_000_000


class PlantClock:
    """An estimate of the plant's tick at any time of the board's own clock, in ns."""

    def __init__(self, *, tick_ns: int) -> None:
        self.tick_ns = tick_ns
        self._older_ns: int | None = None
        """The earliest local time of tick 0 that an observation in the previous bucket implies."""
        self._newer_ns = self._newest_ns = 0
        """The same for the current bucket, and for the newest observation alone."""
        self._bucket_ends_ns: int | None = None

    def observe(self, tick: int, arrived_ns: int) -> None:
        """Add an observation's tick and arrival time. Ticks must be ascending."""
        self._newest_ns = zero_ns = arrived_ns - tick * self.tick_ns
        if self._bucket_ends_ns is None or arrived_ns >= self._bucket_ends_ns:
            self._older_ns = zero_ns if self._bucket_ends_ns is None else self._newer_ns
            self._newer_ns, self._bucket_ends_ns = zero_ns, arrived_ns + BUCKET_NS
        else:
            self._newer_ns = min(self._newer_ns, zero_ns)

    def tick_at(self, now_ns: int) -> float:
        """Return the plant's fractional tick at a local time. Requires one observation."""
        assert self._older_ns is not None, "no observation has been received"
        least_late_ns = min(self._older_ns, self._newer_ns)
        return (now_ns - max(least_late_ns, self._newest_ns - LATE_NS)) / self.tick_ns
