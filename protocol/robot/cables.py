"""The cables of a board, and a link command for those of a board that is not yet known."""

from msgspec import Struct
from msgspec.structs import replace

from protocol.robot.events import Board, LinkChange, LinkCommand, LinkRepair, Pairs
from protocol.robot.link_stack import PERMANENT, FaultEnd, FaultStart
from protocol.robot.structure import Adjacency


def cables_of(board: int, adjacency: Adjacency, *, one_way: bool) -> dict[int, Pairs]:
    """Return the directed links of each cable by neighbour, in ascending order.

    With `one_way`, they cover only the frames that the board sends.
    """
    cables: dict[int, Pairs] = {}
    for other in sorted(adjacency[board]):
        low, high = sorted((board, other))
        cables[other] = ((board, other),) if one_way else ((low, high), (high, low))
    return cables


class Cables(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag="cables"):
    """A fault or heal of each cable of a board."""

    command: LinkChange | LinkRepair
    """Its list of links is empty, and stands for one cable."""
    one_way: bool = False
    protected: bool = False
    is_end: bool = False
    """Whether this ends the timed fault that `command` began."""
    empty_sockets: tuple[Board, ...] = ()
    """Their cables are left out, unless no other remains."""

    def __hash__(self) -> int:
        """Omit the command's parameters, which are a dictionary."""
        return hash((type(self.command), self.one_way, self.is_end))

    @property
    def is_heal(self) -> bool:
        """Whether this clears the faults of the cables."""
        return isinstance(self.command, LinkRepair)

    def pairs(self, board: int, adjacency: Adjacency) -> list[Pairs]:
        """Return the directed links of each command that a board needs."""
        cables = list(cables_of(board, adjacency, one_way=self.one_way).values())
        return [pairs for pairs in cables if not {*pairs[0]} & {*self.empty_sockets}] or cables

    def action(self, pairs: Pairs, number: int) -> LinkCommand:
        """Return the action of one cable for a `LinkStack`, in which the fault has `number`."""
        command = self.command
        if isinstance(command, LinkRepair) or (number == PERMANENT and not self.protected):
            return replace(command, pairs=pairs)
        if self.is_end:
            return FaultEnd(pairs, command.changes, number)
        return FaultStart(pairs, command.changes, number, self.protected)
