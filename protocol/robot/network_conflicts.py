"""Spare links that a robot cannot have. Every conflict is reported as `path: reason`."""

from collections.abc import Iterator, Sequence

from protocol.robot.network import MESH_BOARDS_MAX, Link, Network

KEY = "network.spare_links"


def placement_conflicts(network: Network, joints: Sequence[str]) -> Iterator[str]:
    """Yield each spare link that does not connect two suitable boards."""
    if network.spare_links and len(joints) > MESH_BOARDS_MAX:
        yield (
            f"{KEY}: supported with at most {MESH_BOARDS_MAX} boards, but the body has"
            f" {len(joints)}; remove the key"
        )
        return
    seen = set[Link]()
    for low, high in network.spare_links:
        if not 0 <= low <= high < len(joints):
            yield f"{KEY}: invalid link [{low}, {high}]; expected two board indices, ascending"
        elif (low, high) in seen:
            yield f"{KEY}: {joints[low]}-{joints[high]} is listed twice; remove one"
        elif problem := _problem(network, low, high):
            yield f"{KEY}: {joints[low]}-{joints[high]} {problem}"
        seen.add((low, high))


def _problem(network: Network, low: int, high: int) -> str | None:
    body = network.structure
    if low == high:
        return "connects a board to itself; name two different joints"
    if high in body.adjacency[low]:
        return "is already a link of the body; name two joints that are not neighbours"
    if high in body.sockets:
        return "ends at a socket, which has only one connector; name two permanent boards"
    if body.path_to_ground(low)[-1] != body.path_to_ground(high)[-1]:
        return "does not connect two pitch joints of the same leg; use e.g. ankle-hip"
    return None
