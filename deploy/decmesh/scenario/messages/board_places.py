"""Errors in the boards of a file that extends another, worded for the tables that the user wrote.

Validation sees only the merged list, so it names a board by its index and the file that was loaded.
"""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from decmesh.scenario.board_changes import changes_in, leaves
from decmesh.scenario.messages.replaced_lists import dropped_board_notes
from decmesh.scenario.reading import SCENARIOS, read_layers
from decmesh.scenario.settings import WILDCARD, is_one_of_two_legs, joints_of
from protocol.robot.scenario import ScenarioError

Layer = tuple[Path, dict[str, Any]]
_BOARD_ERROR = re.compile(r"(?:body\.)?board\.([^.: ]+)((?:\.[^.: ]+)*): (.*)")


def with_board_places(message: str, path: Path, tree: dict[str, Any]) -> str:
    """Name joint and file in each line about a changed board, and report dropped boards."""
    if path.parent == SCENARIOS or not path.is_file():
        return message
    try:
        layers = read_layers(str(path.absolute()) if path.suffix != ".toml" else str(path))
        notes = list(dropped_board_notes(layers, only_partial=True))
    except ScenarioError:  # The tables do not come from the file as it is now.
        return message
    joints = joints_of(tree)
    lines = []
    for line in message.splitlines():
        before, _, error = line.partition(f"{path}: ")
        found = None if before else _BOARD_ERROR.fullmatch(error)
        lines.append((found and _reworded(found, layers, joints)) or line)
    return "\n".join(dict.fromkeys([*lines, *notes]))


def _reworded(error: re.Match[str], layers: Sequence[Layer], joints: list[str]) -> str | None:
    """Return the line for an error in a board; None if it needs no change."""
    name, inner, reason = error.groups()
    keys, loaded = inner.split(".")[1:], layers[-1][0]
    known = [*joints, *(joint for _, tables in layers for joint in joints_of(tables))]
    joint = joints[int(name)] if name.isdecimal() and int(name) < len(joints) else name
    planar = joint.removeprefix("left_").removeprefix("right_")
    has_changes = False
    for file, tables in reversed(layers):
        if isinstance(boards := tables.get("board"), list):
            if reason.startswith("unknown key") and _is_misplaced_change(keys, boards, known):
                return (
                    f"{file}: board.{keys[0]}: a file with [[board]] tables cannot also change a"
                    " board by name; move the keys into its [[board]], or into a file that extends"
                    " this one"
                )
            break
        changes = changes_in(tables) or {}
        has_changes |= bool(changes)
        for written in (joint, name, planar, WILDCARD):
            if written in changes and _contains(changes[written], keys):
                return f"{file}: board.{written}{inner}: {reason}"
    return f"{loaded}: board.{joint}{inner}: {reason}" if has_changes and joint != name else None


def _is_misplaced_change(keys: list[str], boards: list[Any], joints: list[str]) -> bool:
    """Return whether `keys` is a `[board.hip]`, which TOML adds to the preceding `[[board]]`."""
    match keys:
        case [name] if name in (*joints, WILDCARD) or name.isdecimal() or is_one_of_two_legs(name):
            return any(isinstance(b, dict) and isinstance(b.get(name), dict) for b in boards)
    return False


def _contains(table: dict[str, Any], keys: list[str]) -> bool:
    """Return whether a table sets the value at `keys`, a part of it, or a list that holds it."""
    return any(path[: len(keys)] == keys[: len(path)] for path, _ in leaves(table) if path)
