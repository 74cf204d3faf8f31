"""Conversion of decimal times to whole ticks."""

import sys
from collections.abc import Iterator
from math import ceil

from protocol.robot.loop_rates import RATE_TOLERANCE

WHOLE_TOLERANCE = 1e-9
"""Relative tolerance for a whole number of ticks; it absorbs decimal rounding errors."""


class ResolutionError(ValueError):
    """A value that is invalid for this robot. The message is `key: reason`, within its table."""


def whole_ticks(duration_ms: float, tick_ms: float) -> int | None:
    """Return a duration in ticks, or None if it is not a whole number of them."""
    ticks = round(duration_ms / tick_ms)
    return ticks if abs(ticks * tick_ms - duration_ms) <= WHOLE_TOLERANCE * duration_ms else None


def ticks_for(time_s: float, tick_s: float) -> int:
    """Return the fewest ticks that last a time. Decimal rounding errors add no tick."""
    return ceil(round(time_s / tick_s, 6))


def period_ticks(rate_hz: float, tick_ms: float) -> int | None:
    """Return the period of a rate that may be rounded, or None if it is not a whole number."""
    exact = min(1e3 / rate_hz / tick_ms, sys.maxsize)
    ticks = round(exact)
    return ticks if abs(ticks - exact) <= RATE_TOLERANCE * exact else None


def require_whole_ticks(duration_ms: float, tick_ms: float, key: str) -> int:
    """Return a duration in ticks. Raises `ResolutionError` if it is not a whole number."""
    ticks = whole_ticks(duration_ms, tick_ms)
    if ticks is None:
        raise ResolutionError(
            f"{key}: {duration_ms:g} ms is not a whole number of ticks of {tick_ms:g} ms"
        )
    return ticks


def ticks_up(delay_ms: float, tick_ms: float) -> int:
    """Return a link's delay in ticks. A frame that misses a tick waits for the next."""
    ticks = whole_ticks(delay_ms, tick_ms)
    return ceil(delay_ms / tick_ms) if ticks is None else ticks


def rounding_notes(name: str, delay_ms: float, tick_ms: float) -> Iterator[str]:
    """Yield a note if `ticks_up` changes a delay or jitter."""
    if whole_ticks(delay_ms, tick_ms) is None:
        yield (
            f"a {name} of {delay_ms:.10g} ms is rounded up to"
            f" {ticks_up(delay_ms, tick_ms) * tick_ms:g} ms, a whole number of ticks"
        )
