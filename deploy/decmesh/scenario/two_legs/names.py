"""Translation of the names in events between the planar robot and the robot with two legs.

With two legs, a planar name such as `knee` means both sides. With one leg, `left_knee` means the
planar joint, because the planar model assumes that both legs fail alike.
"""

from collections.abc import Mapping
from typing import Any

from decmesh.scenario.ticks import ResolutionError
from protocol.robot.biped import PITCH_JOINTS, SEGMENTS, SIDES

Table = dict[str, Any]
NAME_KEYS = ("joint", "segment", "link")


def with_role_names(tree: Table, planar_boards: list[Table]) -> Table:
    """Replace the file's own joint and segment names in events and links by the standard ones."""
    joints, segments = _own_names(planar_boards)
    return _renamed(tree, _by_own_name(joints, PITCH_JOINTS), _by_own_name(segments, SEGMENTS))


def _by_own_name(names: list[str], roles: tuple[str, ...]) -> dict[str, str]:
    """Map names to roles. A name such as `left_knee` stays, so that it means only that side."""
    sided = {f"{side}_{role}" for side in SIDES for role in roles}
    return {name: name if name in sided else role for name, role in zip(names, roles, strict=True)}


def with_planar_names(tree: Table) -> Table:
    """Replace sided names in events and links by those of the boards. Raises `ResolutionError`."""
    boards = tree.get("board")
    joints, segments = _own_names(boards if isinstance(boards, list) else [])
    if len(joints) != len(PITCH_JOINTS):
        return tree
    planar = _renamed(
        tree, _by_sided_name(PITCH_JOINTS, joints), _by_sided_name(SEGMENTS, segments)
    )
    for kind in ("link", "event"):
        for i, entry in enumerate(_entries(planar, kind)):
            link = entry.get("link") if isinstance(entry, dict) else None
            if link == f"{joints[0]}-{joints[0]}":
                raise ResolutionError(
                    f"{kind}.{i}.link: the link between the ankles needs two legs; remove the"
                    f" {kind}, or set body.legs=2"
                )
    return planar


def _own_names(boards: list[Any]) -> tuple[list[str], list[str]]:
    joints, segments = [], []
    for board in boards:
        match board:
            case {"joint": str(joint), "link": {"name": str(segment)}}:
                joints.append(joint)
                segments.append(segment)
    return joints, segments


def _by_sided_name(roles: tuple[str, ...], names: list[str]) -> dict[str, str]:
    sided = {
        f"{side}_{role}": name for side in SIDES for role, name in zip(roles, names, strict=True)
    }
    return {sided_name: name for sided_name, name in sided.items() if sided_name not in names}


def _entries(tree: Table, kind: str) -> list[Any]:
    entries = tree.get(kind)
    return entries if isinstance(entries, list) else []


def _renamed(tree: Table, joints: Mapping[str, str], segments: Mapping[str, str]) -> Table:
    links = {
        f"{one}-{other}".replace("_", "-"): f"{joints[one]}-{joints[other]}"
        for one in joints
        for other in joints
    }

    # In place of a link, `all` means all links even if a joint has that name.
    boards = {name: board for name, board in joints.items() if "all" not in (name, board)}

    def renamed(key: str, value: Any) -> Any:
        if not isinstance(value, str) or key not in NAME_KEYS:
            return value
        if key == "link":
            return links.get(value.replace("_", "-"), boards.get(value, value))
        return (joints if key == "joint" else segments).get(value, value)

    match tree.get("network"):
        case {"spare_links": [*names]} if all(isinstance(name, str) for name in names):
            # The spare links of two legs are one link of the planar robot.
            unique = list(dict.fromkeys(renamed("link", name) for name in names))
            tree = tree | {"network": tree["network"] | {"spare_links": unique}}
    return tree | {
        kind: [
            {key: renamed(key, value) for key, value in entry.items()}
            if isinstance(entry, dict)
            else entry
            for entry in entries
        ]
        for kind in ("link", "event")
        if (entries := _entries(tree, kind))
    }
