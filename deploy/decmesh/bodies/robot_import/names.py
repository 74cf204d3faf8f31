"""Scenario names for the joints and bodies of a robot's file."""

import re
import unicodedata
from collections.abc import Iterable, Iterator
from itertools import count

from protocol.wire.access import ROLES

NAME_MAX = 16
SIDES = frozenset({"left", "right", "l", "r"})
"""Words that are dropped from names, because a segment represents both legs."""
FILLERS = frozenset({"joint", "link", "body"})
"""Words that are dropped first from a name that is too long."""
BODY_PARTS = frozenset(
    {"ankle", "knee", "hip", "waist", "spine", "neck"}
    | {"foot", "shank", "shin", "thigh", "pelvis", "torso", "trunk", "chest", "head"}
)
"""A name that is too long starts at the first of these words."""
_WORD = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")


def scenario_names(names: Iterable[str]) -> tuple[str, ...]:
    """Return valid, distinct names without the side of a leg, shortened only by whole words."""
    plain = [_unaccented(name) for name in names]
    wholes = [_joined(_without(re.findall(r"[a-z0-9]+", name.casefold()), SIDES)) for name in plain]
    unique: list[str] = []
    for name, whole in zip(plain, wholes, strict=True):
        # A shortened name must not displace a later name that fits.
        taken = {*unique, *ROLES, *(wholes if len(whole) > NAME_MAX else ())}
        unique.append(next(one for one in _candidates(name, whole) if one not in taken))
    return tuple(unique)


def _unaccented(name: str) -> str:
    letters = unicodedata.normalize("NFKD", name.replace("ß", "ss"))
    return "".join(letter for letter in letters if not unicodedata.combining(letter))


def _candidates(plain: str, whole: str) -> Iterator[str]:
    for number in count(1):
        suffix = f"_{number}" if number > 1 else ""
        limit = NAME_MAX - len(suffix)
        yield ((whole if len(whole) <= limit else _shortened(plain, limit)) or "part") + suffix


def _shortened(name: str, limit: int) -> str:
    """Return the words that fit, also of a name in camel case. Empty if no word fits."""
    words = [word.lower() for word in _WORD.findall(name) if len(word) <= limit]
    words = _without(words, SIDES | FILLERS)
    if len(_joined(words)) > limit:
        words = words[next((i for i, word in enumerate(words) if word in BODY_PARTS), 0) :]
    while len(_joined(words)) > limit:
        words.pop()
    return _joined(words)


def _without(words: list[str], dropped: frozenset[str]) -> list[str]:
    return [word for word in words if word not in dropped] or words


def _joined(words: list[str]) -> str:
    return "_".join(words).lstrip("0123456789_")
