"""The threshold for reporting a silent link in realtime, shared by boards and summary."""

from collections.abc import Sequence

SILENT_AFTER_S = 0.5
"""Longer than the lease of a stream, so that a frozen board is reported as a board."""
SILENT_AFTER_PERIODS = 10
"""At 20 % loss, one frame in ten million starts a gap this long."""


def silent_after_ticks(ticks_per_period: Sequence[int], tick_s: float) -> int:
    """Return the longest gap between two frames that is not reported."""
    return max(round(SILENT_AFTER_S / tick_s), SILENT_AFTER_PERIODS * max(ticks_per_period))


def link_name(*ends: tuple[int, str]) -> str:
    """Name a link as commands do, e.g. `ankle-knee`, from the index and joint of both boards."""
    return "-".join(joint for _, joint in sorted(ends))
