"""The bus of a lockstep robot, tick by tick (S25).

Link frames still travel directly between the boards. The plant reads their sizes from the receipts
in the torque frames, schedules them, and lists the frames that have arrived in each board's next
observation. The bus depends on nothing else, so it can be recomputed from a recording.

Rule 1: a link carries frames only while both of its boards respond. When one leaves or is replaced,
        the link's queue is emptied.
Rule 2: a frame that has arrived by the end of tick k is consumed in tick k + 1.
Rule 3: the bus is idle during warm-up, in which every frame arrives at once.
"""

from collections.abc import Sequence
from dataclasses import dataclass, fields
from enum import Enum, auto
from operator import attrgetter
from typing import NamedTuple

from plant_server.bus.frame_times import NS_PER_S
from plant_server.bus.links import BusLayout
from plant_server.bus.scheduler import (
    ArbiterState,
    BusFrame,
    BusScheduler,
    Link,
    QueuedFrame,
    Transmission,
)
from protocol.robot.bus import AGE_TICKS_MAX, BusSettings
from protocol.wire.frames import TorqueFrame


class BusStatus(Enum):
    """The delivery status of a frame on the bus."""

    DELIVERED = auto()
    DROPPED = auto()
    """Its queue overflowed, it timed out, or it did not fit its slot."""
    SKIPPED = auto()
    """It was not due, because frames are sent only every n ticks."""
    ABANDONED = auto()
    """One of the link's boards left."""


class BusTick(NamedTuple):
    """The events on the bus in one tick."""

    settled: dict[tuple[Link, int], BusStatus]
    """By link and sending tick, the frames whose status became known."""
    transmissions: list[Transmission]
    """The transmissions that started in the tick."""
    load: float
    """Share of the tick in which the busiest line was busy."""


@dataclass(slots=True)
class LinkTally:
    """Running totals of one directed link."""

    sent: int = 0
    delivered: int = 0
    late: int = 0
    """Delivered after the end of the tick in which they were sent."""
    dropped: int = 0
    delay_ns: int = 0
    """From ready to arrival, summed over the delivered frames."""
    delay_ns_max: int = 0
    gap_ticks: int = 0
    """Ticks without an arrival, while both boards were present."""
    gap_ticks_max: int = 0

    def settle(self, delay_ns: int | None, age_ticks: int) -> None:
        """Count a frame that has arrived, or that was dropped if `delay_ns` is None."""
        if delay_ns is None:
            self.dropped += 1
            return
        self.delivered += 1
        self.late += age_ticks > 0
        self.delay_ns += delay_ns
        self.delay_ns_max = max(self.delay_ns_max, delay_ns)

    def count_gap(self, *, is_gap: bool) -> None:
        """Extend or end the current gap, at the end of a tick."""
        if is_gap:
            self.gap_ticks += 1
            self.gap_ticks_max = max(self.gap_ticks_max, self.gap_ticks)
        else:
            self.gap_ticks = 0


tally_values = attrgetter(*(field.name for field in fields(LinkTally)))


class BusRules(NamedTuple):
    """The constants of a bus, for the native tick loop."""

    tick_ns: int
    ready_ns: int
    every_ticks: int
    queue_frames: int
    age_ticks_max: int


class LinkState(NamedTuple):
    """A directed link with its `LinkTally`, for the native tick loop."""

    sender: int
    receiver: int
    sender_place: int
    """The receiver's place among the sender's neighbours."""
    receiver_place: int
    arbiter: int
    sender_incarnation: int
    receiver_incarnation: int
    mask: int
    sent: int
    delivered: int
    late: int
    dropped: int
    delay_ns: int
    delay_ns_max: int
    gap_ticks: int
    gap_ticks_max: int
    offered_bytes: int = 0
    """Used within a tick."""


class LineState(NamedTuple):
    """The occupation of a line, for the native tick loop."""

    busy_ns: int
    free_ns: int
    tick_busy_ns: int = 0
    """Used within a tick."""


class BusState(NamedTuple):
    """A bus between two ticks, for the native tick loop."""

    links: list[LinkState]
    queues: list[QueuedFrame]
    arbiters: list[ArbiterState]
    lines: list[LineState]


def starves(bus: BusSettings, gap_ticks: int) -> bool:
    """Return whether a gap in arrivals exceeds the sending interval by a frame's lifetime."""
    return gap_ticks >= bus.every_ticks + AGE_TICKS_MAX


class RobotBus:
    """Schedules the link frames of consecutive ticks."""

    def __init__(self, layout: BusLayout, *, first_tick: int = 0) -> None:
        self.layout, self.ticks = layout, 0
        self.tallies = {link: LinkTally() for link in layout.sizes}
        self.senders: dict[int, LinkTally] = {}
        """The totals of each board's user frames; empty for link frames."""
        self.last: BusTick | None = None
        """None until the first tick after warm-up has ended."""
        self.tick_ns = round(layout.tick_s * NS_PER_S)
        self._ready_ns = round(layout.settings.ready_s * NS_PER_S)
        self._scheduler = BusScheduler(
            layout.settings,
            layout.sizes,
            tick_ns=self.tick_ns,
            start_ns=first_tick * self.tick_ns,
            lines=[line.links for line in layout.lines],
        )
        self._link_indices = {
            link: layout.adjacency[link[0]].index(link[1]) for link in layout.sizes
        }
        self._ends = dict.fromkeys(layout.sizes, (0, 0))
        """The incarnations between which each link's queued frames travel."""
        self._masks = dict.fromkeys(layout.sizes, 1)
        lines = len(layout.lines)
        self._busy_ns, self._free_ns = [0] * lines, [0] * lines

    @property
    def busy_ns(self) -> int:
        """Total busy time of the busiest line."""
        return max(self._busy_ns, default=0)

    @property
    def line_busy_ns(self) -> tuple[int, ...]:
        """Total busy time of each line."""
        return tuple(self._busy_ns)

    @property
    def rules(self) -> BusRules:
        """The constants that `step` depends on, besides the state and the frame times."""
        bus = self.layout.settings
        return BusRules(
            self.tick_ns, self._ready_ns, bus.every_ticks, bus.queue_frames, AGE_TICKS_MAX
        )

    def export_state(self) -> BusState:
        """Return the state between two ticks."""
        arbiters, queues = self._scheduler.export_state()
        owners = [
            number
            for number, arbiter in enumerate(arbiters)
            for _ in range(arbiter.link_start, arbiter.link_stop)
        ]
        links = []
        for (link, tally), arbiter in zip(self.tallies.items(), owners, strict=True):
            places = self._link_indices[link], self._link_indices[link[1], link[0]]
            state = *self._ends[link], self._masks[link], *tally_values(tally)
            links.append(LinkState(*link, *places, arbiter, *state))
        return BusState(links, queues, arbiters, [*map(LineState, self._busy_ns, self._free_ns)])

    def import_state(self, state: BusState, ticks: int) -> None:
        """Continue from an exported state that the native tick loop has advanced by `ticks`."""
        self.ticks += ticks
        self._scheduler.import_state(state.arbiters, state.queues)
        for row in state.links:
            link = row.sender, row.receiver
            self._ends[link] = row.sender_incarnation, row.receiver_incarnation
            self._masks[link] = row.mask
            self.tallies[link] = LinkTally(*tally_values(row))
        self._busy_ns = [line.busy_ns for line in state.lines]
        self._free_ns = [line.free_ns for line in state.lines]

    def delivered_to(self, board: int) -> tuple[int, ...]:
        """Return, per neighbour, a mask of the frames that the board consumes in the next tick."""
        return tuple([self._masks[sender, board] for sender in self.layout.adjacency[board]])

    def step(self, tick: int, answers: Sequence[TorqueFrame | None]) -> BusTick:
        """Queue the frames of a tick, given its torque frames, and advance to its end."""
        settled: dict[tuple[Link, int], BusStatus] = {}
        for link in self._link_indices:
            self._offer(link, tick, answers, settled)
        end_ns = (tick + 1) * self.tick_ns
        deliveries, transmissions = self._scheduler.run_until(end_ns)
        for frame, arrived_ns in deliveries:
            self._settle(frame, arrived_ns, tick, settled)
        expired_ns = end_ns - (AGE_TICKS_MAX - 1) * self.tick_ns
        for link, tally in self.tallies.items():
            if tally.sent != tally.delivered + tally.dropped:
                for frame in self._scheduler.discard(link, expired_ns):
                    self._settle(frame, None, tick, settled)
            tally.count_gap(is_gap=not self._masks[link] and 0 not in self._ends[link])
        return self._finish(settled, transmissions, end_ns)

    def _finish(
        self,
        settled: dict[tuple[Link, int], BusStatus],
        transmissions: list[Transmission],
        end_ns: int,
    ) -> BusTick:
        self.ticks += 1
        self.last = BusTick(settled, transmissions, self._load(transmissions, end_ns))
        return self.last

    def _offer(
        self,
        link: Link,
        tick: int,
        answers: Sequence[TorqueFrame | None],
        settled: dict[tuple[Link, int], BusStatus],
    ) -> None:
        sender, receiver = answers[link[0]], answers[link[1]]
        ends = (sender.incarnation if sender else 0, receiver.incarnation if receiver else 0)
        self._masks[link] = 0
        if ends != self._ends[link]:
            self._ends[link] = ends
            for frame in self._scheduler.discard(link):
                settled[link, frame.ready_ns // self.tick_ns] = BusStatus.ABANDONED
        if sender is None or receiver is None:
            return
        if tick % self.layout.settings.every_ticks:
            settled[link, tick] = BusStatus.SKIPPED
            return
        size_bytes = sender.links[self._link_indices[link]].sent_bytes or self.layout.sizes[link]
        self._scheduler.submit(BusFrame(*link, size_bytes, tick * self.tick_ns + self._ready_ns))
        self.tallies[link].sent += 1

    def _settle(
        self,
        frame: BusFrame,
        arrived_ns: int | None,
        tick: int,
        settled: dict[tuple[Link, int], BusStatus],
    ) -> None:
        link, sent_tick = (frame.sender, frame.receiver), frame.ready_ns // self.tick_ns
        delay_ns = None if arrived_ns is None else arrived_ns - frame.ready_ns
        self.tallies[link].settle(delay_ns, tick - sent_tick)
        if arrived_ns is None:
            settled[link, sent_tick] = BusStatus.DROPPED
            return
        settled[link, sent_tick] = BusStatus.DELIVERED
        self._masks[link] |= 1 << (tick - sent_tick)

    def _load(self, transmissions: list[Transmission], end_ns: int) -> float:
        """Add the busy time within the tick that ends; return the busiest line's share."""
        first_ns = end_ns - self.tick_ns
        busy_ns = [min(max(free_ns - first_ns, 0), self.tick_ns) for free_ns in self._free_ns]
        for line, start_ns, stop_ns, _frame in transmissions:
            busy_ns[line] += min(stop_ns, end_ns) - start_ns
            self._free_ns[line] = max(self._free_ns[line], stop_ns)
        for line, line_busy_ns in enumerate(busy_ns):
            self._busy_ns[line] += line_busy_ns
        return max(busy_ns, default=0) / self.tick_ns
