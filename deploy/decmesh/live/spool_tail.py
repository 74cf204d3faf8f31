"""Incremental reading of a running robot's spool, which puts no load on the plant."""

import os
from collections import deque
from collections.abc import Iterator
from typing import IO, Any, NamedTuple

import msgpack

from plant_server.spool.chunks import MAGIC, read_chunks
from plant_server.spool.spool import (
    OUTCOME,
    REPORT,
    SCENARIO,
    TICK,
    check_version,
    chunk_records,
    recorded_scenario,
)
from protocol.robot.events import Event, event_of
from protocol.robot.scenario import Scenario
from protocol.wire.frames import VERSION

CHUNKS_INDEXED = 4096
"""The number of chunks, of up to a second each, that can be read again."""
Answers = tuple[bytes, ...]
"""The torque frames of a tick; empty where there was no board."""


class SpoolPart(NamedTuple):
    """The records of one chunk that the timeline needs."""

    first_tick: int
    answers: list[Answers]
    events: list[tuple[int, Event]]
    reports: list[tuple[int, bytes]]
    end: tuple[int, str] | None = None
    """The tick and the termination reason, in the chunk with the outcome."""


class SpoolTail:
    """A reader of a growing spool. Methods raise OSError, or ValueError for invalid content."""

    def __init__(self, file: IO[bytes]) -> None:
        self.scenario: Scenario | None = None
        """None until the first chunk has been read."""
        self._file, self._offset = file, 0
        self._index: deque[tuple[range, int]] = deque(maxlen=CHUNKS_INDEXED)

    def read(self) -> SpoolPart | None:
        """Return the next chunk; None if it has not been written completely yet."""
        offset = self._offset
        if (part := self._part_at(offset)) is not None:
            self._offset = self._file.tell()
            if part.answers:
                ticks = range(part.first_tick, part.first_tick + len(part.answers))
                self._index.append((ticks, offset))
        return part

    def seek_latest(self, size_bytes: int) -> None:
        """Continue with the first intact chunk in the last bytes of the file, or at its end."""
        start = self._file.seek(max(self._file.seek(0, os.SEEK_END) - size_bytes, 0))
        latest, at = self._file.read(size_bytes), -1
        # Records can contain the marker too, but then no valid checksum follows it.
        while (at := latest.find(MAGIC, at + 1)) >= 0:
            self._offset = self._file.seek(start + at)
            if next(read_chunks(self._file), None):
                return
        self._offset = start + len(latest)

    def answers(self, requested: range) -> Iterator[tuple[int, Answers]]:
        """Yield the torque frames of the requested ticks that are still in the index."""
        for ticks, offset in self._index:
            overlaps = ticks.start < requested.stop and requested.start < ticks.stop
            if overlaps and (part := self._part_at(offset)):
                yield from (
                    entry for entry in enumerate(part.answers, ticks.start) if entry[0] in requested
                )

    def _part_at(self, offset: int) -> SpoolPart | None:
        self._file.seek(offset)
        if (chunk := next(read_chunks(self._file), None)) is None:
            return None
        ticks: list[Any] = []
        reports, end = [], None
        try:
            for record in chunk_records(chunk):
                if record[0] == TICK:
                    ticks.append(record)
                elif record[0] == REPORT:
                    reports.append((record[1], record[2]))
                elif record[0] == OUTCOME:
                    end = record[1], record[4]
                elif record[0] == SCENARIO:
                    check_version("wire version", record[-1], VERSION)
                    self.scenario = recorded_scenario(record[1])
        except msgpack.UnpackException as error:
            raise ValueError(f"invalid chunk: {error}") from error
        return SpoolPart(
            ticks[0][1] if ticks else 0,
            [record[5] for record in ticks],
            [(record[1], event_of(values)) for record in ticks for values in record[6]],
            reports,
            end,
        )
