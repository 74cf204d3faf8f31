"""The bus scheduler, which decides when each frame is transmitted and when it arrives.

    scheduler = BusScheduler(settings, {(1, 0): 64, (0, 1): 32}, tick_ns=1_000_000)
    scheduler.submit(BusFrame(sender=1, receiver=0, size_bytes=64, ready_ns=0))
    deliveries, transmissions = scheduler.run_until(1_000_000)

Priority: whenever the line is free, the first link with a waiting frame sends one fragment, which
is not interrupted. Background traffic consists of periodic 8-byte frames that precede all links.

User frames: on CAN, the waiting frame with the lowest identifier goes first. A serial line sends
them in the order of their queuing.

Time slots: each link has a slot for its largest frame, used or not. The cycle starts when a tick's
frames are ready and lasts a whole number of ticks, at least `every_ticks`. Background traffic has
the last slot.

Lines are independent of each other, and each has its own background traffic.

Each link has a queue. When it overflows, the oldest frame that has not started is dropped.
"""

from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from math import ceil
from typing import NamedTuple

from plant_server.bus.frame_times import NS_PER_S, fragment_times_ns, frame_time_ns
from protocol.robot.bus import QUEUE_FRAMES_MAX, BusSettings
from protocol.wire.user_frames import UserFrame

Link = tuple[int, int]
"""Sender and receiver."""
BROADCAST = -1
"""The receiver of a user frame."""
BACKGROUND_BYTES = 8
NEVER_NS = 2**63
EXPORTED_NEVER_NS = 2**62
"""Exported times end here, after 146 years, so that their sums fit 64-bit integers."""
NO_LINK = -1
QUEUE_PLACES = QUEUE_FRAMES_MAX + 3
"""An exported queue also has room for a started frame, an overflowing one and an empty entry."""


class BusFrame(NamedTuple):
    """A link frame or user frame that is queued at `ready_ns`."""

    sender: int
    receiver: int
    size_bytes: int
    ready_ns: int
    user: UserFrame | None = None
    place: int = 0
    """The index of a user frame among those of its sender and tick."""


class Delivery(NamedTuple):
    """The outcome of one frame."""

    frame: BusFrame
    arrived_ns: int | None
    """End of its last fragment; None if it was dropped."""


class Transmission(NamedTuple):
    """An interval in which a line is busy."""

    line: int
    """Index into the lines of the bus."""
    start_ns: int
    end_ns: int
    frame: BusFrame | None
    """None for background traffic."""


class PeriodicInterval(NamedTuple):
    """A periodic interval: a time slot, or a background frame."""

    first_ns: int
    period_ns: int
    length_ns: int


class BusProgress(NamedTuple):
    """Frames that arrived or were dropped, and transmissions that started."""

    deliveries: list[Delivery]
    transmissions: list[Transmission]


class QueuedFrame(NamedTuple):
    """An entry of a queue, for the native tick loop. By default it is empty."""

    size_bytes: int = 0
    ready_ns: int = 0
    fragments_sent: int = 0


class ArbiterState(NamedTuple):
    """An arbiter, for the native tick loop. Links are numbered in order of priority."""

    line: int
    link_start: int
    link_stop: int
    background_period_ns: int
    background_length_ns: int
    slot_first_ns: int
    slot_period_ns: int
    """0 without a slot."""
    slot_length_ns: int
    now_ns: int
    free_ns: int
    background_ns: int
    ending_link: int = NO_LINK
    ending_bytes: int = 0
    ending_ready_ns: int = 0
    ending_arrived_ns: int = 0


UserLineFrames = list[tuple[BusFrame, bool]]
"""The user frames that have not arrived, each with whether it is on the line."""


class BusScheduler:
    """A bus with its queues. `links` gives each link's largest frame, highest priority first.

    `lines` groups them in that order. By default they share one line, if the bus allows it.
    """

    def __init__(
        self,
        bus: BusSettings,
        links: Mapping[Link, int],
        *,
        tick_ns: int,
        start_ns: int = 0,
        lines: Iterable[Sequence[Link]] | None = None,
    ) -> None:
        if lines is None:
            lines = [[link] for link in links] if bus.is_full_duplex else [list(links)]
        self._arbiters: list[_Arbiter] = []
        for index, line in enumerate(lines):
            sizes = {link: links[link] for link in line}
            self._arbiters += _arbiters(bus, index, sizes, tick_ns, start_ns)
        self._arbiter_of = {link: each for each in self._arbiters for link in each.queues}

    def submit(self, frame: BusFrame) -> None:
        """Add a frame. Ready times must not decrease, nor precede the last `run_until`."""
        self._arbiter_of[frame.sender, frame.receiver].upcoming.append(frame)

    def run_until(self, time_ns: int) -> BusProgress:
        """Advance to a time. Frames that end exactly then have arrived."""
        progress = BusProgress([], [])
        for arbiter in self._arbiters:
            arbiter.run_until(time_ns, progress)
        return progress

    def discard(self, link: Link, ready_before_ns: int = NEVER_NS) -> list[BusFrame]:
        """Remove and return a link's queued frames. A fragment that has started still ends."""
        return self._arbiter_of[link].discard(link, ready_before_ns)

    def export_state(self) -> tuple[list[ArbiterState], list[QueuedFrame]]:
        """Return the arbiters, and `QUEUE_PLACES` entries per link. All frames must be ready."""
        queues: list[QueuedFrame] = []
        return [arbiter.export_state(queues) for arbiter in self._arbiters], queues

    def import_state(self, arbiters: Sequence[ArbiterState], queues: Sequence[QueuedFrame]) -> None:
        """Continue from an exported state that the native tick loop has advanced."""
        for arbiter, state in zip(self._arbiters, arbiters, strict=True):
            arbiter.import_state(state, queues)


def schedule(
    bus: BusSettings, links: Mapping[Link, int], frames: Iterable[BusFrame], *, tick_ns: int
) -> list[Delivery]:
    """Send frames over an idle bus until each has arrived or was dropped."""
    scheduler, ordered = BusScheduler(bus, links, tick_ns=tick_ns), sorted(frames, key=_ready_ns)
    for frame in ordered:
        scheduler.submit(frame)
    deliveries: list[Delivery] = []
    time_ns = 0
    while len(deliveries) < len(ordered):
        time_ns += tick_ns
        deliveries += scheduler.run_until(time_ns).deliveries
    return deliveries


def background_frames(bus: BusSettings) -> PeriodicInterval | None:
    """Return the background traffic of a line without time slots."""
    if not bus.background_load:
        return None
    length_ns = frame_time_ns(bus, BACKGROUND_BYTES)
    return PeriodicInterval(0, round(min(length_ns / bus.background_load, NEVER_NS)), length_ns)


def time_slots(
    bus: BusSettings, links: Mapping[Link, int], tick_ns: int
) -> tuple[dict[Link, PeriodicInterval], PeriodicInterval | None]:
    """Return the slot of each link, and that of the background traffic."""
    lengths_ns = {link: frame_time_ns(bus, size) for link, size in links.items()}
    ticks = ceil(sum(lengths_ns.values()) / (1.0 - bus.background_load) / tick_ns)
    cycle_ns = ceil(max(ticks, 1) / bus.every_ticks) * bus.every_ticks * tick_ns
    slots, start_ns = {}, round(bus.ready_s * NS_PER_S)
    for link, length_ns in lengths_ns.items():
        slots[link] = PeriodicInterval(start_ns, cycle_ns, length_ns)
        start_ns += length_ns
    rest_ns = int(bus.background_load * cycle_ns)
    return slots, PeriodicInterval(start_ns, cycle_ns, rest_ns) if rest_ns else None


def _arbiters(
    bus: BusSettings, index: int, links: Mapping[Link, int], tick_ns: int, start_ns: int
) -> list[_Arbiter]:
    """Return the arbiter of a line with priorities, or one for each of its time slots."""
    if bus.arbitration == "priority":
        return [_Arbiter(bus, index, links, _starting_at(start_ns, background_frames(bus)))]
    slots, background = time_slots(bus, links, tick_ns)
    arbiters = [_Arbiter(bus, index, [link], slot=slot) for link, slot in slots.items()]
    return [*arbiters, _Arbiter(bus, index, [], _starting_at(start_ns, background))]


def _starting_at(time_ns: int, interval: PeriodicInterval | None) -> PeriodicInterval | None:
    """Omit the repetitions that start before a time."""
    if interval is None or interval.first_ns >= time_ns:
        return interval
    return interval._replace(first_ns=time_ns + (interval.first_ns - time_ns) % interval.period_ns)


def _ready_ns(frame: BusFrame) -> int:
    return frame.ready_ns


class _Arbiter:
    """Links that compete by priority, or one link in its time slot."""

    def __init__(
        self,
        bus: BusSettings,
        index: int,
        links: Iterable[Link],
        background: PeriodicInterval | None = None,
        slot: PeriodicInterval | None = None,
    ) -> None:
        self._bus, self._index, self._background, self._slot = bus, index, background, slot
        self.upcoming: deque[BusFrame] = deque()
        self.queues: dict[Link, deque[BusFrame]] = {link: deque() for link in links}
        self._fragments_sent: dict[Link, int] = {}
        """Fragments sent so far, for each link whose first queued frame has started."""
        self._queued = 0
        self._times_ns: dict[int, tuple[int, ...]] = {}
        """`fragment_times_ns` by size, which saves hashing the bus settings for each frame."""
        self._ending: Delivery | None = None
        """The frame whose last fragment is on the line."""
        self._now_ns = self._free_ns = 0
        self._background_ns = NEVER_NS if background is None else background.first_ns

    def run_until(self, time_ns: int, progress: BusProgress) -> None:
        while (start_ns := self._next_start_ns()) < time_ns:
            self._now_ns = start_ns
            self._settle(start_ns, progress)
            self._transmit(progress)
        self._now_ns = time_ns
        self._settle(time_ns, progress)

    def discard(self, link: Link, ready_before_ns: int) -> list[BusFrame]:
        queue, removed = self.queues[link], []
        if self._ending is not None:
            frame = self._ending.frame
            if frame[:2] == link and frame.ready_ns < ready_before_ns:
                removed.append(frame)
                self._ending = None
        while queue and queue[0].ready_ns < ready_before_ns:
            removed.append(queue.popleft())
            self._fragments_sent.pop(link, None)
            self._queued -= 1
        return removed

    def export_state(self, queues: list[QueuedFrame]) -> ArbiterState:
        """Return the state, and append the queues to those of the preceding links."""
        assert not self.upcoming
        link_start = len(queues) // QUEUE_PLACES
        for link, queue in self.queues.items():
            for place, frame in enumerate(queue):
                sent = self._fragments_sent.get(link, 0) if place == 0 else 0
                queues.append(QueuedFrame(frame.size_bytes, frame.ready_ns, sent))
            queues += [QueuedFrame()] * (QUEUE_PLACES - len(queue))
        background = self._background or PeriodicInterval(0, 0, 0)
        slot = self._slot or PeriodicInterval(0, 0, 0)
        state = ArbiterState(
            line=self._index,
            link_start=link_start,
            link_stop=link_start + len(self.queues),
            background_period_ns=min(background.period_ns, EXPORTED_NEVER_NS),
            background_length_ns=background.length_ns,
            slot_first_ns=slot.first_ns,
            slot_period_ns=slot.period_ns,
            slot_length_ns=slot.length_ns,
            now_ns=self._now_ns,
            free_ns=self._free_ns,
            background_ns=min(self._background_ns, EXPORTED_NEVER_NS),
        )
        if self._ending is None:
            return state
        frame, arrived_ns = self._ending
        return state._replace(
            ending_link=link_start + list(self.queues).index(frame[:2]),
            ending_bytes=frame.size_bytes,
            ending_ready_ns=frame.ready_ns,
            ending_arrived_ns=arrived_ns or 0,
        )

    def import_state(self, state: ArbiterState, queues: Sequence[QueuedFrame]) -> None:
        """Continue from a state, given the queues of all links of the bus."""
        self._now_ns, self._free_ns = state.now_ns, state.free_ns
        self._background_ns = state.background_ns
        self._fragments_sent, self._ending = {}, None
        for number, link in enumerate(self.queues, state.link_start):
            entries = queues[number * QUEUE_PLACES : (number + 1) * QUEUE_PLACES]
            frames = (BusFrame(*link, size, ready_ns) for size, ready_ns, _ in entries if size)
            self.queues[link] = deque(frames)
            if entries[0].fragments_sent:
                self._fragments_sent[link] = entries[0].fragments_sent
            if number == state.ending_link:
                frame = BusFrame(*link, state.ending_bytes, state.ending_ready_ns)
                self._ending = Delivery(frame, state.ending_arrived_ns)
        self._queued = sum(map(len, self.queues.values()))

    def _next_start_ns(self) -> int:
        ready_ns = 0 if self._queued else self.upcoming[0].ready_ns if self.upcoming else NEVER_NS
        start_ns = max(self._now_ns, self._free_ns, min(ready_ns, self._background_ns))
        if self._slot is not None:
            start_ns = max(start_ns, self._slot.first_ns)
            start_ns += (self._slot.first_ns - start_ns) % self._slot.period_ns
        return start_ns

    def _settle(self, time_ns: int, progress: BusProgress) -> None:
        """Deliver the frame that has ended, and queue those that are ready."""
        if self._ending is not None and self._free_ns <= time_ns:
            progress.deliveries.append(self._ending)
            self._ending = None
        while self.upcoming and self.upcoming[0].ready_ns <= time_ns:
            frame = self.upcoming.popleft()
            link = frame.sender, frame.receiver
            queue, started = self.queues[link], int(link in self._fragments_sent)
            queue.append(frame)
            if len(queue) - started > self._bus.queue_frames:
                progress.deliveries.append(Delivery(queue[started], None))
                del queue[started]
            else:
                self._queued += 1

    def _transmit(self, progress: BusProgress) -> None:
        start_ns = self._now_ns
        if self._background is not None and self._background_ns <= start_ns:
            self._background_ns += self._background.period_ns
            self._free_ns = start_ns + self._background.length_ns
            progress.transmissions.append(Transmission(self._index, start_ns, self._free_ns, None))
            return
        link, position = self._winner()
        frame, sent = self.queues[link][position], self._fragments_sent.pop(link, 0)
        if (times_ns := self._times_ns.get(size := frame.size_bytes)) is None:
            times_ns = self._times_ns[size] = fragment_times_ns(self._bus, size)
        if self._slot is not None:
            times_ns = (sum(times_ns),)
        if sent + 1 < len(times_ns):
            self._fragments_sent[link] = sent + 1
        else:
            del self.queues[link][position]
            self._queued -= 1
            if self._slot is not None and times_ns[0] > self._slot.length_ns:
                progress.deliveries.append(Delivery(frame, None))
                return
            self._ending = Delivery(frame, start_ns + times_ns[sent])
        self._free_ns = start_ns + times_ns[sent]
        progress.transmissions.append(Transmission(self._index, start_ns, self._free_ns, frame))

    def _winner(self) -> tuple[Link, int]:
        """Return the link whose frame is transmitted next, and that frame's place in its queue."""
        return next(link for link, queue in self.queues.items() if queue), 0


class UserArbiter(_Arbiter):
    """One line whose boards send user frames. Each has the queue `(board, BROADCAST)`."""

    def __init__(self, bus: BusSettings, index: int, boards: Iterable[int], start_ns: int) -> None:
        background = _starting_at(start_ns, background_frames(bus))
        super().__init__(bus, index, [(board, BROADCAST) for board in boards], background)
        self._by_identifier = bus.is_can

    def export_user_state(self) -> tuple[ArbiterState, UserLineFrames]:
        """Return the times and the frames between two ticks."""
        frames = [(frame, False) for queue in self.queues.values() for frame in queue]
        if self._ending is not None:
            frames.append((self._ending.frame, True))
        background = self._background or PeriodicInterval(0, 0, 0)
        period_ns = min(background.period_ns, EXPORTED_NEVER_NS)
        state = ArbiterState(
            line=self._index,
            link_start=0,
            link_stop=0,
            background_period_ns=period_ns,
            background_length_ns=background.length_ns,
            slot_first_ns=0,
            slot_period_ns=0,
            slot_length_ns=0,
            now_ns=self._now_ns,
            free_ns=self._free_ns,
            background_ns=min(self._background_ns, EXPORTED_NEVER_NS),
        )
        return state, frames

    def import_user_state(self, state: ArbiterState, frames: UserLineFrames) -> None:
        """Continue from an exported state that the native tick loop has advanced."""
        self._now_ns, self._free_ns = state.now_ns, state.free_ns
        self._background_ns, self._ending = state.background_ns, None
        for queue in self.queues.values():
            queue.clear()
        for frame, is_ending in frames:
            if is_ending:
                self._ending = Delivery(frame, self._free_ns)
            else:
                self.queues[frame.sender, BROADCAST].append(frame)
        self._queued = sum(map(len, self.queues.values()))

    def _winner(self) -> tuple[Link, int]:
        best = None
        for link, queue in self.queues.items():
            for position, frame in enumerate(queue) if queue else ():
                assert frame.user is not None
                entry = frame.user.identifier * self._by_identifier, frame.ready_ns, link, position
                if best is None or entry < best:
                    best = entry
        assert best is not None
        return best[2:]
