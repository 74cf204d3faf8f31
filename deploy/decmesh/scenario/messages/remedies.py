"""Remedies that several commands print."""

from decmesh.scenario.ticks import ticks_for

LONGER_RUN = "increase run.duration_s (or --duration, if given)"
"""The option conflicts with the key, and a recording does not contain which of them was used."""
DURATION_S_MAX = 100_000
AFTER_EVENT_S = 1.0
"""The time that a suggested duration leaves an event to take effect."""


def duration_with_event(tick: int, tick_s: float) -> str:
    """Return a value for `run.duration_s`, in whole ticks, that includes an event at `tick`."""
    ticks = tick + ticks_for(AFTER_EVENT_S, tick_s)
    return f"{min(ticks, int(round(DURATION_S_MAX / tick_s, 6))) * tick_s:.12g}"


def extends_line(built_in: str) -> str:
    """Return the first line of a file that changes a built-in scenario."""
    return f'extends = "{built_in}"'
