"""The commands of a scenario that remove a board or bring one.

A fault of an absent board has no effect, and a board that a search overlooks gets no faults. Both
would count as a pass, so every command is classified here.
"""

from typing import NamedTuple, assert_never

from protocol.robot import events
from protocol.robot.body_changes import Load, Swap
from protocol.robot.modules import Attach


class PresenceChange(NamedTuple):
    """The effect of a command on the presence of a board."""

    board: int
    is_present: bool
    """Whether the board is present afterwards."""
    is_module: bool
    """Whether a module is attached to a socket."""


def presence_change(command: events.Command) -> PresenceChange | None:
    """Return the board that a command removes or brings; None if all boards stay as they are."""
    match command:
        case events.Unplug():
            return PresenceChange(command.board, is_present=False, is_module=False)
        case events.Plug():
            return PresenceChange(command.board, is_present=True, is_module=False)
        case Attach():
            return PresenceChange(command.board, is_present=True, is_module=True)
        case (
            events.LinkChange()
            | events.LinkRepair()
            | events.ReferenceChange()
            | events.Push()
            | events.SidewaysPush()
            | events.Wrench()
            | events.Tilt()
            | events.Translation()
            | events.SensorFault()
            | events.MotorFault()
            | Load()
            | Swap()
        ):
            return None
        case _:
            assert_never(command)
