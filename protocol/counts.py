"""Counts with their nouns."""


def counted(count: int, noun: str) -> str:
    """Return e.g. `1 tick` or `1,200 ticks`."""
    return f"{count:,} {noun}{'s' * (count != 1)}"
