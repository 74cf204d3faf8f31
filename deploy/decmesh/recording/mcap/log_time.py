"""The one time of a message in `run.mcap`: the body's.

Tick k is at 1000 s and k ticks, so that the warm-up before tick 0 has a time as well. It is the
same for every run of a scenario; times of the wall, which several clocks tell, are in the messages.
"""

RELEASE_NS = 1_000_000_000_000
NS_MAX = 2**63 - 1
"""What fits into the file; a board of another's making may say any time."""


def log_time_ns(tick: int, tick_s: float) -> int:
    """When a tick begins."""
    return min(max(0, RELEASE_NS + round(tick * tick_s * 1e9)), NS_MAX)
