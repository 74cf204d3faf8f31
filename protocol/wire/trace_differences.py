"""Delta encoding of traces, which keeps steadily increasing values short.

Each frame can be decoded alone, because its first entry is relative to 0. A lost frame therefore
loses only its own iterations.

On the wire, the fields that `protocol.wire.trace` marks as `difference` hold deltas. All other code
sees absolute values.
"""

from collections.abc import Iterator
from itertools import accumulate
from typing import NamedTuple

from msgspec.msgpack import Encoder

from protocol.robot.structure import NEIGHBOURS_MAX
from protocol.wire.frames import (
    CRC_BYTES,
    FRAME_BYTES_MAX,
    ProtocolError,
    Reason,
    decode,
    encode,
    kind_of,
)
from protocol.wire.trace import HeardFrame, Mark, TakenFrames, TickTrace, Trace

HEAD_BYTES_MAX = 3 + 1 + 9 + 9 + 3
BODY_BYTES_MAX = FRAME_BYTES_MAX - CRC_BYTES - HEAD_BYTES_MAX
_TICK_END, _TIME_END = 2**31, 2**63
"""Slots, ticks and times must lie in [-end, end)."""
_LATE = int(Mark.LATE)
_encode = Encoder().encode


class TraceSummary(NamedTuple):
    """The deadline statistics of one trace frame."""

    run_id: int
    periods: int
    missed: int
    """Periods whose torque was sent late or not at all."""
    late_us_max: int
    seen_tick_max: int


class TraceWriter:
    """Packs the loop iterations of one board into frames."""

    def __init__(self, *, run_id: int, incarnation: int, links: int) -> None:
        assert links <= NEIGHBOURS_MAX
        self.run_id, self.incarnation = run_id, incarnation
        self._start = _start(links)
        self._previous = self._start
        self._differences: list[TickTrace] = []
        self._bytes = 0

    def add(self, iteration: TickTrace) -> bytes | None:
        """Add an iteration. If it does not fit, first return the earlier ones as a frame."""
        difference = _difference(iteration, self._previous)
        size = len(_encode(difference))
        full = None
        if self._bytes + size > BODY_BYTES_MAX:
            full = self.flush()
            difference = _difference(iteration, self._previous)
            size = len(_encode(difference))
        self._differences.append(difference)
        self._bytes += size
        self._previous = iteration
        return full

    def flush(self) -> bytes | None:
        """Return the pending iterations as a frame, or None if there are none."""
        if not self._differences:
            return None
        frame = encode(Trace(self.run_id, self.incarnation, tuple(self._differences)))
        self._differences.clear()
        self._bytes, self._previous = 0, self._start
        return frame


def encode_trace(trace: Trace) -> bytes:
    """Encode a trace like `TraceWriter`, concatenating frames if it needs more than one."""
    writer = TraceWriter(
        run_id=trace.run_id, incarnation=trace.incarnation, links=len(trace.lived[0].taken)
    )
    frames = [writer.add(iteration) for iteration in trace.lived] + [writer.flush()]
    return b"".join(filter(None, frames))


def decode_trace(payload: bytes) -> Trace:
    """Decode a trace into absolute values. Raises `ProtocolError`."""
    trace = _decode_deltas(payload)
    return trace._replace(lived=tuple(accumulate_deltas(trace.lived)))


def summarise_trace_message(payload: bytes) -> TraceSummary | HeardFrame:
    """Validate like `decode_trace_message`, but summarise a trace instead of expanding it."""
    if kind_of(payload) is HeardFrame:
        return decode(HeardFrame, payload)
    run_id, _, deltas = _decode_deltas(payload)
    slots, woke_us, late_us, _, _, seen_steps, skipped, marks, taken = zip(*deltas, strict=True)
    seen_ticks, times_us = [*accumulate(seen_steps)], [*accumulate(woke_us)]
    ticks = [*accumulate(slots), *seen_ticks]
    for link in zip(*taken, strict=True):
        ticks += accumulate([step for step, _ in link])
    ticks_fit = min(ticks) >= -_TICK_END and max(ticks) < _TICK_END
    if not ticks_fit or min(times_us) < -_TIME_END or max(times_us) >= _TIME_END:
        raise ProtocolError(Reason.RANGE, f"ticks or times from slot {slots[0]} on are too large")
    skips, late = sum(skipped), sum(map(_LATE.__and__, marks))
    return TraceSummary(run_id, len(deltas) + skips, skips + late, max(late_us), max(seen_ticks))


def _decode_deltas(payload: bytes) -> Trace:
    trace = decode(Trace, payload)
    links = {len(iteration.taken) for iteration in trace.lived}
    if len(links) != 1 or max(links) > NEIGHBOURS_MAX:
        raise ProtocolError(
            Reason.MALFORMED, f"inconsistent neighbour counts per iteration: {sorted(links)}"
        )
    return trace


def decode_trace_message(payload: bytes) -> Trace | HeardFrame:
    """Decode a trace or a forwarded link frame. Raises `ProtocolError`."""
    if kind_of(payload) is HeardFrame:
        return decode(HeardFrame, payload)
    return decode_trace(payload)


def _start(links: int) -> TickTrace:
    return TickTrace(
        slot=0,
        woke_us=0,
        late_us=0,
        busy_us=0,
        phase_us=0,
        seen_tick=0,
        skipped=0,
        marks=0,
        taken=(TakenFrames(0, 0),) * links,
    )


def _difference(current: TickTrace, previous: TickTrace) -> TickTrace:
    taken = zip(current.taken, previous.taken, strict=True)
    return current._replace(
        slot=current.slot - previous.slot,
        woke_us=current.woke_us - previous.woke_us,
        seen_tick=current.seen_tick - previous.seen_tick,
        taken=tuple(
            TakenFrames(frames.newest_tick - earlier.newest_tick, frames.before)
            for frames, earlier in taken
        ),
    )


def accumulate_deltas(differences: tuple[TickTrace, ...]) -> Iterator[TickTrace]:
    """Convert the delta-encoded entries of one frame to absolute values."""
    current = _start(len(differences[0].taken))
    for delta in differences:
        taken = zip(current.taken, delta.taken, strict=True)
        current = delta._replace(
            slot=current.slot + delta.slot,
            woke_us=current.woke_us + delta.woke_us,
            seen_tick=current.seen_tick + delta.seen_tick,
            taken=tuple(
                TakenFrames(frames.newest_tick + step.newest_tick, step.before)
                for frames, step in taken
            ),
        )
        ticks = (current.slot, current.seen_tick, *(frames.newest_tick for frames in current.taken))
        ticks_fit = all(-_TICK_END <= tick < _TICK_END for tick in ticks)
        if not ticks_fit or not -_TIME_END <= current.woke_us < _TIME_END:
            raise ProtocolError(Reason.RANGE, f"slot {current.slot} or its times are too large")
        yield current
