"""The board that a command for the leader addresses. No I/O.

Rule 1: the leader of a leg is its only board that is enabled and drives its joint.
Rule 2: a command that undoes another follows it, because the leader may have changed since. A plug
        addresses the last unplugged leader that is still absent. `ok` and a heal address the last
        leader that got a fault of that kind.
"""

from collections.abc import Sequence

from plant_server.session.config import PlantConfig
from protocol.robot.biped import LEGS
from protocol.robot.cables import Cables
from protocol.robot.events import EventError, PartCommand, Plug, SensorFault, Unplug
from protocol.robot.leader_events import LeaderCommand, role_names
from protocol.robot.sensors import ALL, OK
from protocol.robot.states import DRIVING
from protocol.wire.frames import TorqueFrame


class Leaders:
    """Resolves the commands for the leaders of one plant."""

    def __init__(self, config: PlantConfig) -> None:
        self._config = config
        self._legs = (range(len(config.joints)),) if config.body is None else LEGS
        self._names = role_names(two_legs=config.body is not None)
        self._unplugged: dict[int, int] = {}
        """The leg of each leader that was unplugged, by board; the latest comes last."""
        self._faulty: dict[tuple[int, type], int] = {}
        """The last leader that got a fault, by leg and by the kind of fault."""
        self.lost: list[tuple[LeaderCommand, str]] = []
        """Each queued command that addressed no board, with the reason."""

    def board_for(self, action: LeaderCommand, frames: Sequence[TorqueFrame | None]) -> int:
        """Return a command's board, given the last tick's frames. Raises `EventError`."""
        leg, command = action.leg, action.command
        if leg >= len(self._legs):
            raise EventError(f"the robot has one leg; use {self._names[0]}")
        if isinstance(command, Plug):
            return self._last_unplugged(leg)
        board = None
        if isinstance(command, PartCommand | Cables) and _clears_faults(command):
            board = self._faulty.get((leg, _kind(command)))
        board = self._leader(leg, frames) if board is None else board
        sensors = self._config.sensors[board]
        if isinstance(command, SensorFault) and command.sensor not in (*sensors, ALL):
            raise EventError(
                f"{self._names[leg]} is {self._config.joints[board]}, which has no"
                f" {command.sensor}; choose from {', '.join(sensors)}"
            )
        return board

    def note(self, action: LeaderCommand, board: int) -> None:
        """Remember the board that a command has addressed, for the command that undoes it."""
        command = action.command
        if isinstance(command, Unplug):
            self.forget_unplug(board)
            self._unplugged[board] = action.leg
        elif isinstance(command, Plug):
            self.forget_unplug(board)
        elif isinstance(command, PartCommand | Cables) and not _clears_faults(command):
            self._faulty[action.leg, _kind(command)] = board

    def forget_unplug(self, board: int) -> None:
        """Note that a board is back, so that no further plug addresses it."""
        self._unplugged.pop(board, None)

    def _leader(self, leg: int, frames: Sequence[TorqueFrame | None]) -> int:
        boards = [
            board
            for board in self._legs[leg]
            if (frame := frames[board]) and frame.enabled > 0 and frame.state in DRIVING
        ]
        if len(boards) == 1:
            return boards[0]
        joints = ", ".join(self._config.joints[board] for board in boards)
        problem = f"several boards are enabled ({joints})" if boards else "no board is enabled"
        if self._config.election_hops is None:
            raise EventError(f"there is no {self._names[leg]} without elections; name a joint")
        raise EventError(
            f"there is no {'single ' if boards else ''}{self._names[leg]}, because {problem}; wait"
            " for the next election, or name a joint"
        )

    def _last_unplugged(self, leg: int) -> int:
        for board, own_leg in reversed(self._unplugged.items()):
            if own_leg == leg:
                return board
        raise EventError(
            f"no board that was unplugged as {self._names[leg]} is absent; name a joint"
        )


def _clears_faults(command: PartCommand | Cables) -> bool:
    return command.is_heal if isinstance(command, Cables) else command.fault == OK


def _kind(command: PartCommand | Cables) -> type:
    """Return the same type for a protected sensor fault as for a plain one."""
    return SensorFault if isinstance(command, SensorFault) else type(command)
