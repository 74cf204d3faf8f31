"""Commands for the leader, which is known only when they are due.

They wait in the plant's queue like any command. The plant then executes and records the plain
command for the leader's joint, so no board and no replay needs to know of roles.
"""

from collections.abc import Iterable, Sequence
from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import replace

from protocol.robot.biped import SIDES
from protocol.robot.events import (
    Command,
    MotorFault,
    Plug,
    ProtectedSensorFault,
    ReferenceChange,
    SensorFault,
    Unplug,
)

LEADER = "leader"
Leg = Annotated[int, Meta(ge=0, lt=len(SIDES))]
RoleCommand = Unplug | Plug | SensorFault | ProtectedSensorFault | MotorFault | ReferenceChange
"""The commands that can address a leader."""


class LeaderCommand(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A command for the leader of a leg. A planar robot has only leg 0."""

    leg: Leg
    command: RoleCommand
    """Its board is 0, and stands for the leader."""
    number: int = 0
    """Shared by a timed unplug and the plug that ends it; 0 for all other commands."""

    @property
    def is_end(self) -> bool:
        """Whether this is the plug that ends a timed unplug."""
        return self.number != 0 and isinstance(self.command, Plug)

    @property
    def end(self) -> "LeaderCommand":
        """The plug that ends this command, if it is a timed unplug."""
        return LeaderCommand(self.leg, Plug(0), self.number)

    def on(self, board: int) -> RoleCommand:
        """Return the plain command for a board."""
        return replace(self.command, board=board)


class LeaderEvent(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A scheduled command for a leader."""

    tick: Annotated[int, Meta(ge=0, le=2**53)]
    place: Annotated[int, Meta(ge=0, le=2**31)]
    """The number of events of any kind that precede it in its tick."""
    action: LeaderCommand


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
