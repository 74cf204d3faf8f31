"""The named signals of custom code as one value per tick, in bounded memory.

1. A report's values hold until the next report of its board, or until that board leaves.
2. A joint's signals share their temporary files, so that many signals need few descriptors.
3. Reports are numbered, so a missing one is counted wherever it was dropped.
"""

from array import array
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, groupby
from typing import NamedTuple, TypedDict

import numpy as np

from decmesh.recording.chunk import RecordChunk
from decmesh.tabular.columns import ColumnBuffer, Flags, Floats, blocks
from module_agent.firmware.signal_buffer import SignalRows
from protocol.robot.events import Admission, AnyDeparture, Event
from protocol.wire.signals import SIGNALS_MAX, Signals

NAMES_MAX = 8 * SIGNALS_MAX
"""The limit for all incarnations of a joint together. A report beyond it counts as dropped."""
BLOCK_TICKS = 4096
Events = Sequence[tuple[int, Event]]


class Signal(NamedTuple):
    """One named signal over T ticks."""

    values: Floats
    """Its value in each tick; NaN in a gap, (T,)."""
    is_set: Flags
    """False in a gap: before a board's first call, and while the joint has no board, (T,)."""

    def rows(self, block: slice) -> Signal:
        """Return a view of consecutive ticks."""
        return Signal(self.values[block], self.is_set[block])


class SignalFields(TypedDict):
    """The fields of a `Trajectory` that describe signals."""

    signals: dict[str, Signal]
    dropped_signals: dict[str, int]


class Departures:
    """The ticks at which signals end because their board has left."""

    def __init__(self) -> None:
        self.ticks: defaultdict[int, dict[int, int]] = defaultdict(dict)
        """By board, the first tick without each incarnation that has left."""
        self._incarnations: dict[int, int] = {}

    def add(self, events: Iterable[tuple[int, Event]]) -> None:
        """Process the next events."""
        for tick, event in events:
            if isinstance(event, Admission):
                self._incarnations[event.board] = event.incarnation
            elif isinstance(event, AnyDeparture):
                self.ticks[event.board].setdefault(self._incarnations.get(event.board, 0), tick)


class SignalColumns:
    """Collects the signals of all boards, for a trajectory that begins at `start_tick`."""

    def __init__(self, joints: Sequence[str], start_tick: int = 0) -> None:
        self._joints, self._start_tick = joints, start_tick
        self._samples: dict[int, _JointSamples] = {}

    def add(self, chunk: RecordChunk) -> None:
        """Process the next chunk. Raises ValueError for an invalid report."""
        by_board: dict[int, list[Signals]] = {}
        for board, report in chunk.records.reports:
            if isinstance(report, Signals):
                if not report.is_valid:
                    raise ValueError(f"invalid signals in tick {report.tick}")
                by_board.setdefault(board, []).append(report)
        for board, reports in by_board.items():
            for rows in _batches(reports):
                self.add_rows(board, rows)

    def add_rows(self, board: int, rows: SignalRows) -> None:
        """Add the next reports of a board."""
        if board not in self._samples:
            self._samples[board] = _JointSamples(has_start=not self._start_tick)
        self._samples[board].add(rows)

    def fields(self, events: Events, ticks: int) -> SignalFields:
        """Return the signals of the first `ticks` ticks. Further reports leave them unchanged."""
        found = SignalFields(signals={}, dropped_signals={})
        span = range(self._start_tick, self._start_tick + ticks)
        departures = Departures()
        departures.add(events if self._samples else ())
        for board, samples in sorted(self._samples.items()):
            joint = self._joints[board]
            for name, signal in samples.per_tick(span, departures.ticks[board]).items():
                found["signals"][f"{joint}.{name}"] = signal
            found["dropped_signals"][joint] = samples.dropped
        return found


@dataclass
class _Segment:
    """The reports of one incarnation that have the same names."""

    incarnation: int
    names: tuple[str, ...]
    first_row: int
    first_value: int
    rows: int = 0


class _JointSamples:
    """The reports of one joint as they were sent."""

    def __init__(self, *, has_start: bool) -> None:
        self.dropped = 0
        self._has_start = has_start
        self._ticks, self._values = ColumnBuffer(np.int64), ColumnBuffer(float)
        self._segments: list[_Segment] = []
        self._columns: dict[str, int] = {}
        self._next_sequence: dict[int, int] = {}

    def add(self, rows: SignalRows) -> None:
        first = 0 if self._has_start else rows.sequence
        self.dropped += max(0, rows.sequence - self._next_sequence.get(rows.incarnation, first))
        self._next_sequence[rows.incarnation] = rows.sequence + len(rows.ticks)
        last = self._segments[-1] if self._segments else None
        if last is None or (last.incarnation, last.names) != (rows.incarnation, rows.names):
            if len({*self._columns, *rows.names}) > NAMES_MAX:
                self.dropped += len(rows.ticks)
                return
            for name in rows.names:
                self._columns.setdefault(name, len(self._columns))
            last = _Segment(rows.incarnation, rows.names, self._ticks.rows, self._values.rows)
            self._segments.append(last)
        last.rows += len(rows.ticks)
        self._ticks.append(rows.ticks)
        self._values.append(np.frombuffer(rows.values))

    def per_tick(self, span: range, departures: dict[int, int]) -> dict[str, Signal]:
        """Return the signals that have a value in a span, given the end of each incarnation."""
        width, used = len(self._columns), set[str]()
        values, is_set = ColumnBuffer(float, width, fill=np.nan), ColumnBuffer(bool, width)
        all_ticks, all_values = self._ticks.snapshot(), self._values.snapshot()
        starts = [int(all_ticks[segment.first_row]) for segment in self._segments]
        for segment, start, end in zip(
            self._segments, starts, [*starts[1:], span.stop], strict=True
        ):
            stop = min(end, span.stop, departures.get(segment.incarnation, end))
            held = range(max(start, span.start), stop)
            if not held:
                continue
            used.update(segment.names)
            columns = [self._columns[name] for name in segment.names]
            ticks = all_ticks[segment.first_row :][: segment.rows]
            table = all_values[segment.first_value :][: segment.rows * len(columns)]
            for block in blocks(len(held), BLOCK_TICKS):
                wanted = np.arange(block.start, block.stop) + held.start
                latest = ticks.searchsorted(wanted, "right") - 1
                rows = (wanted - span.start)[:, None]
                values.put(rows, columns, table.reshape(segment.rows, -1)[latest])
                is_set.put(rows, columns, np.True_)
        numbers, flags = values.finish(len(span)), is_set.finish(len(span))
        return {
            name: Signal(numbers[:, column], flags[:, column])
            for name, column in self._columns.items()
            if name in used
        }


def _batches(reports: Sequence[Signals]) -> Iterator[SignalRows]:
    """Join a board's reports that have the same names and consecutive numbers."""

    def key(entry: tuple[int, Signals]) -> object:
        position, report = entry
        return report.incarnation, report.names, report.sequence - position

    for _, group in groupby(enumerate(reports), key):
        batch = [report for _, report in group]
        first, ticks = batch[0], [report.tick for report in batch]
        values = array("d", chain.from_iterable(report.values for report in batch))
        yield SignalRows(first.incarnation, first.sequence, first.names, ticks, values.tobytes())
