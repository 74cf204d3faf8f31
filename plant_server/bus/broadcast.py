"""The way of a user frame along the cables of a bus, to the boards beyond the neighbours (S32).

Rule 1: a line follows the cables of the body. It passes a board that is absent or has faulted.
        A frame does not pass from one line to another.
Rule 2: a frame meets the faults of each cable on its way, in its direction. A frame that is lost on
        a cable reaches no board behind it, and delays add up. It is duplicated at most once.
Rule 3: on its first cable, a frame has the same draws as for the neighbour, which receives it
        directly. The plant passes it on to all other boards, in their observations.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from plant_server.bus.lines import BusLine
from plant_server.bus.scheduler import Link
from protocol.robot.bus import AGE_TICKS_MAX, BroadcastOrder, PassedFrame
from protocol.robot.events import LinkParameters
from protocol.robot.link_faults import LinkModel
from protocol.robot.structure import Adjacency
from protocol.wire.frames import TorqueFrame
from protocol.wire.user_frames import RECEIVED_MAX, SENT_MAX, UserFrame

TRAVEL_TICKS_MAX = 63
"""A frame that would be later than this is lost, as on a single link."""
Arrival = tuple[int, int, int, int]
"""The sender, the sending tick, the place and the line of a frame that has left the bus."""
Reach = dict[int, tuple[int, ...]]
"""By receiver, the delay of each copy of a frame, in ticks."""


class Cables:
    """The directed cables of a tree, with their faults. Without `lines`, they form one line."""

    def __init__(
        self, faults: Mapping[Link, LinkParameters], *, seed: int, lines: Sequence[BusLine] = ()
    ) -> None:
        self._line_of = {link: i for i, line in enumerate(lines) for link in line.links}
        self.models = {
            link: LinkModel(seed=seed, sender=link[0], receiver=link[1], initial_faults=parameters)
            for link, parameters in faults.items()
        }
        self._outgoing: defaultdict[int, list[LinkModel]] = defaultdict(list)
        for model in self.models.values():
            self._outgoing[model.sender].append(model)

    def advance(self, tick: int) -> None:
        """Draw the loss bursts of the next sending tick."""
        for model in self.models.values():
            model.advance_burst(tick)

    def reach(self, sender: int, tick: int, place: int) -> Reach:
        """Return the boards that a frame of the current tick reaches."""
        reached: Reach = {}
        pending: list[tuple[int, int, tuple[int, ...]]] = [(sender, sender, (0,))]
        while pending:
            previous, board, copies = pending.pop()
            number = place if board == sender else SENT_MAX * (1 + sender) + place
            for cable in self._outgoing[board]:
                if board != sender and not self._continues(previous, board, cable.receiver):
                    continue
                if late := cable.frame_delivery(tick, number).late_ticks:
                    late = late if len(copies) == 1 else late[:1]
                    reached[cable.receiver] = tuple(a + b for a in copies for b in late)
                    pending.append((board, cable.receiver, reached[cable.receiver]))
        return reached

    def _continues(self, previous: int, board: int, following: int) -> bool:
        line_of = self._line_of.get
        return following != previous and line_of((previous, board)) == line_of((board, following))


class _Sent(NamedTuple):
    """The frames that one board sent in one tick."""

    frames: Sequence[UserFrame]
    reaches: list[Reach]
    incarnations: Sequence[int]
    """The boards that were present then."""


class Broadcast:
    """Lists the frames that each board receives. In each tick, call `open`, `order`, `close`."""

    def __init__(
        self,
        adjacency: Adjacency,
        faults: Mapping[Link, LinkParameters],
        *,
        seed: int,
        lines: Sequence[BusLine],
    ) -> None:
        self._adjacency = adjacency
        self._members = [frozenset(line.senders) for line in lines]
        self.cables = Cables(faults, seed=seed, lines=lines)
        self._answers: Sequence[TorqueFrame | None] = ()
        self._arrivals: Sequence[Arrival] = ()
        self._answered = [0] * len(adjacency)
        """The incarnations that completed the previous tick."""
        self._newest = [0] * len(adjacency)
        """The newest incarnation of each board, even if it has left."""
        self._sent: dict[int, dict[int, _Sent]] = {}
        """By sending tick and sender."""
        self._late: defaultdict[int, list[tuple[int, int, _Sent, int]]] = defaultdict(list)
        """By due tick: the sender, the receiver, and the frame's batch and place."""
        self._direct: list[bytearray] = []
        self._passed: list[list[PassedFrame]] = []

    def close(
        self, tick: int, answers: Sequence[TorqueFrame | None], arrivals: Sequence[Arrival] | None
    ) -> None:
        """Note a tick's torque frames and the frames that left the bus; None in the warm-up."""
        self._answers = tuple(answers)
        self._arrivals = self._as_queued(tick, answers) if arrivals is None else arrivals

    def open(self, tick: int, incarnations: Sequence[int]) -> None:
        """Draw the faults of the previous tick's frames, and sort out those that are due."""
        self._newest = [new or old for new, old in zip(incarnations, self._newest, strict=True)]
        self._draw(tick - 1, incarnations)
        self._direct = [bytearray() for _ in incarnations]
        self._passed = [[] for _ in incarnations]
        for sender, receiver, sent, place in self._late.pop(tick, ()):
            self._pass_on(sender, receiver, sent, place)
        for sender, sent_tick, place, line in self._arrivals:
            age, neighbours = tick - 1 - sent_tick, self._adjacency[sender]
            members = self._members[line]
            for receiver in members.intersection(neighbours):
                self._direct[receiver] += bytes(
                    (self._adjacency[receiver].index(sender), age, place)
                )
            if (batch := self._sent.get(sent_tick, {}).get(sender)) is None:
                continue
            for receiver, copies in batch.reaches[place].items():
                for late in () if receiver in neighbours or receiver not in members else copies:
                    if not late:
                        self._pass_on(sender, receiver, batch, place)
                    elif age + late <= TRAVEL_TICKS_MAX:
                        self._late[tick + late].append((sender, receiver, batch, place))

    def order(self, board: int, command: bytes) -> BroadcastOrder:
        """Return the order that lists a board's frames of the open tick."""
        passed = self._passed[board]
        excess = max(len(passed) - RECEIVED_MAX, 0)
        return BroadcastOrder(bytes(self._direct[board]), command, passed[:RECEIVED_MAX], excess)

    def _draw(self, tick: int, incarnations: Sequence[int]) -> None:
        """Draw the reach of a tick's frames. Those of a board that has just left are void."""
        answered = [answer.incarnation if answer else 0 for answer in self._answers]
        if answered and answered != self._answered:
            new = {i for i, old in enumerate(self._answered) if answered[i] not in (0, old)}
            for link, model in self.cables.models.items():
                if new.intersection(link):
                    model.restart()
            self._answered = answered
        self.cables.advance(tick)
        self._sent.pop(tick - AGE_TICKS_MAX, None)
        self._sent[tick] = {
            sender: _Sent(
                answer.frames,
                [self.cables.reach(sender, tick, place) for place in range(len(answer.frames))],
                answered,
            )
            for sender, answer in enumerate(self._answers)
            if answer and answer.incarnation == incarnations[sender]
        }

    def _pass_on(self, sender: int, receiver: int, sent: _Sent, place: int) -> None:
        """Deliver a frame, unless its sender or its receiver is newer than the frame."""
        if all(sent.incarnations[board] == self._newest[board] for board in (sender, receiver)):
            position = len(self._direct[receiver]) // 3
            self._passed[receiver].append((position, *sent.frames[place]))

    def _as_queued(self, tick: int, answers: Iterable[TorqueFrame | None]) -> list[Arrival]:
        """Return the arrivals if transmission takes no time."""
        queued = sorted(
            (frame.queued_ns, sender, place)
            for sender, answer in enumerate(answers)
            for place, frame in enumerate(answer.frames if answer else ())
        )
        return [
            (sender, tick, place, line)
            for _, sender, place in queued
            for line, members in enumerate(self._members)
            if sender in members
        ]


def passed_boards(lines: Iterable[BusLine]) -> frozenset[int]:
    """Return the boards that a broadcast passes in their absence: all that join no two lines."""
    connections = Counter(board for line in lines for board in line.senders)
    return frozenset(board for board, count in connections.items() if count == 1)
