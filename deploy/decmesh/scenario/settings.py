"""Overrides of single scenario values by dotted key, as given to `--set`.

    run.duration_s=2                      a value in a table
    board.hip.servo.kp_nm_rad=150         one board, selected by its joint
    board.left_hip.sensors.imu_bias_deg=1 one side of two legs; stored in `[body.board]`
    board.*.servo.ki_per_s=0              every board
    event.push.force_n=40                 every event of this type
    link.loss=0.2                         all links
    link.knee-hip.delay_ms=5              one link
    tolerate.sensor hip.imu=1s            a claim; the names of its parts are not split at dots

List entries can also be selected by their index, from 0: `board.2.imu=true`. A link setting appends
a `[[link]]` table, so it takes priority over those in the file.
"""

import difflib
import re
import tomllib
from collections.abc import Container, Iterator, Sequence
from contextlib import suppress
from copy import deepcopy
from typing import Any

from decmesh.scenario.chain.expansion import MODULES_KEY, ChainBoards, expand_chain
from decmesh.scenario.key_units import in_key_unit
from decmesh.scenario.messages.pasted_text import INVISIBLE, plain_syntax
from decmesh.scenario.problems import SET, Problem
from decmesh.scenario.ticks import ResolutionError
from protocol.robot.biped import PITCH_JOINTS

WILDCARD = "*"
NAMED_BY = {"board": "joint", "event": "do"}
"""The lists whose entries can be selected by name, and the key that holds the name."""
SAME_EVENTS = {"translate": "translation"}
"""Event types that select each other's events."""
FAULTS, FAULT_NAMES = "faults", {"loss": "loss", "delay": "delay_ms"}
"""The event type of link faults, and its other names with the parameter that each implies."""
LISTS = ("board", "socket", "link", "event")
"""The top-level lists of tables."""
LINK, ALL_LINKS = "link", "all"
SPARE_LINKS = "network.spare_links"
FREE_TEXT_KEY = "description"
REMOVABLE = re.compile(
    r"bus|controller|network\.neighbour_timeout_ms"
    r"|(body\.)?board\.[^.]+\.(controller|estimators|actuator\.torque_rate_nm_s)"
)
"""The keys that `false` removes. No value of theirs turns their feature off."""
NUMBER = r"[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d+)?"
QUOTED = r"""'[^']*'|"(?:\\.|[^"\\])*\""""
_LITERAL = re.compile(rf"{QUOTED}|(?<![^\s\[,=])({NUMBER}|(?i:true|false))(?![^\s\],}}])")
"""A string, or else a number or boolean that is a whole value."""
_ONE_OF_TWO_LEGS = re.compile(r"(left|right)_\w+|\w+_(roll|yaw)\d*")


class KeyPathError(LookupError):
    """A key's path does not exist. The message, if any, lists the alternatives."""

    def __init__(
        self, advice: str = "", *, has_suggestion: bool = False, lacks_entry: bool = False
    ) -> None:
        super().__init__(advice)
        self.has_suggestion = has_suggestion
        """Whether the advice names the entry that the user probably meant."""
        self.lacks_entry = lacks_entry
        """Whether the advice is to add an entry to a list."""


class UnreachableKey(Problem, frozen=True, kw_only=True):
    """A setting whose path does not exist. Its `key` is the whole `key=value`."""

    name: str
    """The part before the `=`."""
    error: KeyPathError


def in_applicable_order(settings: Sequence[str]) -> list[str]:
    """Move those settings to the front that decide which boards the others can name."""
    first = [MODULES_KEY, "body.legs", "body.others"]
    keys = {setting: setting.partition("=")[0].strip() for setting in settings}
    return sorted(settings, key=lambda setting: [*first, keys[setting]].index(keys[setting]))


def apply_setting(tree: dict[str, Any], setting: str) -> Iterator[Problem]:
    """Apply `key=value` to the tables of a scenario, or yield an error if that fails."""
    key, separator, text = (part.strip() for part in setting.partition("="))
    if not separator:
        yield Problem(setting, "expected key=value, such as run.duration_s=2", option=SET)
        return
    key = plain_syntax(key).strip()
    try:
        put(tree, key, _free_text(text) if key == FREE_TEXT_KEY else value_of(text))
    except KeyPathError as error:
        reason = f"unknown key {key!r}{error}"
        yield UnreachableKey(setting, reason, option=SET, name=key, error=error)


def value_of(text: str) -> Any:
    """Parse a TOML value, also with spellings such as .5, 2. and False; anything else is text.

    Typographic signs, spaces and quotes are accepted outside strings.
    """
    value = _parse_toml_value(plain_syntax(text))
    return text.strip(INVISIBLE) if value is None else value


def with_plain_number(key: str, text: str) -> str:
    """Rewrite a time or a percentage as a number in the key's unit. Other text is unchanged."""
    if isinstance(value := value_of(text), str) and (number := in_key_unit(key, value)) != value:
        return str(number)
    return text


def _free_text(text: str) -> str:
    value = _parse_toml_value(text)
    return value if isinstance(value, str) else text


def _parse_toml_value(text: str) -> Any:
    """Parse a TOML value. Return None if it is invalid."""
    try:
        return tomllib.loads(f"value = {_LITERAL.sub(_as_toml, text)}")["value"]
    except ValueError, RecursionError:
        return None


def _as_toml(match: re.Match[str]) -> str:
    literal = match[1]
    if literal is None:
        return match[0]
    if literal.isalpha():
        return literal.lower()
    return str(int(literal) if literal.lstrip("+-").isdecimal() else float(literal))


def put(tree: dict[str, Any], key: str, value: Any) -> None:
    """Set a value in the tables of a scenario. Raises `KeyPathError`."""
    if key == "election" and isinstance(value, str | type):
        key = f"election.{protocol_key(value)}"
    value = _link_names(value) if key == SPARE_LINKS else in_key_unit(key, value)
    first, *inner = _stored_path(tree, key)
    if first == "body":
        _check_body_key(tree, inner)
    adds_link = first == LINK and inner and not _is_number(inner[0])
    if first in LISTS and inner and first not in tree and not adds_link:
        raise _no_entry(first, inner[0], [])
    try:
        if adds_link:
            *link_names, parameter = inner
            (name,) = link_names or [WILDCARD]
            entry = {LINK: ALL_LINKS if name == WILDCARD else name, parameter: value}
            tree.setdefault(LINK, []).append(entry)
        else:
            _assign(tree, [first, *inner], value)
    except KeyPathError:
        raise
    except (IndexError, ValueError, TypeError, AttributeError) as error:
        raise KeyPathError from error


def _assign(tree: dict[str, Any], path: list[str], value: Any) -> None:
    """Set a value at a stored path, and update the tables that depend on it."""
    boards, changed = tree.get("board"), list[int | None]()
    if isinstance(boards, ChainBoards) and path[0] == "board" and path[2:]:
        indices = (index % len(boards) for index in _entries(boards, path[1], "board"))
        changed += [None] if path[1] == WILDCARD else indices
    for container, last in _targets(tree, path):
        if value is False and REMOVABLE.fullmatch(".".join(path)):
            container.pop(last, None)
        else:
            container[last] = deepcopy(value) if isinstance(value, dict | list) else value
    match path:
        case ["board", _, *keys] if isinstance(boards, ChainBoards):
            for index in changed:
                boards.record(index, keys)
        case ["body"] | ["body", "modules"]:
            with suppress(ResolutionError):  # Resolving reports it, with the other errors.
                expand_chain(tree)
        case ["election", key]:
            drop_replaced_protocol(tree["election"], [key])


def board_paths(tree: dict[str, Any], name: str) -> list[list[str]]:
    """Return the stored path of each board that `board.NAME` selects. Raises `KeyPathError`."""
    joints = joints_of(tree)
    may_be_sided = "body" in tree or name.partition("_")[2] in joints
    if name not in joints and may_be_sided and is_one_of_two_legs(name):
        _check_body_key(tree, ["board", name])
        return [["body", "board", name]]
    if _is_number(name) and not -len(joints) <= int(name) < len(joints):
        raise KeyPathError(f"; choose from {', '.join(joints)}, or 0 to {len(joints) - 1}")
    named = [{"joint": joint} for joint in joints]
    return [["board", str(index)] for index in _entries(named, name, "board")]


def put_at(tree: dict[str, Any], path: Sequence[str], value: Any) -> None:
    """Set a value at a stored path. An empty table keeps an existing one. Raises `KeyPathError`."""
    value = in_key_unit(".".join(path), value)
    try:
        for container, last in _targets(tree, path):
            old = container[last] if isinstance(container, list) else container.get(last)
            if not (value == {} and isinstance(old, dict)):
                container[last] = deepcopy(value)
    except (IndexError, ValueError, TypeError, AttributeError) as error:
        raise KeyPathError from error


def is_one_of_two_legs(joint: str) -> bool:
    """Return whether a name has the form of one side's joint or of a holder."""
    return _ONE_OF_TWO_LEGS.fullmatch(joint) is not None


def _link_names(value: Any) -> Any:
    """Accept a single name, and a list whose quotes the shell has removed."""
    return re.findall(r"[^\s,\[\]]+", value) if isinstance(value, str) else value


def joints_of(tree: dict[str, Any]) -> list[str]:
    """Return the joint of each board as written, even if the tables are invalid."""
    boards = tree.get("board")
    entries = boards if isinstance(boards, list) else []
    return [str(entry.get("joint")) if isinstance(entry, dict) else "" for entry in entries]


def paths_of(tree: dict[str, Any], key: str) -> list[str]:
    """Return the paths by which errors can name the values that a setting has put in `tree`."""
    first, *inner = stored = _stored_path(tree, key)
    paths, entries = [key, ".".join(stored)], tree.get(first)
    if not (inner and isinstance(entries, list)):
        return paths
    if first == LINK and not _is_number(inner[0]):
        name = ALL_LINKS if inner[:-1] in ([], [WILDCARD]) else inner[0]
        return paths + [
            f"{LINK}.{index}.{inner[-1]}"
            for index, entry in enumerate(entries)
            if isinstance(entry, dict) and {*entry} == {LINK, inner[-1]} and entry[LINK] == name
        ]
    with suppress(LookupError, ValueError, AttributeError, ZeroDivisionError):
        for index in _entries(entries, inner[0], first):
            names = [str(index % len(entries))]
            if first == "board":
                names += (side + joints_of(tree)[index] for side in ("", "left_", "right_"))
            paths += (".".join([first, name, *inner[1:]]) for name in names)
    return paths


def _check_body_key(tree: dict[str, Any], path: list[str]) -> None:
    """Raise `KeyPathError` for a key below `body` that would have no effect."""
    match path:
        case ["board", *_] if not _has_two_legs(tree):
            raise KeyPathError("; the key of one side or of a holder needs body.legs=2")
        case [name, *_] if name not in ("legs", "modules") and not _has_two_legs(tree):
            raise KeyPathError("; the keys of the 3D body need body.legs=2")
        case ["board", joint, *_] if tree["body"].get("others") == "rigid":
            if joint.partition("_")[2] not in PITCH_JOINTS:
                raise KeyPathError("; a rigid joint has no board, so set body.others=boards")


def _has_two_legs(tree: dict[str, Any]) -> bool:
    match tree:
        case {"body": {"legs": 2}}:
            return True
    return False


def _stored_path(tree: dict[str, Any], key: str) -> list[str]:
    """Split a key. That of one side or of a holder leads to `[body.board]`."""
    path, boards = key.split("."), tree.get("board")
    match path:
        case ["tolerate", kind, *_] if " " in kind:  # The name of a sensor contains a dot.
            return ["tolerate", key.partition(".")[2].strip("\"'")]
        case ["board", joint, _, *_] if "body" in tree and is_one_of_two_legs(joint):
            entries = boards if isinstance(boards, list) else []
            if not any(isinstance(e, dict) and e.get("joint") == joint for e in entries):
                return ["body", *path]
    return path


def protocol_key(value: str | type) -> str:
    """Return the key of `[election]` that the shorthand `election = value` sets."""
    return "protocol" if isinstance(value, str) and ":" not in value else "rule"


def drop_replaced_protocol(election: dict[str, Any], new_keys: Container[str]) -> None:
    """Let a newly set `protocol` replace an inherited `rule`, and vice versa."""
    for new, old in (("protocol", "rule"), ("rule", "protocol")):
        if new in new_keys and old not in new_keys:
            election.pop(old, None)


def value_at(tree: dict[str, Any], key: str) -> Any:
    """Return a value as written. Raises KeyError if the key matches none or several."""
    try:
        copy = deepcopy(tree)  # The lookup creates tables.
        ((container, last),) = _targets(copy, _stored_path(tree, key))
        return container[last]
    except (LookupError, ValueError, TypeError, AttributeError) as error:
        raise KeyError(key) from error


def _targets(node: Any, keys: Sequence[str], name: str = "") -> Iterator[tuple[Any, Any]]:
    """Yield each container (a table or a list) that `keys` leads to, with the final key.

    `name` is the key under which `node` itself is stored.
    """
    key, *inner = keys
    if not isinstance(node, list):
        if inner:
            yield from _targets(node.setdefault(key, {}), inner, name=key)
        else:
            yield node, key
        return
    for index in _entries(node, key, name):
        if inner:
            yield from _targets(node[index], inner)
        else:
            yield node, index


def _entries(entries: list[Any], key: str, list_name: str) -> Sequence[int]:
    """Return the indices of the list entries that `key` selects."""
    if key == WILDCARD:
        return range(len(entries))
    if list_name not in NAMED_BY or _is_number(key):
        if list_name == "event" and not -len(entries) <= int(key) < len(entries):
            indices = "0" if len(entries) == 1 else f"0 to {len(entries) - 1}"
            raise _no_entry(list_name, key, [indices] if entries else [])
        return [int(key)]
    names = [str(entry.get(NAMED_BY[list_name])) for entry in entries]
    if list_name == "event":
        key = SAME_EVENTS.get(key, key)
        names = [SAME_EVENTS.get(name, name) for name in names]
    selected = [index for index, name in enumerate(names) if name == key]
    if not selected and list_name == "event":
        selected = [index for index, entry in enumerate(entries) if _is_link_fault(entry, key)]
    if not selected:
        raise _no_entry(list_name, key, list(dict.fromkeys(names)))
    return selected


def _is_link_fault(event: dict[str, Any], name: str) -> bool:
    """Return whether an event is the link fault `name`, but written under its other name."""
    if name in FAULT_NAMES:
        return event.get("do") == FAULTS and FAULT_NAMES[name] in event
    return name == FAULTS and event.get("do") in FAULT_NAMES


def _no_entry(list_name: str, key: str, choices: list[str]) -> KeyPathError:
    """Return the error for a key that selects no entry of a top-level list."""
    add = f"add one as a [[{list_name}]] table"
    if list_name == "event":
        add = "add one as an [[event]] table"
    if not choices:
        if list_name == "event":
            kind = key if key.isalpha() else "push"
            add += f""", or set 'event=[{{at_s=1, do="{kind}", ...}}]'"""
        noun = "link fault" if list_name == LINK else list_name
        return KeyPathError(f"; the scenario has no {noun}s; {add}", lacks_entry=True)
    has_suggestion = not _is_number(key) and closest_name(key, choices) is not None
    advice = f"choose from {choices[0]}" if _is_number(key) else hint(key, choices)
    if list_name == "event" and not has_suggestion:
        advice = f"the scenario has no such event; {advice}, or {add}"
        return KeyPathError(f"; {advice}", lacks_entry=True)
    return KeyPathError(f"; {advice}", has_suggestion=has_suggestion)


def _is_number(key: str) -> bool:
    return key.removeprefix("-").isdecimal()


def hint(name: str, choices: list[str]) -> str:
    """Return a suggestion for an unknown name: the closest match, or else all choices."""
    close = closest_name(name, choices)
    return f"choose from {', '.join(choices)}" if close is None else f"did you mean {close!r}?"


def closest_name(name: str, choices: list[str]) -> str | None:
    """Return the choice that an unknown name resembles, if any."""
    close = difflib.get_close_matches(name, choices, n=1)
    close = close or difflib.get_close_matches(name.lower(), choices, n=1)
    return close[0] if close else None
