"""The bus of a recorded run, recomputed from the frame sizes in its torque frames.

A time range starts with empty queues, so its first ticks can differ from those of the whole run.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from decmesh.recording.chunk import RecordChunk
from decmesh.tabular.columns import ColumnBuffer, Floats, Integers
from plant_server.bus.links import BusLayout, bus_layout
from plant_server.bus.robot_bus import LinkTally, RobotBus
from plant_server.bus.scheduler import BROADCAST, NO_LINK, Link
from plant_server.bus.user_bus import bus_of
from plant_server.native.bus_log import BusLog, BusTickRow, TransmissionRow
from protocol.robot.scenario import Scenario
from protocol.wire.frames import NO_FRAME
from protocol.wire.user_frames import UserFrame

BACKGROUND = -1
"""Placeholder for the link index and sending tick of background traffic."""
START_NS, END_NS, LINK, SENT_TICK = range(4)
"""The columns of `BusHistory.transmissions`."""
_LINE = 4
"""The further column with which they are collected."""


@dataclass(frozen=True, slots=True)
class BusHistory:
    """The traffic of T ticks. Each frame's delivery status is in `Recording.links`."""

    layout: BusLayout
    tallies: dict[Link, LinkTally]
    """Counters of each link, by line and in order of priority."""
    busy_s: float
    """Busy time of the busiest line."""
    load: Floats
    """Share of each tick in which the busiest line was busy, (T,)."""
    transmissions: Integers
    """Start and end since the release, index into `tallies`, and sending tick, (M, 4). Rows are
    sorted by start. For a user frame, the index is its sender.
    """
    senders: dict[int, LinkTally] = field(default_factory=dict)
    """Counters of each step board's user frames, once per line; empty for link frames."""
    shared_identifiers: dict[int, list[int]] = field(default_factory=dict)
    """The senders of each identifier that step boards on one line sent with different data."""
    line_busy_s: tuple[float, ...] = ()
    """Busy time of each of `layout.lines`."""
    transmission_lines: Integers = field(default_factory=lambda: np.zeros(0, np.int64))
    """Index into `layout.lines` of each row of `transmissions`, (M,)."""


class IdentifierUse:
    """Finds the identifiers of user frames that can collide on a real bus."""

    def __init__(self) -> None:
        self._first: dict[int, tuple[int, bytes]] = {}
        """The sender and data of each identifier's first frame."""
        self._senders: dict[int, set[int]] = {}
        self._varied: set[int] = set()

    def add(self, sender: int, frames: Sequence[UserFrame]) -> None:
        """Note the frames that a board sent in one tick."""
        for identifier, data, _queued_ns in frames:
            first_sender, first_data = self._first.setdefault(identifier, (sender, data))
            if sender != first_sender:
                self._senders.setdefault(identifier, {first_sender}).add(sender)
            if data != first_data:
                self._varied.add(identifier)

    def shared(self) -> dict[int, list[int]]:
        """Return `BusHistory.shared_identifiers`, in ascending order."""
        identifiers = sorted(self._varied & self._senders.keys())
        return {identifier: sorted(self._senders[identifier]) for identifier in identifiers}


class LineIdentifiers:
    """An `IdentifierUse` for each line of a bus, because only frames on one line can collide."""

    def __init__(self, layout: BusLayout | None) -> None:
        lines = () if layout is None else layout.lines
        self._uses = [(frozenset(line.senders), IdentifierUse()) for line in lines]

    def add(self, sender: int, frames: Sequence[UserFrame]) -> None:
        """Note the frames that a board sent in one tick."""
        for senders, use in self._uses:
            if sender in senders:
                use.add(sender, frames)

    def shared(self) -> dict[int, list[int]]:
        """Return `BusHistory.shared_identifiers`, in ascending order."""
        found: dict[int, set[int]] = {}
        for _, use in self._uses:
            for identifier, senders in use.shared().items():
                found.setdefault(identifier, set()).update(senders)
        return {identifier: sorted(found[identifier]) for identifier in sorted(found)}


def _history(bus: RobotBus, load: Floats, transmissions: Integers) -> BusHistory:
    """Return the history of a bus, with copies of its counters."""
    return BusHistory(
        bus.layout,
        {link: replace(tally) for link, tally in bus.tallies.items()},
        bus.busy_ns / 1e9,
        load,
        transmissions[:, :_LINE],
        {board: replace(tally) for board, tally in bus.senders.items()},
        line_busy_s=tuple(busy_ns / 1e9 for busy_ns in bus.line_busy_ns),
        transmission_lines=transmissions[:, _LINE],
    )


class BusHistoryBuilder:
    """Collects the ticks in a range from consecutive chunks, if the scenario has a bus."""

    def __init__(self, scenario: Scenario, ticks: range) -> None:
        layout, self._ticks = bus_layout(scenario), ticks
        self._bus = None if layout is None else bus_of(layout, first_tick=ticks.start)
        self._load, self._transmissions = ColumnBuffer(float), ColumnBuffer(np.int64, _LINE + 1)
        self._identifiers = LineIdentifiers(layout)

    def add(self, chunk: RecordChunk) -> None:
        """Process the next chunk. Raises ValueError for a wrong number of receipts."""
        if (bus := self._bus) is None:
            return
        index = {link: i for i, link in enumerate(bus.tallies)}
        index |= {(sender, BROADCAST): sender for sender in bus.senders}
        rows, loads, sent = chunk.rows(self._ticks.start, self._ticks.stop), [], []
        for record, frames in zip(chunk.records.ticks[rows], chunk.answers[rows], strict=True):
            answers = [None if frame is NO_FRAME else frame for frame in frames]
            for answer, neighbours in zip(answers, bus.layout.adjacency, strict=True):
                if answer and len(answer.links) != len(neighbours):
                    raise ValueError(
                        f"expected {len(neighbours)} receipts, got {len(answer.links)}"
                    )
            _, transmissions, load = bus.step(record.tick, answers)
            loads.append(load)
            for sender in bus.senders:
                if answer := answers[sender]:
                    self._identifiers.add(sender, answer.frames)
            for line, start_ns, end_ns, frame in transmissions:
                link = BACKGROUND if frame is None else index[frame.sender, frame.receiver]
                tick = BACKGROUND if frame is None else frame.ready_ns // bus.tick_ns
                sent.append((start_ns, end_ns, link, tick, line))
        self._load.append(loads)
        self._transmissions.append(sorted(sent))

    def finish(self, ticks: int) -> BusHistory | None:
        """Return the history; None without a bus."""
        load, transmissions = self._load.finish(ticks), self._transmissions.finish()
        if (bus := self._bus) is None:
            return None
        shared = self._identifiers.shared()
        return replace(_history(bus, load, transmissions), shared_identifiers=shared)


class BusColumns:
    """Collects the history of a running bus from its logs, without computing it again."""

    def __init__(self, bus: RobotBus) -> None:
        self._bus = bus
        self._load, self._transmissions = ColumnBuffer(float), ColumnBuffer(np.int64, _LINE + 1)

    def add(self, logs: Sequence[BusLog]) -> None:
        """Add the next ticks."""
        tick_rows = b"".join([log.tick_rows for log in logs])
        transmissions = b"".join([log.transmissions for log in logs])
        self._load.append(np.frombuffer(tick_rows)[:: len(BusTickRow._fields)])
        rows = np.frombuffer(transmissions, np.int64).reshape(-1, len(TransmissionRow._fields))
        line, start_ns, end_ns, link, _, ready_ns = rows.T
        is_background = link == NO_LINK
        link = np.where(is_background, BACKGROUND, link)
        sent_tick = np.where(is_background, BACKGROUND, ready_ns // self._bus.tick_ns)
        sent = np.stack([start_ns, end_ns, link, sent_tick, line], axis=1)
        is_sorted = np.all(start_ns[1:] > start_ns[:-1])  # True for a single arbiter.
        self._transmissions.append(sent if is_sorted else sent[np.lexsort(sent.T[::-1])])

    def snapshot(self) -> BusHistory:
        """Return the history so far."""
        return _history(self._bus, self._load.snapshot(), self._transmissions.snapshot())
