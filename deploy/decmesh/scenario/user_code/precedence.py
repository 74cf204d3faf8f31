"""Custom code and values that lose to those of a file that the scenario extends.

A later file or setting usually replaces an inherited value. But the more specific key wins whatever
the order: one side over both legs, and a board's `controller` over the top-level one. And a Python
module is taken from the first folder that has it, whichever file names it.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import accumulate, pairwise
from pathlib import Path
from typing import Any

from decmesh.scenario.board_changes import leaves
from decmesh.scenario.reading import extended, read_layers
from decmesh.scenario.ticks import ResolutionError
from decmesh.scenario.two_legs.choice import choose_legs
from decmesh.scenario.user_code.controllers import (
    board_tables,
    find_module,
    reference_for,
    side_tables,
)
from protocol.process.streams import one_line
from protocol.robot.biped import PITCH_JOINTS, SIDES
from protocol.robot.scenario import ScenarioError

Tree = dict[str, Any]
Layers = Sequence[tuple[Path, Tree]]


def overridden_controllers(path: Path, tree: Tree) -> tuple[str, ...]:
    """Return the controllers of a valid scenario that were stated in vain: no board ever used them.

    An inherited controller that a later file or setting replaces is not among them.
    """
    stated = _stated(tree)
    if len(stated) <= 1 or not (unused := stated - _used(tree)):
        return ()
    earlier: list[Tree] = []
    with suppress(ScenarioError, ResolutionError):  # The tables need not come from a file.
        earlier = list(accumulate((own for _, own in read_layers(str(path))), extended))
    for inherited in earlier:
        with suppress(ResolutionError):  # A base need not be valid by itself.
            unused -= _used(inherited)
    return tuple(
        sorted(each.__name__ if isinstance(each, type) else Path(str(each)).name for each in unused)
    )


def precedence_notes(layers: Layers, tree: Tree) -> Iterator[str]:
    """Yield a line for each such value. `tree` has the files of `layers` and any settings."""
    yield from _shadowed_modules(layers, _stated(tree) | _rules(tree))
    trees = [*accumulate((own for _, own in layers), extended), tree]
    keys = (key for old, new in pairwise(trees) for key in _changed_in_vain(old, new))
    for joint, side, key in dict.fromkeys(keys):
        yield one_line(
            f"board.{joint}.{key} does not reach {side}, which has inherited its own value; set"
            f" board.{side}.{key} too"
        )


def _stated(tree: Tree) -> set[object]:
    """Return the references and class objects in all keys `controller`."""
    common, own = tree.get("controller"), board_tables(tree)
    if _has_two_legs(tree):
        own += side_tables(tree).values()
    values = [*common.values()] if isinstance(common, Mapping) else [common]
    values += (board.get("controller") for board in own if isinstance(board, Mapping))
    return {value for value in values if isinstance(value, str | type)}


def _used(tree: Tree) -> set[object]:
    split, _ = choose_legs(tree)
    common = split.get("controller")
    named = (
        reference_for(b.get("joint", ""), b.get("controller"), common) for b in board_tables(split)
    )
    return {value for value in named if isinstance(value, str | type)}


def _rules(tree: Tree) -> set[object]:
    election = tree.get("election")
    values = map(election.get, ("rule", "protocol")) if isinstance(election, Mapping) else ()
    return {value for value in values if isinstance(value, str) and ":" in value}


def _shadowed_modules(layers: Layers, references: set[object]) -> Iterator[str]:
    folders = [path.parent for path, _ in reversed(layers)]
    for reference in sorted(each for each in references if isinstance(each, str)):
        stating = [path for path, own in layers if _contains(own, reference)]
        module = reference.partition(":")[0]
        if not stating or "/" in module:
            continue
        meant, taken = (find_module(module, each) for each in ([stating[-1].parent], folders))
        is_beside = meant is not None and meant.is_relative_to(stating[-1].parent.resolve())
        if meant and taken and is_beside and meant.read_bytes() != taken.read_bytes():
            yield one_line(
                f"{stating[-1]} names {reference}, but {taken} is used instead of {meant}, because"
                " it is beside the extending file; rename one of them"
            )


def _contains(tables: Tree, reference: str) -> bool:
    own = (*board_tables(tables), tables)
    return any(value == reference for table in own for _, value in leaves(table))


def _changed_in_vain(old: Tree, new: Tree) -> Iterator[tuple[str, str, str]]:
    """Yield the joint, side and key of each value for both legs that one leg does not get."""
    if not _has_two_legs(new):
        return
    for before, after, role in zip(
        board_tables(old), board_tables(new), PITCH_JOINTS, strict=False
    ):
        earlier = list(leaves(before))
        for keys, value in leaves(after):
            for side in (f"{side}_{role}" for side in SIDES):
                kept, own = (_side_value(tree, side, keys) for tree in (old, new))
                if (keys, value) not in earlier and own not in (None, value) and own == kept:
                    yield after["joint"], side, ".".join(keys)


def _side_value(tree: Tree, side: str, keys: list[str]) -> object:
    table = side_tables(tree).get(side)
    found = leaves(table) if isinstance(table, dict) else ()
    return next((value for path, value in found if path == keys), None)


def _has_two_legs(tree: Tree) -> bool:
    return isinstance(body := tree.get("body"), Mapping) and body.get("legs") == len(SIDES)
