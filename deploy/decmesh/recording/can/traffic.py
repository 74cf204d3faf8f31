"""The CAN frames of a recorded run, by the tick in which they started.

The bus is recomputed from tick 0, so a time range is an exact excerpt of the whole run. Link faults
act after the bus and do not appear.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from itertools import takewhile
from operator import attrgetter
from typing import NamedTuple

from decmesh.recording.can.identifiers import (
    OPAQUE,
    UNKNOWN,
    background_identifier,
    code_of,
    first_identifiers,
)
from decmesh.recording.can.link_payloads import LinkPayloads
from decmesh.recording.chunk import RecordChunk
from decmesh.recording.integrity import UNUSED
from decmesh.recording.reading import with_regenerated_links
from decmesh.recording.replay.window import previewed
from decmesh.recording.source import RecordSource
from plant_server.bus.frame_times import fragment_sizes, fragment_times_ns, frame_time_ns
from plant_server.bus.links import BusLayout
from plant_server.bus.scheduler import BACKGROUND_BYTES, BusFrame, Link, Transmission
from plant_server.bus.user_bus import bus_of
from protocol.robot.bus import AGE_TICKS_MAX, BusSettings
from protocol.wire.frames import NO_FRAME, TorqueFrame
from protocol.wire.user_frames import frame_limits

LAST_FRAGMENT = 0x80
"""Flag in the first header byte of a fragment. The other bits are its index."""


class CanFrame(NamedTuple):
    """One frame on the bus. Its data are not padded."""

    end_ns: int
    identifier: int
    data: bytes
    reassembled: CanFrame | None = None
    """The compact link frame that this fragment completes."""
    line: int = 0
    """Index into the layout's lines."""


TickFrames = tuple[int, list[CanFrame]]
"""A tick, and the frames whose transmission started in it."""


class _Fragment(NamedTuple):
    """A transmission of the link frame that was queued at `ready_ns`."""

    ready_ns: int
    duration_ns: int
    frame: CanFrame
    """Its end is not yet set."""


def queued_traffic(source: RecordSource, ticks: range) -> Iterator[TickFrames]:
    """Yield the frames of step boards without a bus, whose transmission takes no time."""
    limits = frame_limits(None, source.scenario.run.tick_s)
    for chunk in source.chunks(ticks, UNUSED):
        for tick, answers in _answers(chunk, ticks):
            sent = [frame for answer in answers if answer for frame in answer.frames]
            if problem := next(filter(None, map(limits.problem, sent)), None):
                raise ValueError(problem)
            start_ns = tick * limits.tick_ns
            frames = [CanFrame(start_ns + at_ns, number, data) for number, data, at_ns in sent]
            yield tick, sorted(frames, key=attrgetter("end_ns"))


class BusTraffic:
    """The traffic on a CAN or CAN-FD bus. It can be iterated once."""

    def __init__(self, source: RecordSource, layout: BusLayout, ticks: range) -> None:
        self._source, self._layout, self._ticks = source, layout, ticks
        self._bus = bus_of(layout)
        self._identifiers = first_identifiers(layout)
        self._payloads = LinkPayloads(source.scenario)
        self._unsent: dict[Link, deque[_Fragment]] = {link: deque() for link in layout.sizes}
        """The remaining fragments of the last frame that each link has started."""

    def __iter__(self) -> Iterator[TickFrames]:
        """Yield the ticks in the range."""
        for chunk in self._chunks():
            is_needed = chunk.records.ticks[-1].tick + AGE_TICKS_MAX >= self._ticks.start
            if is_needed and not self._layout.user_frames:
                self._payloads.advance(chunk)
            for tick, answers in _answers(chunk, range(self._ticks.stop)):
                started = self._bus.step(tick, answers).transmissions
                ordered = sorted(started, key=attrgetter("start_ns"))
                frames = [
                    frame._replace(line=interval.line)
                    for interval in ordered
                    for frame in self._frames(interval)
                ]
                if tick in self._ticks:
                    yield tick, frames

    def _chunks(self) -> Iterator[RecordChunk]:
        source = self._source
        if source.mcap is None and not self._layout.user_frames:
            chunks = with_regenerated_links(source)
        else:
            chunks = source.chunks(skipped=UNUSED)
        if source.scenario.external:
            chunks = previewed(chunks, self._payloads.preview)
        with_ticks = (chunk for chunk in chunks if chunk.records.ticks)
        return takewhile(lambda chunk: chunk.records.ticks[0].tick < self._ticks.stop, with_ticks)

    def _frames(self, transmission: Transmission) -> Iterable[CanFrame]:
        """Return the frames of a transmission, which are several only in a time slot."""
        _, start_ns, end_ns, frame = transmission
        if frame is None:
            step_ns = frame_time_ns(self._layout.settings, BACKGROUND_BYTES)
            ends_ns = range(start_ns + step_ns, end_ns + 1, step_ns)
            identifier = background_identifier(self._layout)
            return [CanFrame(at_ns, identifier, bytes(BACKGROUND_BYTES)) for at_ns in ends_ns]
        if frame.user is not None:
            return [CanFrame(end_ns, frame.user.identifier, frame.user.data)]
        return self._next_fragments(frame, start_ns, end_ns)

    def _next_fragments(self, frame: BusFrame, now_ns: int, end_ns: int) -> Iterator[CanFrame]:
        link = frame.sender, frame.receiver
        unsent = self._unsent[link]
        if not unsent or unsent[0].ready_ns != frame.ready_ns:  # The rest may have been dropped.
            unsent = self._unsent[link] = self._fragments(link, frame)
        while now_ns < end_ns:
            _, duration_ns, (_, identifier, data, whole, _) = unsent.popleft()
            now_ns += duration_ns
            yield CanFrame(now_ns, identifier, data, whole and whole._replace(end_ns=now_ns))

    def _fragments(self, link: Link, frame: BusFrame) -> deque[_Fragment]:
        bus, first = self._layout.settings, self._identifiers[link]
        payload = self._payloads.get(link, frame.ready_ns // self._bus.tick_ns, frame.size_bytes)
        parts = _split(bus, payload or bytes(frame.size_bytes))
        code = UNKNOWN if payload is None else code_of(payload)
        if payload is None or len(parts) == 1 or code == OPAQUE:
            frames = [CanFrame(0, first + code, data) for data in parts]
        else:
            frames = [CanFrame(0, first + OPAQUE, data) for data in parts]
            frames[-1] = frames[-1]._replace(reassembled=CanFrame(0, first + code, payload))
        timed = zip(fragment_times_ns(bus, frame.size_bytes), frames, strict=True)
        return deque(_Fragment(frame.ready_ns, *fragment) for fragment in timed)


def _split(bus: BusSettings, payload: bytes) -> list[bytes]:
    """Return the data of each CAN frame that carries a link frame."""
    sizes = fragment_sizes(bus, len(payload))
    if len(sizes) == 1:
        return [payload]
    step, parts = sizes[0] - bus.header_bytes, []
    for index in range(len(sizes)):
        flagged = index | LAST_FRAGMENT * (index == len(sizes) - 1)
        header = flagged.to_bytes(bus.header_bytes, "little") if bus.header_bytes else b""
        parts.append(header + payload[index * step : (index + 1) * step])
    return parts


def _answers(chunk: RecordChunk, ticks: range) -> Iterator[tuple[int, list[TorqueFrame | None]]]:
    rows = chunk.rows(ticks.start, ticks.stop)
    for record, frames in zip(chunk.records.ticks[rows], chunk.answers[rows], strict=True):
        yield record.tick, [None if frame is NO_FRAME else frame for frame in frames]
