"""The roster: the present boards and the state of each link, as the plant has decided them.

Rule 1: only the plant decides which boards are present (S6). A joint has at most one incarnation.
Rule 2: the plant sends a newly admitted board every setting that has changed since the run began.
"""

from collections import deque
from collections.abc import Sequence
from itertools import compress

from protocol.robot.body_changes import SegmentOrder, segment_values
from protocol.robot.events import (
    ANY,
    PERFECT,
    BoardCommand,
    LinkCommand,
    LinkOrder,
    LinkParameters,
    ReferenceChange,
    ReferenceOrder,
    encode_board_command,
    parameters_after,
)
from protocol.robot.hardware import Segment
from protocol.robot.structure import Adjacency
from protocol.wire.frames import FRAME_BYTES_MAX, NO_TICK


class Roster:
    """The incarnations, network links, references and segment parameters of one robot."""

    def __init__(
        self,
        adjacency: Adjacency,
        initial_faults: dict[tuple[int, int], LinkParameters],
        references_rad: Sequence[float],
        segments: Sequence[Segment],
        legs: Sequence[range] = (),
        *,
        passes_absent: frozenset[int] = frozenset(),
    ) -> None:
        self.adjacency = adjacency
        """Neighbour indices of each board."""
        self.size = size = len(adjacency)
        self._legs = legs or [range(size)]
        """The boards that elect among themselves."""
        self._passes_absent = passes_absent
        """The joints that frames pass even without a board, as on a bus with broadcast."""
        self.incarnations = [0] * size
        """The incarnation that drives each joint; 0 if there is none."""
        self.completed_ticks = [NO_TICK] * size
        self.links = {
            (sender, receiver): initial_faults.get((sender, receiver), PERFECT)
            for receiver, senders in enumerate(adjacency)
            for sender in senders
        }
        self.references_rad = list(references_rad)
        self.segments = list(segments)
        """The segment above each joint."""
        self.just_admitted: set[int] = set()
        """Boards admitted since the last tick, which have received none of its link frames."""
        self._at_boot = dict(self.links), list(references_rad), list(segments)
        self._outboxes: list[deque[bytes]] = [deque() for _ in range(size)]
        self._sides: list[list[int]] | None = None
        """The cached result of `sides`; None after a change of boards or links."""

    def admit(self, board: int, incarnation: int) -> None:
        """Assign a joint to a board. Frames of earlier incarnations become invalid."""
        self.incarnations[board] = incarnation
        self._sides = None
        self.completed_ticks[board] = NO_TICK
        self.just_admitted.add(board)
        self._outboxes[board].clear()
        links, references_rad, segments = self._at_boot
        incoming = [(sender, board) for sender in self.adjacency[board]]
        self._send_link_parameters(
            board, {pair for pair in incoming if self.links[pair] != links[pair]}
        )
        if self.references_rad[board] != references_rad[board]:
            self._send_reference(board)
        if self.segments[board] != segments[board]:
            self._send_segment(board)

    def remove(self, board: int) -> None:
        """Remove a board from the roster."""
        self.incarnations[board] = 0
        self._sides = None
        self._outboxes[board].clear()

    def complete(self, tick: int, answers: Sequence[bytes]) -> None:
        """End a tick. A board with an empty answer has not completed it."""
        if all(answers):
            self.completed_ticks = [tick] * self.size
        else:
            for board in compress(range(self.size), answers):
                self.completed_ticks[board] = tick
        self.just_admitted.clear()

    @property
    def is_quiet(self) -> bool:
        """Whether no board is new, and none has a command waiting for it."""
        return not (self.just_admitted or any(self._outboxes))

    def present(self, board: int) -> bool:
        """Return whether a joint has a board."""
        return self.incarnations[board] != 0

    def set_reference(self, command: ReferenceChange) -> None:
        """Change a board's reference and notify the board."""
        self.references_rad[command.board] = command.reference_rad
        self._send_reference(command.board)

    def refit(self, board: int, segment: Segment) -> None:
        """Change the segment above a joint and notify that joint's board only."""
        self.segments[board] = segment
        self._send_segment(board)

    def install(self, socket: int, segment: Segment, reference_rad: float) -> None:
        """Set the values with which the next board of a socket boots."""
        _, references_rad, segments = self._at_boot
        self.segments[socket] = segments[socket] = segment
        self.references_rad[socket] = references_rad[socket] = reference_rad

    def change(self, command: LinkCommand) -> None:
        """Apply a link command and notify the receivers of the affected links."""
        self._sides = None
        concerned = self.links.keys() & (command.pairs or self.links)
        distinct = {self.links[pair] for pair in concerned}
        after = {link: parameters_after(command, link) for link in distinct}
        for pair in concerned:
            self.links[pair] = after[self.links[pair]]
        for board in range(self.size):
            self._send_link_parameters(board, concerned)

    def command_for(self, board: int, bytes_max: int = FRAME_BYTES_MAX) -> bytes:
        """Return a board's next command if it has one that fits; the others stay queued."""
        outbox = self._outboxes[board]
        return outbox.popleft() if outbox and len(outbox[0]) <= bytes_max else b""

    def neighbours_of(self, board: int) -> list[tuple[int, int, int]]:
        """Return the fields of `Neighbour` for each of a board's neighbours."""
        new, neighbours = board in self.just_admitted, []
        for other in self.adjacency[board]:
            completed_tick = NO_TICK if new else self.completed_ticks[other]
            neighbours.append((self.incarnations[other], completed_tick, 1))
        return neighbours

    def sides(self) -> list[list[int]]:
        """Return the present boards, grouped into the connected components of the network.

        Each of two legs is a network of its own, so the link between the ankles and the holders do
        not count.
        """
        if self._sides is None:
            self._sides = [side for leg in self._legs for side in self._find_sides(leg)]
        return self._sides

    def _find_sides(self, leg: range) -> list[list[int]]:
        sides: list[list[int]] = []
        unvisited = {board for board in leg if board in self._passes_absent or self.present(board)}
        while unvisited:
            side, reached = [], [min(unvisited)]
            unvisited.remove(reached[0])
            while reached:
                board = reached.pop()
                side.append(board)
                linked = [other for other in self.adjacency[board] if other in unvisited]
                linked = [other for other in linked if not self._is_cut(board, other)]
                unvisited.difference_update(linked)
                reached += linked
            sides.append(sorted(filter(self.present, side)))
        return sorted(filter(None, sides))

    def _is_cut(self, board: int, other: int) -> bool:
        return bool(self.links[board, other].cut and self.links[other, board].cut)

    def _send_link_parameters(self, board: int, pairs: set[tuple[int, int]]) -> None:
        """Send a board the parameters of these incoming links; one order if all are equal."""
        neighbours = self.adjacency[board]
        senders = [sender for sender in neighbours if (sender, board) in pairs]
        parameters = [self.links[sender, board] for sender in senders]
        all_selected = len(senders) == len(neighbours)
        if len(senders) > 1 and all_selected and len(set(parameters)) == 1:
            senders = [ANY]
        for sender, current in zip(senders, parameters, strict=False):
            self._send(board, LinkOrder(sender, current))

    def _send_reference(self, board: int) -> None:
        self._send(board, ReferenceOrder(self.references_rad[board]))

    def _send_segment(self, board: int) -> None:
        self._send(board, SegmentOrder(*segment_values(self.segments[board])))

    def _send(self, board: int, message: BoardCommand) -> None:
        if self.present(board):
            self._outboxes[board].append(encode_board_command(message))
