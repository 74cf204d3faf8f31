"""The `[[socket]]` tables of a scenario: their conflicts, and the board entries they become."""

from collections.abc import Iterator, Sequence

from decmesh.scenario.parents import structure_from
from decmesh.scenario.schema.tables import (
    BoardTable,
    LinkTable,
    ServoTable,
    SocketTable,
    UnattendedTable,
)
from protocol.robot.hardware import BOARDS_MAX
from protocol.robot.modules import PLACEHOLDER
from protocol.robot.structure import NEIGHBOURS_MAX
from protocol.wire.access import PLANT


def socket_conflicts(sockets: Sequence[SocketTable], boards: Sequence[BoardTable]) -> Iterator[str]:
    """Yield the errors of the sockets, each as `path: reason`."""
    if len(sockets) + len(boards) > BOARDS_MAX:
        yield f"socket: boards and sockets together exceed the limit of {BOARDS_MAX}"
        return
    segments = [board.link.name for board in boards]
    taken = {PLANT, *segments, *(board.joint for board in boards)}
    neighbours = [len(others) for others in structure_from(boards).adjacency]
    for i, socket in enumerate(sockets):
        if socket.name in taken:
            yield f"socket.{i}.name: {socket.name!r} is already in use; choose another name"
        taken.add(socket.name)
        path = f"socket.{i}.segment"
        if socket.segment not in segments:
            yield f"{path}: unknown segment {socket.segment!r}; choose from {', '.join(segments)}"
            continue
        parent = segments.index(socket.segment)
        neighbours[parent] += 1
        joint = boards[parent].joint
        if neighbours[parent] > NEIGHBOURS_MAX:
            yield f"{path}: {joint} would exceed {NEIGHBOURS_MAX} neighbours; use another segment"


def with_sockets(boards: Sequence[BoardTable], sockets: Sequence[SocketTable]) -> list[BoardTable]:
    """Return the boards, followed by a placeholder board for each valid socket."""
    parents = {board.link.name: board for board in reversed(boards)}
    return [*boards, *(_placeholder(socket, parents[socket.segment]) for socket in sockets)]


def _placeholder(socket: SocketTable, parent: BoardTable) -> BoardTable:
    return BoardTable(
        joint=socket.name,
        parent=parent.joint,
        host=socket.host,
        port=socket.port,
        listen=socket.listen,
        controls="joint-angle",
        initial_deg=parent.initial_deg,
        lumped_delay_ms=0.0,
        rate_hz=parent.rate_hz,
        imu=True,
        servo=ServoTable(kp_nm_rad=0.0),
        unattended=UnattendedTable(how="braked"),
        link=LinkTable(
            name=socket.name,
            mass_kg=PLACEHOLDER.mass_kg,
            length_m=PLACEHOLDER.length_m,
            com_m=PLACEHOLDER.com_m,
            inertia_kg_m2=PLACEHOLDER.inertia_kg_m2,
        ),
    )
