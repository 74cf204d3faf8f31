"""The lines that the boards' firmware printed, read from their reports."""

from collections import Counter, deque
from collections.abc import Iterator
from operator import attrgetter
from typing import NamedTuple

from decmesh.recording.chunk import RecordChunk
from decmesh.recording.integrity import OPTIONAL, require_unaltered
from decmesh.recording.source import RecordSource
from decmesh.recording.time_range import ALL_TICKS
from protocol.process.streams import printable
from protocol.wire.log import Log

EXCERPT_LINES = 100
"""An excerpt has this many lines of each board from its start, and as many from its end."""


class LogLine(NamedTuple):
    """One line that a board's firmware printed."""

    time_s: float
    """Simulated time since the release; negative during warm-up."""
    joint: str
    text: str
    """The line, with control characters escaped."""


class LogExcerpt(NamedTuple):
    """The first and last lines of one joint's log, and the number of lines between them."""

    first: list[LogLine]
    omitted: int
    last: list[LogLine]


def log_lines(source: RecordSource, ticks: range = ALL_TICKS) -> Iterator[LogLine]:
    """Yield the lines of a range of ticks, in order of time. Raises `UnreadableError`."""
    require_unaltered(source, OPTIONAL)
    with source.validating():
        for chunk in source.chunks(ticks, OPTIONAL):
            yield from sorted(_lines(chunk, ticks), key=attrgetter("time_s", "joint"))


class LogExcerptBuilder:
    """Collects an excerpt of each board's log, in constant memory."""

    def __init__(self, ticks: range) -> None:
        self._ticks = ticks
        self._counts: Counter[str] = Counter()
        self._kept: dict[str, tuple[list[LogLine], deque[LogLine]]] = {}

    def add(self, chunk: RecordChunk) -> None:
        """Process the next chunk."""
        for line in _lines(chunk, self._ticks):
            if line.joint not in self._kept:
                self._kept[line.joint] = [], deque(maxlen=EXCERPT_LINES)
            first, last = self._kept[line.joint]
            (first if len(first) < EXCERPT_LINES else last).append(line)
            self._counts[line.joint] += 1

    def finish(self) -> dict[str, LogExcerpt]:
        """Return the excerpt of each joint that has printed a line."""
        return {
            joint: LogExcerpt(first, self._counts[joint] - len(first) - len(last), [*last])
            for joint, (first, last) in self._kept.items()
        }


def _lines(chunk: RecordChunk, ticks: range) -> Iterator[LogLine]:
    """A range from tick 0 includes the warm-up. The text of a file is escaped again."""
    joints = chunk.records.scenario.joints
    for board, report in chunk.records.reports:
        if isinstance(report, Log) and max(report.tick, 0) in ticks:
            text = printable(report.text).replace("\n", "\\n")
            yield LogLine(report.time_ns / 1e9, joints[board], text)
