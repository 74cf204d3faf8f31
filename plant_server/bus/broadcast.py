"""The way of a user frame along the cables of a bus, to the boards beyond the neighbours (S32).

Rule 1: a line follows the cables of the body. It passes a board that is absent or has faulted.
        A frame does not pass from one line to another.
Rule 2: a frame meets the faults of each cable on its way, in its direction. A frame that is lost on
        a cable reaches no board behind it, and delays add up. It is duplicated at most once.
Rule 3: on its first cable, a frame has the same draws as for the neighbour, which receives it
        directly. The plant passes it on to all other boards, in their observations.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import permutations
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
Reach = dict[int, tuple[int, ...]]
"""By receiver, the delay of each copy of a frame, in ticks."""


class Arrival(NamedTuple):
    """A user frame that has left one line."""

    arrived_ns: int
    sender: int
    tick: int
    """The tick in which it was sent."""
    place: int
    line: int
    routes: int
    """A mask of the sender's neighbours that it counts for."""


class Passage(NamedTuple):
    """A frame on its way to one board beyond the neighbours of its sender."""

    sender: int
    tick: int
    place: int
    line: int
    receiver: int
    late_ticks: tuple[int, ...]
    """The delay of each copy."""
    frame: UserFrame


_FrameOnLine = tuple[int, int, int, int]
"""Sender, sending tick, place and line, as the first fields of a `Passage`."""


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
        self._common_line = {
            (sender, receiver): index
            for index, line in enumerate(lines)
            for sender, receiver in permutations(line.senders, 2)
            if receiver not in adjacency[sender]
        }
        """For each pair of boards that are on one line, but not neighbours."""
        self.cables = Cables(faults, seed=seed, lines=lines)
        self._answers: Sequence[TorqueFrame | None] = ()
        self._arrivals: Sequence[Arrival] = ()
        self._answered = [0] * len(adjacency)
        """The incarnations that completed the previous tick."""
        self._newest = [0] * len(adjacency)
        """The newest incarnation of each board, even if it has left."""
        self._held: dict[int, dict[_FrameOnLine, list[Passage]]] = {}
        """The frames that have not left the bus, by sending tick."""
        self._late: defaultdict[int, list[Passage]] = defaultdict(list)
        """One entry per delayed copy, by due tick."""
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
        self._follow_incarnations(incarnations)
        self._draw(tick - 1, incarnations)
        self._direct = [bytearray() for _ in incarnations]
        self._passed = [[] for _ in incarnations]
        for passage in self._late.pop(tick, ()):
            self._pass_on(passage)
        for _, sender, sent_tick, place, line, _ in self._arrivals:
            age = tick - 1 - sent_tick
            for receiver in self._members[line].intersection(self._adjacency[sender]):
                link = self._adjacency[receiver].index(sender)
                self._direct[receiver] += bytes((link, age, place))
            for passage in self._held.get(sent_tick, {}).pop((sender, sent_tick, place, line), ()):
                for late in passage.late_ticks:
                    if not late:
                        self._pass_on(passage)
                    elif age + late <= TRAVEL_TICKS_MAX:
                        self._late[tick + late].append(passage)

    def order(self, board: int, command: bytes) -> BroadcastOrder:
        """Return the order that lists a board's frames of the open tick."""
        passed = self._passed[board]
        excess = max(len(passed) - RECEIVED_MAX, 0)
        return BroadcastOrder(bytes(self._direct[board]), command, passed[:RECEIVED_MAX], excess)

    def knows_boards(self, incarnations: Sequence[int]) -> bool:
        """Return whether the last two ticks had these boards."""
        return self._answered == incarnations == _incarnations(self._answers)

    def export_passages(self) -> Iterator[tuple[int | None, Passage]]:
        """Yield the frames under way, each with its due tick, or None while it is on the bus."""
        for frames in self._held.values():
            for passages in frames.values():
                yield from ((None, passage) for passage in passages)
        for due_tick, passages in self._late.items():
            yield from ((due_tick, passage) for passage in passages)

    def import_passages(self, passages: Iterable[tuple[int | None, Passage]]) -> None:
        """Replace the frames under way."""
        self._held, self._late = {}, defaultdict(list)
        for due_tick, passage in passages:
            if due_tick is None:
                self._hold(passage)
            else:
                self._late[due_tick].append(passage)

    def _follow_incarnations(self, incarnations: Sequence[int]) -> None:
        """Forget the frames whose sender or receiver has been replaced."""
        new = {i for i, old in enumerate(self._newest) if incarnations[i] not in (0, old)}
        if new:
            self._newest = [now or old for now, old in zip(incarnations, self._newest, strict=True)]
            entries = list(self.export_passages())
            self.import_passages(
                (due, one) for due, one in entries if new.isdisjoint((one.sender, one.receiver))
            )

    def _draw(self, tick: int, incarnations: Sequence[int]) -> None:
        """Draw the reach of a tick's frames. Those of a board that has just left are void."""
        answered = _incarnations(self._answers)
        if answered and answered != self._answered:
            new = {i for i, old in enumerate(self._answered) if answered[i] not in (0, old)}
            for link, model in self.cables.models.items():
                if new.intersection(link):
                    model.restart()
            self._answered = answered
        self.cables.advance(tick)
        self._held.pop(tick - AGE_TICKS_MAX, None)
        for sender, answer in enumerate(self._answers):
            if not answer or answer.incarnation != incarnations[sender]:
                continue
            for place, frame in enumerate(answer.frames):
                for receiver, late in self.cables.reach(sender, tick, place).items():
                    line = self._common_line.get((sender, receiver))
                    if line is not None and 0 != answered[receiver] == self._newest[receiver]:
                        self._hold(Passage(sender, tick, place, line, receiver, late, frame))

    def _hold(self, passage: Passage) -> None:
        self._held.setdefault(passage.tick, {}).setdefault(passage[:4], []).append(passage)

    def _pass_on(self, passage: Passage) -> None:
        position = len(self._direct[passage.receiver]) // 3
        self._passed[passage.receiver].append((position, *passage.frame))

    def _as_queued(self, tick: int, answers: Iterable[TorqueFrame | None]) -> list[Arrival]:
        """Return the arrivals if transmission takes no time."""
        queued = sorted(
            (frame.queued_ns, sender, place)
            for sender, answer in enumerate(answers)
            for place, frame in enumerate(answer.frames if answer else ())
        )
        return [
            Arrival(0, sender, tick, place, line, routes=0)
            for _, sender, place in queued
            for line, members in enumerate(self._members)
            if sender in members
        ]


def _incarnations(answers: Iterable[TorqueFrame | None]) -> list[int]:
    return [answer.incarnation if answer else 0 for answer in answers]


def passed_boards(lines: Iterable[BusLine]) -> frozenset[int]:
    """Return the boards that a broadcast passes in their absence: all that join no two lines."""
    connections = Counter(board for line in lines for board in line.senders)
    return frozenset(board for board, count in connections.items() if count == 1)
