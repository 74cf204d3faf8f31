"""The wall-clock limits of the plant's blocks in C, which follow the duration of recent ticks.

All boards wait while a block starts and ends. That takes about as long as a tick, so slower ticks
need longer blocks. No limit delays an event or a stop signal: each ends a block at once.
"""

from collections import deque

from plant_server.native.remote import TimeLimits

RECENT_TICKS = 9
BLOCK_TICKS = 64
BLOCK_S_MIN, BLOCK_S_MAX = 0.05, 0.25
"""Ticks are recorded, and progress is reported, only after their block."""
WAIT_TICKS = 8
WAIT_SHARE_MIN, WAIT_SHARE_MAX = 0.02, 0.25
"""The wait for replies, as a share of the interval at which Python checks for late boards."""


class BlockLimits:
    """Derives the limits from the median of the last ticks, so that a stall does not raise them."""

    def __init__(self, check_every_s: float) -> None:
        self._wait_s_min = WAIT_SHARE_MIN * check_every_s
        self._wait_s_max = WAIT_SHARE_MAX * check_every_s
        self._durations_ns = deque([0] * RECENT_TICKS, maxlen=RECENT_TICKS)

    def add_tick(self, duration_ns: int) -> None:
        """Note the time from a tick's first observation to its last reply."""
        self._durations_ns.append(duration_ns)

    @property
    def current(self) -> TimeLimits:
        """The limits of the next block."""
        tick_s = 1e-9 * sorted(self._durations_ns)[RECENT_TICKS // 2]
        return TimeLimits(
            block_s=min(max(BLOCK_S_MIN, BLOCK_TICKS * tick_s), BLOCK_S_MAX),
            wait_s=min(max(self._wait_s_min, WAIT_TICKS * tick_s), self._wait_s_max),
        )
