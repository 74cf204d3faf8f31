"""Who is there, and the state of every link as the plant knows it.

Rule 1: the plant alone decides who is there (S6). A joint is driven by one incarnation, or by none.
Rule 2: a board that is put in finds out from the plant what has been changed since the run began.
"""

from collections import deque
from collections.abc import Sequence
from itertools import compress

from protocol.robot.body_changes import SegmentOrder, said_of
from protocol.robot.events import (
    ANY,
    PERFECT,
    BoardCommand,
    LinkCommand,
    LinkOrder,
    LinkParameters,
    ReferenceChange,
    ReferenceOrder,
    concerns,
    encode_board_command,
    parameters_after,
)
from protocol.robot.hardware import Segment
from protocol.robot.structure import Near
from protocol.wire.frames import FRAME_BYTES_MAX, NO_TICK


class Roster:
    """Incarnations, network links, references and data sheets of one body."""

    def __init__(
        self,
        near: Near,
        standing: dict[tuple[int, int], LinkParameters],
        references_rad: Sequence[float],
        sheets: Sequence[Segment],
    ) -> None:
        self.near = near
        """Of each board, its neighbours."""
        self.size = size = len(near)
        self.incarnations = [0] * size
        """Who drives each joint; 0: nobody."""
        self.completed_ticks = [NO_TICK] * size
        self.links = {
            (sender, receiver): standing.get((sender, receiver), PERFECT)
            for receiver, senders in enumerate(near)
            for sender in senders
        }
        self.references_rad = list(references_rad)
        self.sheets = list(sheets)
        """Of the link above each joint."""
        self.newcomers: set[int] = set()
        """Boards since the last tick: what was said in it was not said to them."""
        self._at_boot = dict(self.links), list(references_rad), list(sheets)
        self._outboxes: list[deque[bytes]] = [deque() for _ in range(size)]
        self._sides: list[list[int]] | None = None
        """As `sides` found them last; None when boards or links have changed since."""

    def admit(self, board: int, incarnation: int) -> None:
        """Give a joint to a board; an earlier incarnation's frames are void from here on."""
        self.incarnations[board] = incarnation
        self._sides = None
        self.completed_ticks[board] = NO_TICK
        self.newcomers.add(board)
        self._outboxes[board].clear()
        links, references_rad, sheets = self._at_boot
        ours = [(sender, board) for sender in self.near[board]]
        self._tell(board, {pair for pair in ours if self.links[pair] != links[pair]})
        if self.references_rad[board] != references_rad[board]:
            self._refer(board)
        if self.sheets[board] != sheets[board]:
            self._tell_sheet(board)

    def remove(self, board: int) -> None:
        """Take a board off the roster."""
        self.incarnations[board] = 0
        self._sides = None
        self._outboxes[board].clear()

    def complete(self, tick: int, answers: Sequence[bytes]) -> None:
        """End a tick; the answer of a board that has not completed it is empty."""
        if all(answers):
            self.completed_ticks = [tick] * self.size
        else:
            for board in compress(range(self.size), answers):
                self.completed_ticks[board] = tick
        self.newcomers.clear()

    def present(self, board: int) -> bool:
        """Whether a joint has a board."""
        return self.incarnations[board] != 0

    def refer(self, command: ReferenceChange) -> None:
        """Give a board another reference."""
        self.references_rad[command.board] = command.reference_rad
        self._refer(command.board)

    def refit(self, board: int, sheet: Segment) -> None:
        """The link above a joint is another; nobody but its own board is told."""
        self.sheets[board] = sheet
        self._tell_sheet(board)

    def install(self, socket: int, sheet: Segment, reference_rad: float) -> None:
        """Set the values with which the next board of a socket boots."""
        _, references_rad, sheets = self._at_boot
        self.sheets[socket] = sheets[socket] = sheet
        self.references_rad[socket] = references_rad[socket] = reference_rad

    def change(self, command: LinkCommand) -> None:
        """Change links."""
        self._sides = None
        concerned = {pair for pair in self.links if concerns(command, *pair)}
        for pair in concerned:
            self.links[pair] = parameters_after(command, self.links[pair])
        for board in range(self.size):
            self._tell(board, concerned)

    def command_for(self, board: int, bytes_max: int = FRAME_BYTES_MAX) -> bytes:
        """Return a board's next command if it has one that fits; the others stay queued."""
        outbox = self._outboxes[board]
        return outbox.popleft() if outbox and len(outbox[0]) <= bytes_max else b""

    def neighbours_of(self, board: int) -> list[tuple[int, int, int]]:
        """The roster as one board sees it: of each of its neighbours, the fields of `Neighbour`."""
        new, told = board in self.newcomers, []
        for other in self.near[board]:
            completed_tick = NO_TICK if new else self.completed_ticks[other]
            told.append((self.incarnations[other], completed_tick, 1))
        return told

    def sides(self) -> list[list[int]]:
        """The boards that are there, grouped by who can reach whom over links that are not cut."""
        if self._sides is None:
            self._sides = self._find_sides()
        return self._sides

    def _find_sides(self) -> list[list[int]]:
        found: list[list[int]] = []
        left = {board for board in range(self.size) if self.present(board)}
        while left:
            side, reached = [], [min(left)]
            left.remove(reached[0])
            while reached:
                board = reached.pop()
                side.append(board)
                linked = [other for other in self.near[board] if other in left]
                linked = [other for other in linked if not self._apart(board, other)]
                left.difference_update(linked)
                reached += linked
            found.append(sorted(side))
        return found

    def _apart(self, board: int, other: int) -> bool:
        return bool(self.links[board, other].cut and self.links[other, board].cut)

    def _tell(self, board: int, pairs: set[tuple[int, int]]) -> None:
        """Tell a board how its links are; in one message, if all are meant and all alike."""
        near = self.near[board]
        senders = [sender for sender in near if (sender, board) in pairs]
        parameters = [self.links[sender, board] for sender in senders]
        all_meant = len(senders) == len(near)
        if len(senders) > 1 and all_meant and len(set(parameters)) == 1:
            senders = [ANY]
        for sender, now in zip(senders, parameters, strict=False):
            self._send(board, LinkOrder(sender, now))

    def _refer(self, board: int) -> None:
        self._send(board, ReferenceOrder(self.references_rad[board]))

    def _tell_sheet(self, board: int) -> None:
        self._send(board, SegmentOrder(*said_of(self.sheets[board])))

    def _send(self, board: int, message: BoardCommand) -> None:
        if self.present(board):
            self._outboxes[board].append(encode_board_command(message))
