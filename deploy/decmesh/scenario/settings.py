"""Settings: single values of a scenario, changed by their keys, as by `--set`.

    run.duration_s=2                      a value of a table
    board.hip.servo.kp_nm_rad=150         of a board, by its joint
    board.*.servo.ki_per_s=0              of every board
    event.push.force_n=40                 of the events that do this
    link.loss=0.2                         of all links
    link.knee-hip.delay_ms=5              of one link

Rule 1: entries of a list may be called by their numbers too, from 0: `board.2.imu=true`.
Rule 2: what is set of a link is one more `[[link]]`, so it goes over what the file says.
"""

import difflib
import re
import tomllib
from collections.abc import Container, Iterator, Sequence
from copy import deepcopy
from typing import Any

from decmesh.scenario.pasted_text import INVISIBLE, plain_syntax

EVERY = "*"
NAMED_BY = {"board": "joint", "event": "do"}
"""Lists whose entries have names, and the key with the name."""
LINK, ALL_LINKS = "link", "all"
FREE_TEXT_KEY = "description"
NUMBER = r"[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?"
QUOTED = r"""'[^']*'|"(?:\\.|[^"\\])*\""""
_LITERAL = re.compile(rf"{QUOTED}|(?<![^\s\[,=])({NUMBER}|(?i:true|false))(?![^\s\],}}])")
"""A string, or else a number or boolean that is a whole value."""


class NoPlaceError(LookupError):
    """A key leads nowhere; the message is what there is instead."""


def change(tree: dict[str, Any], setting: str) -> Iterator[str]:
    """Do what `key=value` says to the tables of a scenario; complain if that cannot be."""
    key, separator, text = (part.strip() for part in setting.partition("="))
    if not separator:
        yield f"--set {setting}: expected key=value, such as run.duration_s=2"
        return
    key = plain_syntax(key).strip()
    try:
        put(tree, key, _free_text(text) if key == FREE_TEXT_KEY else value_of(text))
    except NoPlaceError as error:
        yield f"--set {setting}: unknown key {key!r}{error}"


def value_of(text: str) -> Any:
    """Parse a TOML value, also with spellings such as .5, 2. and False; anything else is text.

    Typographic signs, spaces and quotes are accepted outside strings.
    """
    value = _parsed(plain_syntax(text))
    return text.strip(INVISIBLE) if value is None else value


def _free_text(text: str) -> str:
    value = _parsed(text)
    return value if isinstance(value, str) else text


def _parsed(text: str) -> Any:
    """Return None for invalid TOML."""
    try:
        return tomllib.loads(f"value = {_LITERAL.sub(_as_toml, text)}")["value"]
    except (ValueError, RecursionError):
        return None


def _as_toml(match: re.Match[str]) -> str:
    literal = match[1]
    if literal is None:
        return match[0]
    if literal.isalpha():
        return literal.lower()
    return str(int(literal) if literal.lstrip("+-").isdecimal() else float(literal))


def put(tree: dict[str, Any], key: str, value: Any) -> None:
    """Set a value in the tables of a scenario. Raises `NoPlaceError`."""
    if key == "election" and isinstance(value, str | type):
        key = f"election.{protocol_key(value)}"
    first, *inner = key.split(".")
    try:
        if first == LINK and inner and not _is_number(inner[0]):
            *named, what = inner
            (name,) = named or [EVERY]
            entry = {LINK: ALL_LINKS if name == EVERY else name, what: value}
            tree.setdefault(LINK, []).append(entry)
        else:
            for place, last in _places(tree, [first, *inner]):
                place[last] = deepcopy(value) if isinstance(value, dict | list) else value
            if first == "election" and len(inner) == 1:
                drop_replaced_protocol(tree[first], inner)
    except NoPlaceError:
        raise
    except (IndexError, ValueError, TypeError, AttributeError) as error:
        raise NoPlaceError from error


def protocol_key(value: str | type) -> str:
    """Return the key of `[election]` that the shorthand `election = value` sets."""
    return "protocol" if isinstance(value, str) and ":" not in value else "rule"


def drop_replaced_protocol(election: dict[str, Any], new_keys: Container[str]) -> None:
    """Let a newly set `protocol` replace an inherited `rule`, and vice versa."""
    for new, old in (("protocol", "rule"), ("rule", "protocol")):
        if new in new_keys and old not in new_keys:
            election.pop(old, None)


def value_at(tree: dict[str, Any], key: str) -> Any:
    """A value as it is written. Raises KeyError if none is, or if the key is of several."""
    try:
        ((place, last),) = _places(deepcopy(tree), key.split("."))  # It makes tables on its way.
        return place[last]
    except (LookupError, ValueError, TypeError, AttributeError) as error:
        raise KeyError(key) from error


def _places(place: Any, keys: Sequence[str], called: str = "") -> Iterator[tuple[Any, Any]]:
    """Where a value stands, as a table or list and the key in it, below one that is called so."""
    key, *inner = keys
    if not isinstance(place, list):
        if inner:
            yield from _places(place.setdefault(key, {}), inner, called=key)
        else:
            yield place, key
        return
    for number in _entries(place, key, called):
        if inner:
            yield from _places(place[number], inner)
        else:
            yield place, number


def _entries(entries: list[Any], key: str, called: str) -> Sequence[int]:
    """Which entries of a list are meant."""
    if key == EVERY:
        return range(len(entries))
    if called not in NAMED_BY or _is_number(key):
        return [int(key)]
    names = [entry.get(NAMED_BY[called]) for entry in entries]
    if key not in names:
        raise NoPlaceError(f"; {hint(key, [str(name) for name in dict.fromkeys(names)])}")
    return [number for number, name in enumerate(names) if name == key]


def _is_number(key: str) -> bool:
    return key.removeprefix("-").isdecimal()


def hint(name: str, known: list[str]) -> str:
    """What somebody may have meant by a name that there is not."""
    close = difflib.get_close_matches(name, known, n=1)
    close = close or difflib.get_close_matches(name.lower(), known, n=1)
    return f"did you mean {close[0]!r}?" if close else f"choose from {', '.join(known)}"
