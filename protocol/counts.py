"""Counts with their nouns, and lists of names."""

from collections.abc import Sequence


def counted(count: int, noun: str) -> str:
    """Return e.g. `1 tick` or `1,200 ticks`."""
    return f"{count:,} {noun}{'s' * (count != 1)}"


def first_names(names: Sequence[str], count_max: int) -> str:
    """Return e.g. `ankle, knee and 3 more`."""
    more = len(names) - count_max
    return ", ".join(names[:count_max]) + f" and {more:,} more" * (more > 0)


def all_names(names: Sequence[str]) -> str:
    """Return e.g. `ankle, knee and hip`."""
    return " and ".join(filter(None, [", ".join(names[:-1]), *names[-1:]]))
