"""The expansion of `body.modules` into boards, in the unvalidated tables of a scenario.

1. The boards are generated as soon as the key is set, so that later settings can name them.
2. Another size generates them again and repeats the user's changes. A change of `board.*` then
   reaches the new boards too. A change of a board that no longer exists is an error.
"""

from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from typing import Any, NamedTuple

from decmesh.scenario.chain.design import MODULES_MAX, SOCKET, Table, chain_tables, segment_name
from decmesh.scenario.ticks import ResolutionError

MODULES_KEY = "body.modules"


class Change(NamedTuple):
    """A value that the user has set on generated boards."""

    board: int | None
    """The board's index; None for every board."""
    keys: Sequence[str]
    table: Table
    """The value, nested below its keys as in a board, so that its paths can be made absolute."""


class ChainBoards(list[Table]):
    """Generated `[[board]]` tables. Any other list of boards is hand-written."""

    def __init__(self, modules: int, changes: Sequence[Change] = ()) -> None:
        super().__init__(chain_tables(modules)["board"])
        self.modules, self.changes = modules, list(changes)
        for index, keys, table in changes:
            for board in self if index is None else [self[index]]:
                _copy_value(keys, table, board)

    def record(self, board: int | None, keys: Sequence[str]) -> None:
        """Keep the current value at `keys` for other sizes."""
        self.changes.append(self._change(board, keys))

    def resized(self, modules: int) -> ChainBoards:
        """Return another size with the same changes. Raises `ResolutionError`."""
        recorded = ChainBoards(self.modules, self.changes)
        edits = [  # A script can edit the tables directly.
            self._change(index, keys)
            for index, tables in enumerate(zip(recorded, self, strict=True))
            for keys in _differing_keys(*tables)
        ]
        for index, keys, _ in (changes := self.changes + edits):
            if index is not None and index >= modules:
                raise ResolutionError(
                    f"{MODULES_KEY}: {modules} is too few, because the scenario sets"
                    f" board.j{index + 1}.{'.'.join(keys)}; use at least {index + 1}, or remove"
                    " that key"
                )
        return ChainBoards(modules, changes)

    def changes_since(self, inherited: int) -> dict[int | None, Table]:
        """Return the current values of all but the first `inherited` changes, by board."""
        tables: dict[int | None, Table] = {}
        for place, (board, keys, table) in enumerate(self.changes[inherited:], inherited + 1):
            later = {each.board for each in self.changes[place:] if _overlap(each.keys, keys)}
            holders = [board] if board is not None else sorted(set(range(len(self))) - later)
            _copy_value(keys, self[holders[0]] if holders else table, tables.setdefault(board, {}))
        return tables

    def _change(self, board: int | None, keys: Sequence[str]) -> Change:
        change = Change(board, keys, {})
        _copy_value(keys, self[board or 0], change.table)
        return change


def is_chain(tree: Mapping[str, Any]) -> bool:
    """Return whether tables have the key `body.modules`, valid or not."""
    return isinstance(body := tree.get("body"), dict) and "modules" in body


def expand_chain(tree: Table) -> None:
    """Give the tables the boards of `body.modules`, if it is set. Raises `ResolutionError`.

    Only top-level values are replaced, so a shallow copy protects the original.
    """
    if not is_chain(tree):
        return
    modules, boards = _checked_size(tree["body"]), tree.get("board")
    if boards is None:
        for name, default in chain_tables(modules).items():
            stated = tree.setdefault(name, default)
            if isinstance(stated, dict) and isinstance(default, dict):
                tree[name] = default | stated
        tree["board"] = ChainBoards(modules)
    elif not (
        isinstance(boards, ChainBoards)
        and len(boards) == boards.modules
        and all(isinstance(board, dict) for board in boards)
    ):
        raise ResolutionError(
            f"{MODULES_KEY}: {modules} generated boards cannot be combined with [[board]] tables;"
            " remove one of them, or start from the scenario chain and change e.g. [board.j1]"
        )
    elif modules != boards.modules:
        tree["board"] = boards.resized(modules)
        if isinstance(tree.get("socket"), list):
            tree["socket"] = [_moved(each, boards.modules, modules) for each in tree["socket"]]


def _checked_size(body: Table) -> int:
    modules = body["modules"]
    if type(modules) is not int or not 1 <= modules <= MODULES_MAX:
        raise ResolutionError(
            f"{MODULES_KEY}: invalid size {modules!r:.40}; use a whole number from 1 to"
            f" {MODULES_MAX}"
        )
    match body:
        case {"legs": 2}:
            raise ResolutionError(
                f"{MODULES_KEY}: a chain cannot be combined with body.legs=2; remove one of them"
            )
    return modules


def _moved(socket: Any, old_size: int, new_size: int) -> Any:
    """Keep the chain's own socket on its top segment."""
    place = (socket.get("name"), socket.get("segment")) if isinstance(socket, dict) else None
    is_on_top = place == (SOCKET, segment_name(old_size))
    return socket | {"segment": segment_name(new_size)} if is_on_top else socket


def _copy_value(keys: Sequence[str], source: Table, target: Table) -> None:
    """Make `target` equal `source` at `keys`. A list on the way is copied whole."""
    key, *inner = keys
    if key not in source:
        target.pop(key, None)
    elif inner and isinstance(source[key], dict):
        if not isinstance(target.get(key), dict):
            target[key] = {}
        _copy_value(inner, source[key], target[key])
    else:
        target[key] = deepcopy(source[key])


def _overlap(keys: Sequence[str], others: Sequence[str]) -> bool:
    return all(key == other for key, other in zip(keys, others, strict=False))


def _differing_keys(old: Table, new: Table) -> Iterator[list[str]]:
    for key in old | new:
        if isinstance(old.get(key), dict) and isinstance(new.get(key), dict):
            yield from ([key, *inner] for inner in _differing_keys(old[key], new[key]))
        elif old.get(key) != new.get(key):
            yield [key]
