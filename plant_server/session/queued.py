"""The state that a plant will have after its queued commands. No I/O.

A new command is validated against this state, not the current one. A sequence of commands therefore
has the same meaning in a paused run as in a running one.
"""

from plant_server.session.plant import Plant
from plant_server.session.plugs import Plugs
from protocol.robot.events import EventError, HotPlug, Scheduled, Unplug


class QueuedState:
    """The boards and modules that a command finds if it is added for `tick`."""

    def __init__(self, plant: Plant, plugs: Plugs, tick: int) -> None:
        self._plant = plant
        self._plugs = plugs
        unfinished = [Unplug(board) for board in plugs.waited_for if plugs.ending(board)]
        self.commands: list[Scheduled] = [*unfinished, *plant.command_queue.due_by(tick)]
        """The commands that precede it, including unplugs that wait for a process to end."""
        self._last = {
            command.board: command for command in self.commands if isinstance(command, HotPlug)
        }

    def check_plug(self, board: int, *, late: bool) -> None:
        """Raise `EventError` unless the joint will have no board."""
        joint, last = self._plugs.joints[board], self._last.get(board)
        if isinstance(last, Unplug):
            return
        if self._starting(board):
            raise EventError(f"{joint} is already starting")
        if last is not None:
            raise EventError(f"{joint} is already queued to be plugged in; unplug it first")
        if self._plant.roster.present(board):
            silent = ", but is not responding; unplug it first" * late
            raise EventError(f"{joint} is plugged in already{silent}")

    def check_unplug(self, board: int) -> None:
        """Raise `EventError` unless the joint will have a board or module that can be removed."""
        if board in self._plant.sockets.boards:
            return
        self.check_has_board(board)
        # Lockstep waits for a process to start. In realtime, it would outlive the unplug.
        joining = board in self._last or self._plugs.starting(board)
        if joining and self._plant.config.cadence is not None:
            joint = self._plugs.joints[board]
            raise EventError(f"{joint} is still starting; unplug it when it has enrolled")

    def check_has_board(self, board: int) -> None:
        """Raise `EventError` unless the joint will have a board, running or starting."""
        joint, last = self._plugs.joints[board], self._last.get(board)
        if isinstance(last, Unplug):
            raise EventError(f"{joint} is already queued to be unplugged; plug it in first")
        if last is None and not (self._starting(board) or self._plant.roster.present(board)):
            raise EventError(f"{joint} is not plugged in")

    def coms_m(self) -> list[float]:
        """Return each segment's nominal centre of mass, with the modules that will be attached."""
        coms_m = [segment.com_m for segment in self._plant.config.segment_specs]
        for socket, module in self._plant.sockets.plan_after(self.commands).modules.items():
            coms_m[socket] = module.link.com_m
        return coms_m

    def _starting(self, board: int) -> bool:
        return self._plant.start_up.is_starting(board) or self._plugs.starting(board)
