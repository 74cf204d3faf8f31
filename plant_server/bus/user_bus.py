"""The CAN bus of a robot with step boards, tick by tick (S32).

Rule 1: a user frame is queued at its own time and transmitted once, whatever the number of
        neighbours. Of all waiting frames, that with the lowest identifier goes first.
Rule 2: each board has one queue. It is emptied when the board leaves or is replaced.
Rule 3: a frame counts for the link to each neighbour that is present from its queuing to its
        arrival. The frames of one tick have one status, and are delivered only if all of them are.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from operator import attrgetter
from typing import NamedTuple

from msgspec.structs import replace

from plant_server.bus.broadcast import Arrival
from plant_server.bus.links import BusLayout
from plant_server.bus.robot_bus import BusStatus, BusTick, LineState, LinkTally, RobotBus
from plant_server.bus.scheduler import BROADCAST, ArbiterState, BusFrame, BusScheduler, Link
from protocol.robot.bus import AGE_TICKS_MAX, FrameOrder
from protocol.wire.frames import TorqueFrame
from protocol.wire.user_frames import SENT_MAX, USER_DATA_BYTES_MAX, UserFrame, frame_limits

Settled = dict[tuple[Link, int], BusStatus]
_ready_ns = attrgetter("ready_ns")


def bus_of(layout: BusLayout, *, first_tick: int = 0) -> RobotBus:
    """Return an idle bus for the kind of frames that a robot sends."""
    return (UserBus if layout.user_frames else RobotBus)(layout, first_tick=first_tick)


PendingFrame = tuple[BusFrame, int, bool, bool]
"""A frame that has not arrived, a mask of the neighbours that it counts for, whether another frame
of its tick was dropped, and whether it is on the line."""


class UserBusState(NamedTuple):
    """A `UserBus` between two ticks, for the native tick loop."""

    senders: dict[int, LinkTally]
    tallies: dict[Link, LinkTally]
    arbiter: ArbiterState
    lines: list[LineState]
    pending: list[PendingFrame]
    delivered: list[bytes]
    """The entries of each board's next `FrameOrder`."""


@dataclass(slots=True)
class _Route:
    """The way of a board's frames to one neighbour."""

    link: Link
    place: int
    """The sender's place among the receiver's neighbours."""
    tally: LinkTally
    arrival_tick: int = -1
    """The last tick in which a frame arrived."""


@dataclass(slots=True)
class _Batch:
    """The frames that one board sent in one tick."""

    routes: list[_Route]
    unsettled: int
    status: BusStatus = BusStatus.DELIVERED


class UserBus(RobotBus):
    """Schedules the user frames of consecutive ticks."""

    def __init__(self, layout: BusLayout, *, first_tick: int = 0) -> None:
        super().__init__(layout, first_tick=first_tick)
        boards = range(len(layout.adjacency))
        self.senders = {board: LinkTally() for board in boards}
        self._scheduler = BusScheduler(
            replace(layout.settings, queue_frames=SENT_MAX),
            {(board, BROADCAST): USER_DATA_BYTES_MAX for board in boards},
            tick_ns=self.tick_ns,
            start_ns=first_tick * self.tick_ns,
            by_identifier=True,
        )
        self._limits = frame_limits(layout.settings, layout.tick_s)
        self._incarnations = [0 for _ in boards]
        self._batches: list[dict[int, _Batch]] = [{} for _ in boards]
        """Each board's unsettled batches, by tick."""
        self._routes = [
            _Route(link, self._link_indices[link[1], link[0]], tally)
            for link, tally in self.tallies.items()
        ]
        self._open_routes: list[list[_Route]] = [[] for _ in boards]
        """Each board's routes to the neighbours that are present."""
        self._delivered = [b""] * len(boards)
        self.arrivals: list[Arrival] = []
        """The frames that left the bus in the last tick, in order."""

    def order(self, board: int, command: bytes) -> FrameOrder:
        """Return the order that lists the frames which a board consumes in the next tick."""
        return FrameOrder(self._delivered[board], command)

    def knows_boards(self, incarnations: Sequence[int]) -> bool:
        """Return whether the last tick had these boards."""
        return self._incarnations == incarnations

    def place_of(self, link: Link) -> int:
        """Return the receiver's place among the sender's neighbours."""
        return self._link_indices[link]

    def export_user_state(self) -> UserBusState:
        """Return the state, which is valid until the next tick."""
        arbiter, frames = self._scheduler.export_user_state()
        pending = []
        for frame, is_ending in frames:
            batch = self._batches[frame.sender][frame.ready_ns // self.tick_ns]
            mask = sum(1 << self._link_indices[route.link] for route in batch.routes)
            pending.append((frame, mask, batch.status is BusStatus.DROPPED, is_ending))
        lines = [*map(LineState, self._busy_ns, self._free_ns)]
        return UserBusState(self.senders, self.tallies, arbiter, lines, pending, self._delivered)

    def import_user_state(self, state: UserBusState, ticks: int) -> None:
        """Continue from an exported state that the native tick loop has advanced by `ticks`."""
        self.ticks += ticks
        self.senders.update(state.senders)
        for route in self._routes:
            route.tally = self.tallies[route.link] = state.tallies[route.link]
        self._busy_ns = [line.busy_ns for line in state.lines]
        self._free_ns = [line.free_ns for line in state.lines]
        self._delivered = state.delivered
        frames = [(frame, is_ending) for frame, _, _, is_ending in state.pending]
        self._scheduler.import_user_state(state.arbiter, frames)
        self._import_batches(state.pending)

    def step(self, tick: int, answers: Sequence[TorqueFrame | None]) -> BusTick:
        """Queue a tick's frames and advance to its end. Raises ValueError if one is invalid."""
        settled: Settled = {}
        self._delivered = [b""] * len(answers)
        for board, answer in enumerate(answers):
            if (incarnation := answer.incarnation if answer else 0) != self._incarnations[board]:
                self._replace(board, incarnation, settled)
        frames: list[BusFrame] = []
        for board, answer in enumerate(answers):
            if answer is not None:
                frames += self._queue(board, tick, answer.frames, settled)
        frames.sort(key=_ready_ns)
        for frame in frames:
            self._scheduler.submit(frame)
        end_ns = (tick + 1) * self.tick_ns
        deliveries, transmissions = self._scheduler.run_until(end_ns)
        self.arrivals = [
            (frame.sender, frame.ready_ns // self.tick_ns, frame.place)
            for frame, arrived_ns in deliveries
            if arrived_ns is not None
        ]
        for frame, arrived_ns in deliveries:
            self._settle(frame, arrived_ns, tick, settled)
        expired_ns = end_ns - (AGE_TICKS_MAX - 1) * self.tick_ns
        for board, batches in enumerate(self._batches):
            for frame in self._scheduler.discard((board, BROADCAST), expired_ns) if batches else ():
                self._settle(frame, None, tick, settled)
        for route in self._routes:
            sender, receiver = route.link
            waits = self._batches[sender] and self._incarnations[receiver]
            route.tally.count_gap(is_gap=route.arrival_tick != tick and bool(waits))
        return self._finish(settled, transmissions, end_ns)

    def _import_batches(self, pending: Sequence[PendingFrame]) -> None:
        for batches in self._batches:
            batches.clear()
        for frame, mask, dropped, _ in pending:
            batches, tick = self._batches[frame.sender], frame.ready_ns // self.tick_ns
            if tick not in batches:
                routes = self._open_routes[frame.sender]
                routes = [route for route in routes if mask >> self._link_indices[route.link] & 1]
                status = BusStatus.DROPPED if dropped else BusStatus.DELIVERED
                batches[tick] = _Batch(routes, 0, status)
            batches[tick].unsettled += 1

    def _replace(self, board: int, incarnation: int, settled: Settled) -> None:
        """Abandon the frames from and to a board that has left, joined or was replaced."""
        self._incarnations[board] = incarnation
        self._scheduler.discard((board, BROADCAST))
        for sender in (board, *self.layout.adjacency[board]):
            self._open_routes[sender] = [
                route
                for route in self._routes
                if route.link[0] == sender and self._incarnations[route.link[1]]
            ]
            for tick, batch in self._batches[sender].items():
                closed = [route.link for route in batch.routes if board in route.link]
                settled |= {(link, tick): BusStatus.ABANDONED for link in closed}
                batch.routes = [route for route in batch.routes if route.link not in closed]
        self._batches[board].clear()

    def _queue(
        self, board: int, tick: int, frames: Sequence[UserFrame], settled: Settled
    ) -> list[BusFrame]:
        """Count a board's new frames and return them for the scheduler."""
        routes, queued = self._open_routes[board], []
        if not frames:
            settled |= {(route.link, tick): BusStatus.DELIVERED for route in routes}
            return []
        for place, frame in enumerate(frames):
            if problem := self._limits.problem(frame):
                raise ValueError(problem)
            ready_ns = tick * self.tick_ns + frame.queued_ns
            queued.append(BusFrame(board, BROADCAST, len(frame.data), ready_ns, frame, place))
        self._batches[board][tick] = _Batch(routes, len(frames))
        self.senders[board].sent += len(frames)
        for route in routes:
            route.tally.sent += len(frames)
        return queued

    def _settle(self, frame: BusFrame, arrived_ns: int | None, tick: int, settled: Settled) -> None:
        sender, sent_tick = frame.sender, frame.ready_ns // self.tick_ns
        batch, age = self._batches[sender][sent_tick], tick - sent_tick
        delay_ns = None if arrived_ns is None else arrived_ns - frame.ready_ns
        self.senders[sender].settle(delay_ns, age)
        batch.unsettled -= 1
        if delay_ns is None:
            batch.status = BusStatus.DROPPED
        if not batch.unsettled:
            del self._batches[sender][sent_tick]
        for route in batch.routes:
            route.tally.settle(delay_ns, age)
            if delay_ns is not None:
                route.arrival_tick = tick
                self._delivered[route.link[1]] += bytes((route.place, age, frame.place))
            if not batch.unsettled:
                settled[route.link, sent_tick] = batch.status
