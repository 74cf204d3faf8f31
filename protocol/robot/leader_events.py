"""Commands for the leader, which is known only when they are due.

They wait in the plant's queue like any command. The plant then executes and records the plain
commands for the leader's joint or cables, so no board and no replay needs to know of roles.
"""

from collections.abc import Iterable, Sequence
from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import replace

from protocol.robot.biped import SIDES
from protocol.robot.cables import Cables
from protocol.robot.events import (
    Command,
    MotorFault,
    Plug,
    ProtectedSensorFault,
    ReferenceChange,
    SensorFault,
    Unplug,
)
from protocol.robot.structure import Adjacency

LEADER = "leader"
Leg = Annotated[int, Meta(ge=0, lt=len(SIDES))]
RoleCommand = Unplug | Plug | SensorFault | ProtectedSensorFault | MotorFault | ReferenceChange
"""The commands that can address a leader's joint."""
Tick = Annotated[int, Meta(ge=0, le=2**53)]
_FAULT_NUMBERS_PER_LEG = 2**32
"""Both leaders can share the cable between the ankles, so their faults need different numbers."""


class LeaderCommand(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A command for the leader of a leg. A planar robot has only leg 0."""

    leg: Leg
    command: RoleCommand | Cables
    """A board in it is 0, and stands for the leader."""
    number: int = 0
    """Shared by a timed unplug or link fault and its end; 0 for all other commands."""

    @property
    def plain(self) -> Command:
        """The command's kind and values. Its board or links are placeholders."""
        return self.command.command if isinstance(self.command, Cables) else self.command

    @property
    def is_end(self) -> bool:
        """Whether this ends a timed unplug or link fault."""
        if isinstance(self.command, Cables):
            return self.command.is_end
        return self.number != 0 and isinstance(self.command, Plug)

    @property
    def end(self) -> LeaderCommand:
        """The command that ends this one, if it is a timed unplug or link fault."""
        if isinstance(self.command, Cables):
            return replace(self, command=replace(self.command, is_end=True))
        return LeaderCommand(self.leg, Plug(0), self.number)

    def on(self, board: int) -> RoleCommand:
        """Return the plain command for a board's joint."""
        assert not isinstance(self.command, Cables)
        return replace(self.command, board=board)

    def commands(self, board: int, adjacency: Adjacency) -> list[Command]:
        """Return the plain command for a board's joint, or the link action for each cable."""
        if not isinstance(cables := self.command, Cables):
            return [self.on(board)]
        number = self.number + self.leg * _FAULT_NUMBERS_PER_LEG if self.number else 0
        return [cables.action(pairs, number) for pairs in cables.pairs(board, adjacency)]


class LeaderEvent(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A scheduled command for a leader."""

    tick: Tick
    place: Annotated[int, Meta(ge=0, le=2**31)]
    """The number of events of any kind that precede it in its tick."""
    action: LeaderCommand


def has_cable_fault(actions: Iterable[Command | LeaderCommand]) -> bool:
    """Return whether one of some actions is a fault of a leader's cables."""
    commands = (action.command for action in actions if isinstance(action, LeaderCommand))
    return any(isinstance(command, Cables) and not command.is_heal for command in commands)


def role_names(*, two_legs: bool) -> list[str]:
    """Return the name of each leg's leader. A joint of the same name takes precedence."""
    return [f"{side}_{LEADER}" for side in SIDES] if two_legs else [LEADER]


def in_order(
    events: Iterable[tuple[int, Command]], leader_events: Sequence[LeaderEvent]
) -> list[tuple[int, Command | LeaderCommand]]:
    """Merge both kinds of events, each sorted by tick, in the order in which they were written."""
    by_tick: dict[int, list[Command | LeaderCommand]] = {}
    for tick, command in events:
        by_tick.setdefault(tick, []).append(command)
    for event in leader_events:
        by_tick.setdefault(event.tick, []).insert(event.place, event.action)
    return [(tick, command) for tick in sorted(by_tick) for command in by_tick[tick]]
