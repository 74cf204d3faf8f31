"""The commands of an order for all boards or for several cables, and its reply. No I/O.

The reply has the keys of a single command's reply, which here span the whole group, and a list with
the ticks of each board or cable.
"""

from typing import Any

from msgspec.structs import replace

from plant_server.session.plant import Plant
from plant_server.session.queued import QueuedState
from plant_server.session.watch import PlantWatch
from protocol.robot.events import EventError, LinkCommand, LinkRepair, Plug, Unplug, command_of
from protocol.robot.modules import Attach
from protocol.wire.control_requests import AllBoardsOrder, CablesOrder

Reply = dict[str, Any]
ENTRY_KEYS = "tick", "until_tick", "to_do"
"""The keys of a reply that concern one board or cable."""


def select_boards(
    plant: Plant, watch: PlantWatch, order: AllBoardsOrder, tick: int
) -> tuple[list[Plug | Unplug], dict[int, str]]:
    """Return the commands for the boards that allow them in `tick`, and why others are skipped."""
    queued = QueuedState(plant, watch.plugs, tick)
    modules = plant.sockets.plan_after(queued.commands).modules
    skipped = {socket: f"{watch.joints[socket]} holds a module" for socket in modules}
    commands: list[Plug | Unplug] = []
    for board in range(plant.size):
        if board in plant.sockets.boards:
            continue
        try:
            if order.action == "unplug":
                queued.check_unplug(board)
                commands.append(Unplug(board))
            else:
                queued.check_plug(board, late=board in watch.late)
                commands.append(Plug(board))
        except EventError as error:
            skipped[board] = str(error)
    return commands, skipped


def cable_commands(order: CablesOrder) -> list[LinkCommand]:
    """Return the command for each cable. Raises `EventError`."""
    command = command_of(order.command)
    if not isinstance(command, LinkCommand):
        raise EventError(f"{order.command[0]} cannot address cables; expected link or heal")
    return [replace(command, pairs=pairs) for pairs in order.cables]


def without_empty_sockets(
    plant: Plant, commands: list[LinkCommand], last_tick: int
) -> list[LinkCommand]:
    """Leave out the faults of cables to sockets that stay empty, which would be lost events.

    Raises `EventError` if no command remains.
    """
    queued = plant.command_queue.due_by(last_tick)
    filled = {command.board for command in queued if isinstance(command, Plug | Attach)}
    empty = {socket for socket in plant.sockets.boards if plant.sockets.is_empty(socket)} - filled
    remaining = [
        command
        for command in commands
        if isinstance(command, LinkRepair)
        or not command.pairs  # All links.
        or any(map(empty.isdisjoint, command.pairs))
    ]
    if not remaining:
        names = ", ".join(plant.config.joints[i] for i in commands[0].pairs[0] if i in empty)
        raise EventError(f"{names} is an empty socket; plug a module in first")
    return remaining


def boards_reply(replies: dict[int, Reply], skipped: dict[int, str], joints: list[str]) -> Reply:
    """Combine the replies to the commands of several boards."""
    return {
        **_combined(list(replies.values())),
        "boards": [{"joint": joints[board], **_entry(reply)} for board, reply in replies.items()],
        "skipped": [
            {"joint": joints[board], "reason": skipped[board]} for board in sorted(skipped)
        ],
    }


def cables_reply(replies: list[Reply], commands: list[LinkCommand], joints: list[str]) -> Reply:
    """Combine the replies to the commands of several cables; the run may end before the last."""
    links = [
        {"link": f"{joints[sender]}-{joints[receiver]}", **_entry(reply)}
        for reply, command in zip(replies, commands, strict=False)
        for sender, receiver in command.pairs
        if sender < receiver or (receiver, sender) not in command.pairs
    ]
    return {**_combined(replies), "links": links}


def _entry(reply: Reply) -> Reply:
    return {key: reply[key] for key in ENTRY_KEYS if key in reply}


def _combined(replies: list[Reply]) -> Reply:
    first, last = replies[0], replies[-1]
    combined = {"tick": first["tick"]}
    if "until_tick" in last:
        combined["until_tick"] = last["until_tick"]
    # The reply to a late board's unplug omits that board, which then no longer blocks the tick.
    late = first.get("waits_for", [])
    for reply in replies:
        late = [joint for joint in late if joint in reply.get("waits_for", ())]
    if late:
        combined |= {"open_tick": first["open_tick"], "waits_for": late}
    if instructions := [reply["to_do"] for reply in replies if reply.get("to_do")]:
        combined["to_do"] = "; ".join(instructions)
    return combined
