"""The names of links: `knee-hip`, `all`, or `knee` or `leader` for all cables of that board.

Events, `Robot` and control clients all resolve names here. A name that can mean a link does so.
"""

from collections.abc import Sequence

from decmesh.scenario.ticks import ResolutionError
from protocol.robot.biped import CHAIN_JOINTS, PITCH_JOINTS, SIDES
from protocol.robot.cables import cables_of
from protocol.robot.events import Pairs
from protocol.robot.leader_events import LEADER, role_names
from protocol.robot.structure import Adjacency, all_pairs


def pairs_by_command(
    name: str, joints: Sequence[str], adjacency: Adjacency, *, one_way: bool
) -> list[Pairs]:
    """Return the directed links of each command that a fault of a link or a board needs.

    A link needs one command. A board needs one per cable, in the order of its neighbours, as if the
    user had named each. With `one_way`, they cover only the frames that the board sends. A name
    without a side means the boards of both legs, whose corresponding cables share a command.
    Raises `ResolutionError`.
    """
    if not (boards := named_boards(name, joints)):
        if name != "all" and "-" not in name:
            boards_text = ", ".join(dict.fromkeys([*joints, *_roles(joints)]))
            raise ResolutionError(
                f"link: unknown link or board {name!r}; expected two joints, e.g."
                f" {'-'.join(joints[:2])}, all, or one of {boards_text}"
            )
        return [directed_pairs(name, joints, adjacency, one_way=one_way)]
    if not (cables := board_cables(boards, joints, adjacency, one_way=one_way)):
        raise ResolutionError(f"link: {name} has no cable to another board; name a board with one")
    return cables


def board_cables(
    boards: Sequence[int], joints: Sequence[str], adjacency: Adjacency, *, one_way: bool
) -> list[Pairs]:
    """Like `pairs_by_command`, for the indices of one board or of those of both legs."""
    cables: dict[str, list[tuple[int, int]]] = {}
    for board in boards:
        for other, pairs in cables_of(board, adjacency, one_way=one_way).items():
            key = joints[other].partition("_")[2] if boards[1:] else joints[other]
            cables.setdefault(key, []).extend(pairs)
    return [tuple(dict.fromkeys(pairs)) for pairs in cables.values()]


def named_pairs(name: str, joints: Sequence[str], adjacency: Adjacency, *, one_way: bool) -> Pairs:
    """Return every directed link of a link or a board. Raises `ResolutionError`.

    Any board can become the leader, so that name gives all links.
    """
    if leader_legs(name, joints):
        return tuple(all_pairs(adjacency))
    by_command = pairs_by_command(name, joints, adjacency, one_way=one_way)
    return tuple(pair for pairs in by_command for pair in pairs or all_pairs(adjacency))


def named_boards(name: str, joints: Sequence[str]) -> list[int]:
    """Return the boards that a name in place of a link means; none if it means a link."""
    if name == "all" or ("-" in name and set(_ends(name, joints)) <= set(joints)):
        return []
    joint = name.replace("-", "_")
    if joint in joints:
        return [joints.index(joint)]
    sided = (f"{side}_{joint}" for side in SIDES if _has_two_legs(joints))
    return [joints.index(one) for one in sided if one in joints]


def leader_legs(name: str, joints: Sequence[str]) -> list[int]:
    """Return the legs whose leaders a name in place of a link means; none if it means no leader."""
    roles, role = _roles(joints), name.replace("-", "_")
    if named_boards(name, joints):
        return []
    return [leg for leg, each in enumerate(roles) if role in (each, LEADER)]


def _roles(joints: Sequence[str]) -> list[str]:
    return role_names(two_legs=_has_two_legs(joints))


def directed_pairs(
    link: str, joints: Sequence[str], adjacency: Adjacency, *, one_way: bool
) -> Pairs:
    """Return the directed links (sender, receiver) for a link name; an empty tuple means all.

    A dash may stand for an underscore, as the first one in `left-knee-hip` does for `left_knee`.
    Raises `ResolutionError`.
    """
    if link == "all":
        return ()
    parts = link.split("-")
    if set(parts) <= set(PITCH_JOINTS) and parts[1:] and _has_two_legs(joints):
        sided = ("-".join(f"{side}_{joint}" for joint in parts) for side in SIDES)
        return tuple(*directed_pairs(one, joints, adjacency, one_way=one_way) for one in sided)
    if len(parts) == 1:
        raise ResolutionError(
            f"link: invalid link {link!r}; expected two joints, e.g. {'-'.join(joints[:2])}"
        )
    names = _ends(link, joints)
    for name in names:
        if name not in joints:
            raise ResolutionError(f"link: unknown joint {name!r}; choose from {', '.join(joints)}")
    sender, receiver = (joints.index(name) for name in names)
    if sender not in adjacency[receiver]:
        raise ResolutionError(
            f"link: {names[0]} and {names[1]} are not neighbours; name two connected joints"
        )
    forward, reverse = (sender, receiver), (receiver, sender)
    return (forward,) if one_way else (forward, reverse)


def _ends(link: str, joints: Sequence[str]) -> tuple[str, str]:
    """Split a name with a dash so that as many parts as possible are joints."""
    parts = link.split("-")
    splits = [("_".join(parts[:end]), "_".join(parts[end:])) for end in range(1, len(parts))]
    return max(splits, key=lambda pair: len(set(pair) & set(joints)))


def _has_two_legs(joints: Sequence[str]) -> bool:
    return tuple(joints[: len(CHAIN_JOINTS)]) == CHAIN_JOINTS
