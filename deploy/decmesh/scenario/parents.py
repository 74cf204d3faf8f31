"""Parents: on whose link each joint stands, by the names that a scenario file gives.

Rule: boards are listed from the ground up, so a parent comes before whatever stands on it. One
      board stands on the ground; where nothing is said, the others stand on the one before.
"""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from decmesh.scenario.tables import BoardTable
from protocol.robot.structure import NEIGHBOURS_MAX, Structure, in_line

GROUND_NAME = "ground"
"""What the first board may say that it stands on."""


class Standing(NamedTuple):
    """A joint, and the joint on whose link it stands, if the file says so."""

    joint: str
    parent: str | None


def standing_in(tree: dict[str, Any]) -> list[Standing]:
    """What a file says of each board, also where the rest of it cannot be read."""
    boards = tree.get("board")
    entries = boards if isinstance(boards, list) else []
    tables = [entry if isinstance(entry, dict) else {} for entry in entries]
    return [
        Standing(str(table.get("joint", "")), parent if isinstance(parent, str) else None)
        for table in tables
        for parent in [table.get("parent")]
    ]


def structure_from(boards: Sequence[BoardTable] | Sequence[Standing]) -> Structure:
    """Who stands on whom; a line where that cannot be (`parent_misfits` says so)."""
    named = [Standing(board.joint, board.parent) for board in boards]
    return in_line(len(boards)) if any(parent_misfits(named)) else _structure(named)


def parent_misfits(boards: Sequence[Standing]) -> Iterator[str]:
    """What is wrong with parents, each as `path: reason`."""
    joints = [board.joint for board in boards]
    wrong = False
    for i, (joint, parent) in enumerate(boards):
        if parent is None or parent in joints[:i] or (i == 0 and parent == GROUND_NAME):
            continue
        wrong = True
        yield f"board.{i}.parent: {_reason(boards, joint, parent, joints)}"
        if parent in joints and _circle(boards, i):
            return  # Each board of a circle would say the same.
    if not wrong:
        yield from _crowds(boards, joints)


def _reason(boards: Sequence[Standing], joint: str, parent: str, joints: Sequence[str]) -> str:
    if parent == GROUND_NAME and parent not in joints:
        return (
            f"only one joint can stand on the ground, and {joints[0]} already does; model two legs"
            " as one leg with their combined mass"
        )
    if parent not in joints:
        known = ", ".join(other for other in joints if other != joint)
        return f"unknown joint {parent!r}; choose from {known}"
    circle = _circle(boards, joints.index(joint))
    if circle:
        there_and_back = " on ".join([*circle, joint])
        return (
            f"the parents form a cycle ({there_and_back}); each parent must be an earlier board,"
            " and the first board has none"
        )
    return f"{parent} comes after {joint}; list the board of {parent} first"


def _circle(boards: Sequence[Standing], start: int) -> list[str]:
    """The joints that one comes by on the way down until it is back; none if it gets down."""
    joints, way, at = [board.joint for board in boards], list[str](), start
    while 0 <= at < len(boards) and joints[at] not in way:
        way.append(joints[at])
        parent = boards[at].parent
        if parent is None:
            at -= 1
        elif parent in joints:
            at = joints.index(parent)
        else:
            return []
    return way if at == start else []


def _crowds(boards: Sequence[Standing], joints: Sequence[str]) -> Iterator[str]:
    """Links on which more stands than their board can have neighbours."""
    for i, others in enumerate(_structure(boards).near):
        if len(others) > NEIGHBOURS_MAX:
            yield (
                f"board.{i}.joint: {joints[i]} has {len(others)} neighbours, but the limit is"
                f" {NEIGHBOURS_MAX}; give some of them another parent"
            )


def _structure(boards: Sequence[Standing]) -> Structure:
    joints = [joint for joint, _ in boards]
    return Structure(
        tuple(
            i - 1 if parent is None or i == 0 else joints.index(parent)
            for i, (_, parent) in enumerate(boards)
        )
    )
