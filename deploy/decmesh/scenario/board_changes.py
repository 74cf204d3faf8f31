"""The tables `[board.hip]` of a file that extends another. Each changes an inherited board.

Every value acts as `--set` does with the same path, so tables merge and lists replace. A TOML table
has no order, and two rules take its place:

1. Names select among the inherited boards, even if the file renames a joint.
2. `[board."*"]` applies first, so the table of a single board takes priority.
"""

from collections.abc import Iterator, Mapping
from copy import deepcopy
from typing import Any

from decmesh.scenario.chain.expansion import ChainBoards
from decmesh.scenario.settings import WILDCARD, KeyPathError, board_paths, joints_of, put_at
from decmesh.scenario.ticks import ResolutionError

Tree = dict[str, Any]
BOARD = "board"


def changes_in(tables: Mapping[str, Any]) -> Tree | None:
    """Return a file's changes by board name; None if it has a list of boards, or no boards."""
    boards = tables.get(BOARD)
    return boards if isinstance(boards, dict) else None


def with_changed_boards(tree: Tree, changes: Tree) -> Tree:
    """Return a copy of a scenario's tables with changed boards. Raises `ResolutionError`."""
    names = sorted(changes, key=lambda name: name != WILDCARD)
    selected = {name: _selected(tree, name, changes[name]) for name in names}
    changed = deepcopy(tree)
    for name, boards in selected.items():
        for keys, value in leaves(changes[name]):
            try:
                for board in boards:
                    put_at(changed, [*board, *keys], value)
            except KeyPathError as error:
                place = ".".join([BOARD, name, *keys])
                advice = str(error) or "; the inherited value is not a table, so replace it whole"
                raise ResolutionError(f"{place}: unknown key{advice}") from error
            _record_for_chain(changed, None if name == WILDCARD else boards, keys, value)
    return changed


def _record_for_chain(
    tree: Tree, paths: list[list[str]] | None, keys: list[str], value: Any
) -> None:
    """Keep a change of generated boards for other sizes. Without `paths`, it concerns all."""
    if not isinstance(boards := tree[BOARD], ChainBoards):
        return
    for index in [None] if paths is None else [int(path[1]) % len(boards) for path in paths]:
        # An empty table only creates a missing one.
        if value != {} or (keys, {}) in leaves(boards[index or 0]):
            boards.record(index, keys)


def reject_without_base(changes: Tree) -> None:
    """Raise `ResolutionError` if a file that extends none has tables such as `[board.hip]`."""
    if changes and all(isinstance(table, dict) for table in changes.values()):
        name = next(iter(changes))
        raise ResolutionError(
            f"{BOARD}.{name}: this table changes an inherited board, but the file extends no"
            ' scenario; add e.g. extends = "paper" at the top, or define each board as [[board]]'
        )


def leaves(table: Tree) -> Iterator[tuple[list[str], Any]]:
    """Yield each value or empty table in nested tables, with its keys."""
    if not table:
        yield [], {}
    for key, value in table.items():
        if isinstance(value, dict):
            yield from (([key, *keys], leaf) for keys, leaf in leaves(value))
        else:
            yield [key], value


def _selected(tree: Tree, name: str, table: object) -> list[list[str]]:
    """Return the paths of the boards that one table changes. Raises `ResolutionError`."""
    place, joints = f"{BOARD}.{name}", joints_of(tree)
    if not joints:
        raise ResolutionError(f"{place}: the base has no boards; define each board as [[board]]")
    if not isinstance(table, dict):
        raise ResolutionError(
            f"{place}: expected one table for each changed board; write e.g. [board.{joints[-1]}],"
            " or [[board]] with double brackets to replace all boards"
        )
    try:
        return board_paths(tree, name)
    except KeyPathError as error:
        raise ResolutionError(f"{place}: unknown joint{error}") from error
