"""The log time of messages in `run.mcap`, which is simulated time.

Tick k is logged at 1000 s plus k ticks, so that warm-up ticks have positive times too. Log times
are the same in every run of a scenario. Wall times come from several clocks and are stored inside
the messages.
"""

RELEASE_NS = 1_000_000_000_000
NS_MAX = 2**63 - 1
"""Upper limit of a log time. An external board may report any tick."""


def log_time_ns(tick: int, tick_s: float) -> int:
    """Return the log time at which a tick begins."""
    return min(max(0, RELEASE_NS + round(tick * tick_s * 1e9)), NS_MAX)
