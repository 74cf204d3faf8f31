"""The names that a mistyped measure, command or option can stand for.

Only a near typo gets a suggestion, because a name that is merely similar can mean the opposite:
`latency_elections` resembles `failed_elections`, but counts the elections that agreed.
"""

from collections.abc import Iterable

LONG_NAME = 10
"""A name with this many characters may have two errors; a shorter one may have one."""


def near_typo_of(typed: str, names: Iterable[str]) -> str | None:
    """Return the first name with the fewest typing errors; None if all have too many."""
    letters = _letters(typed)
    candidates = [(name, _letters(name)) for name in names]
    for errors in range(2 + (len(letters) >= LONG_NAME)):
        for name, other in candidates:
            if _is_within(letters, other, errors):
                return name
    return None


def _letters(name: str) -> str:
    return name.lstrip("-").lower().replace("-", "_")


def _is_within(typed: str, name: str, errors: int) -> bool:
    """An error is a wrong, missing or extra character, or a swap of two adjacent ones."""
    while typed and name.startswith(typed[0]):
        typed, name = typed[1:], name[1:]
    if typed == name or not errors:
        return typed == name
    rests = [(typed[1:], name[1:]), (typed, name[1:]), (typed[1:], name)]
    if typed[:2] == name[1::-1]:
        rests.append((typed[2:], name[2:]))
    return any(_is_within(*rest, errors - 1) for rest in rests)
