"""Validation of the `parent` keys, which define the tree structure of the body.

Boards are listed from the ground up, so a parent precedes its children. Exactly one board of a
file stands on the ground; `two_legs.split` derives further roots. By default, the
parent of any other board is the previous one.
"""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from decmesh.scenario.schema.tables import BoardTable
from protocol.robot.structure import GROUND, NEIGHBOURS_MAX, Structure, in_line

GROUND_NAME = "ground"
"""The value of `parent` that the first board may use."""


class ParentEntry(NamedTuple):
    """A joint and its parent joint; None if the file does not specify one."""

    joint: str
    parent: str | None


def parent_entries(tree: dict[str, Any]) -> list[ParentEntry]:
    """Return the joint and parent of each board, even if its other keys are invalid."""
    boards = tree.get("board")
    entries = boards if isinstance(boards, list) else []
    tables = [entry if isinstance(entry, dict) else {} for entry in entries]
    return [
        ParentEntry(str(table.get("joint", "")), parent if isinstance(parent, str) else None)
        for table in tables
        for parent in [table.get("parent")]
    ]


def structure_from(boards: Sequence[BoardTable] | Sequence[ParentEntry]) -> Structure:
    """Return the body's structure, or a simple chain if `parent_conflicts` reports an error."""
    entries = [ParentEntry(board.joint, board.parent) for board in boards]
    is_invalid = any(parent_conflicts(entries, several_roots=True))
    return in_line(len(boards)) if is_invalid else _structure(entries)


def parent_conflicts(
    boards: Sequence[ParentEntry], *, several_roots: bool = False
) -> Iterator[str]:
    """Yield the errors in the `parent` keys, as `path: reason`."""
    joints = [board.joint for board in boards]
    has_error = False
    for i, (joint, parent) in enumerate(boards):
        may_be_root = i == 0 or several_roots
        if parent is None or parent in joints[:i] or (may_be_root and parent == GROUND_NAME):
            continue
        has_error = True
        yield f"board.{i}.parent: {_reason(boards, joint, parent, joints)}"
        if parent in joints and _cycle(boards, i):
            return  # Every board of a cycle would report the same error.
    if not has_error:
        yield from _neighbour_limit_errors(boards, joints)


def _reason(boards: Sequence[ParentEntry], joint: str, parent: str, joints: Sequence[str]) -> str:
    if parent == GROUND_NAME and parent not in joints:
        return (
            f"only one joint can stand on the ground, and {joints[0]} already does; model two legs"
            " as one leg with their combined mass, which body.legs=2 splits"
        )
    if parent not in joints:
        choices = ", ".join(other for other in joints if other != joint)
        return f"unknown joint {parent!r}; choose from {choices}"
    cycle = _cycle(boards, joints.index(joint))
    if cycle:
        chain = " on ".join([*cycle, joint])
        return (
            f"the parents form a cycle ({chain}); each parent must be an earlier board,"
            " and the first board has none"
        )
    return f"{parent} comes after {joint}; list the board of {parent} first"


def _cycle(boards: Sequence[ParentEntry], start: int) -> list[str]:
    """Return the joints on a cycle of parents through `start`; empty if there is none."""
    joints, visited, index = [board.joint for board in boards], list[str](), start
    while 0 <= index < len(boards) and joints[index] not in visited:
        visited.append(joints[index])
        parent = boards[index].parent
        if parent is None:
            index -= 1
        elif parent in joints:
            index = joints.index(parent)
        else:
            return []
    return visited if index == start else []


def _neighbour_limit_errors(boards: Sequence[ParentEntry], joints: Sequence[str]) -> Iterator[str]:
    """Yield an error for each board that has too many neighbours."""
    for i, others in enumerate(_structure(boards).adjacency):
        if len(others) > NEIGHBOURS_MAX:
            yield (
                f"board.{i}.joint: {joints[i]} has {len(others)} neighbours, but the limit is"
                f" {NEIGHBOURS_MAX}; give some of them another parent"
            )


def _structure(boards: Sequence[ParentEntry]) -> Structure:
    joints = [joint for joint, _ in boards]
    parents = []
    for i, (_, parent) in enumerate(boards):
        if parent is None:
            parents.append(i - 1)
        else:
            parents.append(joints.index(parent) if parent in joints[:i] else GROUND)
    return Structure(tuple(parents))
