"""Errors in the boards of a file that extends another, worded for the tables that the user wrote.

Validation sees only the merged list, so it names a board by its index and the file that was loaded.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from decmesh.scenario.board_changes import changes_in, leaves
from decmesh.scenario.messages.replaced_lists import dropped_board_notes
from decmesh.scenario.problems import Problem, UnknownKey, distinct_lines
from decmesh.scenario.reading import SCENARIOS, read_layers
from decmesh.scenario.settings import WILDCARD, is_one_of_two_legs, joints_of
from protocol.robot.scenario import ScenarioError

Layer = tuple[Path, dict[str, Any]]
MISPLACED_CHANGE = (
    "a file with [[board]] tables cannot also change a board by name; move the keys into its"
    " [[board]], or into a file that extends this one"
)


def with_board_places(
    problems: Sequence[Problem], path: Path, tree: dict[str, Any]
) -> Sequence[Problem]:
    """Name joint and file in each error of a changed board, and report dropped boards."""
    if path.parent == SCENARIOS or not path.is_file():
        return problems
    try:
        layers = read_layers(str(path.absolute()) if path.suffix != ".toml" else str(path))
        notes = list(dropped_board_notes(layers, only_partial=True))
    except ScenarioError:  # The tables do not come from the file as it is now.
        return problems
    joints = joints_of(tree)
    loaded, reworded = str(path), list[Problem]()
    for problem in problems:
        match problem.path:
            case ["body", "board", name, *keys] | ["board", name, *keys] if (
                problem.source == loaded
            ):
                reworded.append(_reworded(problem, name, keys, layers, joints))
            case _:
                reworded.append(problem)
    return distinct_lines([*reworded, *(Problem("", note) for note in notes)])


def _reworded(
    problem: Problem, name: str, keys: list[str], layers: Sequence[Layer], joints: list[str]
) -> Problem:
    """Attribute an error at `keys` of the board `name` to the table that has set them."""
    known = [*joints, *(joint for _, tables in layers for joint in joints_of(tables))]
    joint = joints[int(name)] if name.isdecimal() and int(name) < len(joints) else name
    planar = joint.removeprefix("left_").removeprefix("right_")
    has_changes = False
    for file, tables in reversed(layers):
        if isinstance(boards := tables.get("board"), list):
            if isinstance(problem, UnknownKey) and _is_misplaced_change(keys, boards, known):
                return Problem(f"board.{keys[0]}", MISPLACED_CHANGE, str(file))
            break
        changes = changes_in(tables) or {}
        has_changes |= bool(changes)
        for written in (joint, name, planar, WILDCARD):
            if written in changes and _contains(changes[written], keys):
                return replace(problem, source=str(file), key=".".join(["board", written, *keys]))
    if has_changes and joint != name:
        return replace(problem, source=str(layers[-1][0]), key=".".join(["board", joint, *keys]))
    return problem


def _is_misplaced_change(keys: list[str], boards: list[Any], joints: list[str]) -> bool:
    """Return whether `keys` is a `[board.hip]`, which TOML adds to the preceding `[[board]]`."""
    match keys:
        case [name] if name in (*joints, WILDCARD) or name.isdecimal() or is_one_of_two_legs(name):
            return any(isinstance(b, dict) and isinstance(b.get(name), dict) for b in boards)
    return False


def _contains(table: dict[str, Any], keys: list[str]) -> bool:
    """Return whether a table sets the value at `keys`, a part of it, or a list that holds it."""
    return any(path[: len(keys)] == keys[: len(path)] for path, _ in leaves(table) if path)
