"""The bus of a robot with step boards, tick by tick (S32).

Rule 1: a user frame is queued at its own time, and transmitted once on each line of its sender.
        A board receives the frames of all its lines in the order of their arrival.
Rule 2: each board has a port with one queue on each of its lines. The queues are emptied when the
        board leaves or is replaced.
Rule 3: a frame counts for the link to each neighbour that is present from its queuing to its
        arrival. The frames of one tick have one status, and are delivered only if all of them are.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from operator import attrgetter, itemgetter
from typing import NamedTuple

from msgspec.structs import replace

from plant_server.bus.broadcast import Arrival
from plant_server.bus.links import BusLayout
from plant_server.bus.robot_bus import BusStatus, BusTick, LineState, LinkTally, RobotBus
from plant_server.bus.scheduler import (
    BROADCAST,
    NEVER_NS,
    ArbiterState,
    BusFrame,
    BusProgress,
    Link,
    Transmission,
    UserArbiter,
)
from protocol.robot.bus import AGE_TICKS_MAX, BusSettings, FrameOrder
from protocol.wire.frames import TorqueFrame
from protocol.wire.user_frames import SENT_MAX, UserFrame, frame_limits

SERIAL_FIELD_BYTES = 4
"""A 16-bit identifier and a 16-bit checksum, which only a CAN controller adds by itself."""
Settled = dict[tuple[Link, int], BusStatus]
_ready_ns = attrgetter("ready_ns")


def bus_of(layout: BusLayout, *, first_tick: int = 0) -> RobotBus:
    """Return an idle bus for the kind of frames that a robot sends."""
    return (UserBus if layout.user_frames else RobotBus)(layout, first_tick=first_tick)


def line_settings(bus: BusSettings) -> BusSettings:
    """Return the settings with which a line queues and transmits user frames."""
    header_bytes = bus.header_bytes + (0 if bus.is_can else SERIAL_FIELD_BYTES)
    return replace(bus, queue_frames=SENT_MAX, header_bytes=header_bytes)


class PendingFrame(NamedTuple):
    """A frame that has not arrived on one line."""

    line: int
    routes: int
    """A mask of the sender's neighbours that it counts for."""
    batch_dropped: bool
    """Whether another frame of its tick was dropped."""
    is_ending: bool
    """Whether it is being transmitted."""
    frame: BusFrame


class UserBusState(NamedTuple):
    """A `UserBus` between two ticks, for the native tick loop."""

    senders: dict[int, LinkTally]
    tallies: dict[Link, LinkTally]
    arbiters: list[ArbiterState]
    lines: list[LineState]
    pending: list[PendingFrame]
    arrivals: list[Arrival]


@dataclass(slots=True)
class _Route:
    """The way of a board's frames to one neighbour."""

    link: Link
    bit: int
    """Its bit in a mask of the sender's neighbours."""
    tally: LinkTally
    arrival_tick: int = -1
    """The last tick in which a frame arrived."""


def _mask(routes: Iterable[_Route]) -> int:
    mask = 0
    for route in routes:
        mask |= route.bit
    return mask


@dataclass(slots=True)
class _Batch:
    """The frames that one board sent on one line in one tick."""

    routes: list[_Route]
    unsettled: int
    status: BusStatus = BusStatus.DELIVERED


@dataclass(slots=True)
class _Port:
    """The connection of a board to one line."""

    board: int
    arbiter: UserArbiter
    routes: list[_Route] = field(default_factory=list)
    open_routes: list[_Route] = field(default_factory=list)
    """The routes to the neighbours that are present."""
    batches: dict[int, _Batch] = field(default_factory=dict)
    """The unsettled batches, by tick."""

    def discard(self, ready_before_ns: int = NEVER_NS) -> list[BusFrame]:
        """Remove and return the queued frames."""
        return self.arbiter.discard((self.board, BROADCAST), ready_before_ns)


class UserBus(RobotBus):
    """Schedules the user frames of consecutive ticks."""

    def __init__(self, layout: BusLayout, *, first_tick: int = 0) -> None:
        super().__init__(layout, first_tick=first_tick)
        boards = range(len(layout.adjacency))
        self.senders = {board: LinkTally() for board in boards}
        self._arbiters: list[UserArbiter] = []
        self._ports: list[dict[int, _Port]] = []
        """By line and board."""
        settings, start_ns = line_settings(layout.settings), first_tick * self.tick_ns
        for index, line in enumerate(layout.lines):
            self._arbiters.append(arbiter := UserArbiter(settings, index, line.senders, start_ns))
            self._ports.append(ports := {board: _Port(board, arbiter) for board in line.senders})
            for link in line.links:
                route = _Route(link, 1 << self._link_indices[link], self.tallies[link])
                ports[link[0]].routes.append(route)
        self._all_ports = [port for ports in self._ports for port in ports.values()]
        self._limits = frame_limits(layout.settings, layout.tick_s)
        self._incarnations = [0 for _ in boards]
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
        arbiters, pending = [], []
        for line, arbiter in enumerate(self._arbiters):
            state, frames = arbiter.export_user_state()
            arbiters.append(state)
            for frame, is_ending in frames:
                batch = self._ports[line][frame.sender].batches[frame.ready_ns // self.tick_ns]
                dropped = batch.status is BusStatus.DROPPED
                pending.append(PendingFrame(line, _mask(batch.routes), dropped, is_ending, frame))
        lines = [*map(LineState, self._busy_ns, self._free_ns)]
        return UserBusState(self.senders, self.tallies, arbiters, lines, pending, self.arrivals)

    def import_user_state(self, state: UserBusState, ticks: range) -> None:
        """Continue from an exported state that the native tick loop has run for `ticks`."""
        self.ticks += len(ticks)
        self.senders.update(state.senders)
        for port in self._all_ports:
            port.batches.clear()
            for route in port.routes:
                route.tally = self.tallies[route.link] = state.tallies[route.link]
        self._busy_ns = [line.busy_ns for line in state.lines]
        self._free_ns = [line.free_ns for line in state.lines]
        self._list(state.arrivals, ticks[-1])
        for line, arbiter in enumerate(self._arbiters):
            frames = [(each.frame, each.is_ending) for each in state.pending if each.line == line]
            arbiter.import_user_state(state.arbiters[line], frames)
        for pending in state.pending:
            self._import_batch(pending)

    def step(self, tick: int, answers: Sequence[TorqueFrame | None]) -> BusTick:
        """Queue a tick's frames and advance to its end. Raises ValueError if one is invalid."""
        settled: Settled = {}
        for board, answer in enumerate(answers):
            if (incarnation := answer.incarnation if answer else 0) != self._incarnations[board]:
                self._replace(board, incarnation, settled)
        sent = {i: self._bus_frames(i, tick, one.frames) for i, one in enumerate(answers) if one}
        end_ns = (tick + 1) * self.tick_ns
        transmissions: list[Transmission] = []
        arrived: list[tuple[int, int, BusFrame]] = []
        for line, (arbiter, ports) in enumerate(zip(self._arbiters, self._ports, strict=True)):
            frames: list[BusFrame] = []
            for board, port in ports.items():
                if board in sent:
                    self._queue(port, tick, len(sent[board]), settled)
                    frames += sent[board]
            arbiter.upcoming += sorted(frames, key=_ready_ns)
            arbiter.run_until(end_ns, progress := BusProgress([], transmissions))
            for frame, arrived_ns in progress.deliveries:
                if arrived_ns is None:
                    self._settle_at(ports[frame.sender], frame, None, tick, settled)
                else:
                    arrived.append((arrived_ns, line, frame))
        self._deliver(sorted(arrived, key=itemgetter(0)), tick, settled)
        for port in self._all_ports:
            self._end_tick(port, tick, settled)
        return self._finish(settled, transmissions, end_ns)

    def _deliver(
        self, arrived: list[tuple[int, int, BusFrame]], tick: int, settled: Settled
    ) -> None:
        """Settle the frames that have arrived, each with its time and line."""
        arrivals = []
        for arrived_ns, line, frame in arrived:
            port, sent_tick = self._ports[line][frame.sender], frame.ready_ns // self.tick_ns
            routes = _mask(port.batches[sent_tick].routes)
            arrivals.append(Arrival(arrived_ns, frame.sender, sent_tick, frame.place, line, routes))
            self._settle_at(port, frame, arrived_ns, tick, settled)
        self._list(arrivals, tick)

    def _list(self, arrivals: list[Arrival], tick: int) -> None:
        """Prepare each board's next order from the arrivals of a tick."""
        self.arrivals, self._delivered = arrivals, [b""] * len(self._delivered)
        for _, sender, sent_tick, place, _, routes in arrivals:
            for link, receiver in enumerate(self.layout.adjacency[sender]):
                if routes >> link & 1:
                    place_there = self._link_indices[receiver, sender]
                    self._delivered[receiver] += bytes((place_there, tick - sent_tick, place))

    def _end_tick(self, port: _Port, tick: int, settled: Settled) -> None:
        """Drop the frames that have timed out, and count the gaps of the routes."""
        expired_ns = (tick + 2 - AGE_TICKS_MAX) * self.tick_ns
        for frame in port.discard(expired_ns) if port.batches else ():
            self._settle_at(port, frame, None, tick, settled)
        for route in port.routes:
            waits = port.batches and self._incarnations[route.link[1]]
            route.tally.count_gap(is_gap=route.arrival_tick != tick and bool(waits))

    def _import_batch(self, pending: PendingFrame) -> None:
        line, mask, dropped, _, frame = pending
        port, tick = self._ports[line][frame.sender], frame.ready_ns // self.tick_ns
        if tick not in port.batches:
            routes = [each for each in port.routes if mask & each.bit]
            status = BusStatus.DROPPED if dropped else BusStatus.DELIVERED
            port.batches[tick] = _Batch(routes, 0, status)
        port.batches[tick].unsettled += 1

    def _replace(self, board: int, incarnation: int, settled: Settled) -> None:
        """Abandon the frames from and to a board that has left, joined or was replaced."""
        self._incarnations[board] = incarnation
        for port in self._all_ports:
            port.open_routes = [each for each in port.routes if self._incarnations[each.link[1]]]
            for tick, batch in port.batches.items():
                closed = [route.link for route in batch.routes if board in route.link]
                settled |= {(link, tick): BusStatus.ABANDONED for link in closed}
                batch.routes = [route for route in batch.routes if route.link not in closed]
            if port.board == board:
                port.discard()
                port.batches.clear()

    def _bus_frames(self, board: int, tick: int, frames: Sequence[UserFrame]) -> list[BusFrame]:
        """Validate a board's new frames and return them for the arbiters."""
        queued = []
        for place, frame in enumerate(frames):
            if problem := self._limits.problem(frame):
                raise ValueError(problem)
            ready_ns = tick * self.tick_ns + frame.queued_ns
            queued.append(BusFrame(board, BROADCAST, len(frame.data), ready_ns, frame, place))
        return queued

    def _queue(self, port: _Port, tick: int, count: int, settled: Settled) -> None:
        """Count the new frames of a port."""
        if not count:
            settled |= {(route.link, tick): BusStatus.DELIVERED for route in port.open_routes}
            return
        port.batches[tick] = _Batch(port.open_routes, count)
        self.senders[port.board].sent += count
        for route in port.open_routes:
            route.tally.sent += count

    def _settle_at(
        self, port: _Port, frame: BusFrame, arrived_ns: int | None, tick: int, settled: Settled
    ) -> None:
        sent_tick = frame.ready_ns // self.tick_ns
        batch, age = port.batches[sent_tick], tick - sent_tick
        delay_ns = None if arrived_ns is None else arrived_ns - frame.ready_ns
        self.senders[port.board].settle(delay_ns, age)
        batch.unsettled -= 1
        if delay_ns is None:
            batch.status = BusStatus.DROPPED
        if not batch.unsettled:
            del port.batches[sent_tick]
        for route in batch.routes:
            route.tally.settle(delay_ns, age)
            if delay_ns is not None:
                route.arrival_tick = tick
            if not batch.unsettled:
                settled[route.link, sent_tick] = batch.status
