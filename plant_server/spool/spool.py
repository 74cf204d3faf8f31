"""The spool: the crash-safe raw recording that the plant writes during a run.

It consists of checksummed chunks of msgpack records, each a kind and its fields. The first record
holds the scenario and the wire version. The last holds the outcome; without it the spool is
incomplete. A disk error never reaches the control loop: it is reported once and recording stops.
"""

import json
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from types import TracebackType
from typing import Any, NamedTuple, Self

import msgpack
import msgspec

from plant_server.body.foot_state import FootState
from plant_server.session.record import Outcome, TickRecord, TickWallTimes, UndrivenJoint
from plant_server.spool.chunks import ChunkWriter, read_chunks
from protocol.process.machine import EffortMeter
from protocol.robot.canonical_json import canonical_json
from protocol.robot.events import event_of
from protocol.robot.host_paths import without_host_paths
from protocol.robot.scenario import Scenario, ScenarioError, canonical
from protocol.robot.scenario import decode as decode_scenario
from protocol.robot.stimuli import VALUES_MAX
from protocol.version import RELEASE
from protocol.wire.frames import REPORTS, VERSION, Report, decode_report
from protocol.wire.timing import Timing

CHUNK_BYTES = 1 << 18
SCENARIO, TICK, OUTCOME, FACTS, REPORT = range(5)
REALTIME = 8
PART_RECORDS = 256
ITEMS_MAX = VALUES_MAX
"""The longest list in a record is a stimulus; those of boards and links are shorter."""
PLANT = -1
"""Whose account it is, of a run in realtime, that no board gave."""


def to_stderr(line: str) -> None:
    """Tell whoever started this process."""
    print(line, file=sys.stderr, flush=True)


class SpoolWriter:
    """Appends records to a new file. Raises OSError if it cannot be made, or is there already.

    A context: on leaving it, what there is has been written. `tell` is given one line if the
    recording has to stop before the run does.
    """

    def __init__(
        self,
        path: Path,
        scenario: Scenario,
        facts: dict[str, Any] | None = None,
        tell: Callable[[str], None] = to_stderr,
    ) -> None:
        self._pack = msgspec.msgpack.Encoder().encode
        first = self._pack((SCENARIO, canonical(without_host_paths(scenario)), VERSION))
        # Each event is recorded again in its tick, and all of them may be due at the start.
        burst_bytes = len(first) + len(self._pack(scenario.events))
        self._chunks = ChunkWriter(path, chunk_bytes=CHUNK_BYTES, burst_bytes=burst_bytes)
        self._tell = tell
        self._reported = self._closed = False
        self._chunks.put(first)
        self.note(facts or {})

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        self.close(None)

    @property
    def trouble(self) -> OSError | None:
        """Why nothing is recorded any more."""
        return self._chunks.trouble

    def note(self, facts: dict[str, Any]) -> None:
        """Keep facts about the run; later ones go over earlier ones of the same name."""
        self._chunks.put(self._pack((FACTS, canonical_json(facts))))

    def keep_report(self, board: int, payload: bytes) -> None:
        """Keep what a board has reported for the recording alone, as it came."""
        self._chunks.put(self._pack((REPORT, board, payload)))

    def keep_realtime(self, board: int, payload: bytes | dict[str, float]) -> None:
        """Keep what a board has reported of its own time, as it came; of `PLANT`, its account."""
        self._chunks.put(self._pack((REALTIME, board, payload)))

    def append(self, record: TickRecord, walls: TickWallTimes | None) -> None:
        """Keep one tick; in the twin it has no wall times."""
        if self._chunks.trouble is None:
            fields = (TICK, *record[:-1], walls)
            self._chunks.put(self._pack(fields if record.foot is None else (*fields, record.foot)))
        else:
            self._complain(f"recording stopped at tick {record.tick}", "; the run continues")

    def close(self, outcome: Outcome | None) -> None:
        """Keep how the run ended, if it did, and write what is left. Closing twice is harmless."""
        if self._closed:
            return
        self._closed = True
        if outcome is not None:
            used = EffortMeter().read()
            self.note({"cpu_s": used.cpu_us / 1e6, "memory_kb": used.memory_kb})
            self._chunks.put(self._pack((OUTCOME, *outcome.stored)))
        self._chunks.close()
        if self.trouble is not None:
            self._complain("recording is incomplete", "")

    def _complain(self, what: str, and_now: str) -> None:
        if not self._reported and self.trouble is not None:
            self._reported = True
            self._tell(f"{what}: {self.trouble.strerror}{and_now}")


class Spool(NamedTuple):
    """The records of a run, or of a consecutive part of it."""

    scenario: Scenario
    facts: dict[str, Any]
    """Machine, versions, mode, numeric fingerprint; at the end the plant's own effort."""
    ticks: list[TickRecord]
    walls: list[TickWallTimes | None]
    """One for each tick; None where no clock was read, as in the twin."""
    reports: list[tuple[int, Report]]
    """Boards, and their reports for the recording, in the order in which the plant received them.

    When a run was cut short, boards may tell of the tick that was open as well.
    """
    outcome: Outcome | None
    """None: the run was cut off before it could say how it ended."""
    complete: bool
    """Whether the recording has its end: nothing that happened is missing."""
    realtime: tuple[tuple[int, Any], ...] = ()
    """Of a run in realtime: traces of boards, each with its number, and the account of `PLANT`."""

    @property
    def timings(self) -> list[tuple[int, Timing]]:
        """Boards, and when they did what."""
        return [(board, report) for board, report in self.reports if isinstance(report, Timing)]

    @property
    def in_realtime(self) -> bool:
        """Whether nobody waited for anybody in this run."""
        return self.scenario.realtime is not None


Records = Iterator[Sequence[Any]]


def read_spool(path: Path) -> Spool:
    """Read a whole spool into memory. Raises as `read_parts`."""
    return joined(read_parts(path))


def joined(parts: Iterable[Spool]) -> Spool:
    """Concatenate the parts of a run."""
    every = list(parts)
    return every[-1]._replace(
        ticks=[record for part in every for record in part.ticks],
        walls=[walls for part in every for walls in part.walls],
        reports=[report for part in every for report in part.reports],
        realtime=tuple(entry for part in every for entry in part.realtime),
    )


def read_parts(path: Path, convert: Callable[[Records], Records] = iter) -> Iterator[Spool]:
    """Read a spool in short parts, passing its records through `convert`.

    Each part has the facts known so far. Raises OSError, or ValueError for an invalid file.
    """
    records = convert(_records(path))
    match next(records, None):
        case [kind, payload, *version] if kind == SCENARIO:
            check_version("wire version", version[0] if version else 1, VERSION)
            scenario = recorded_scenario(payload)
        case _:
            raise ValueError("it is neither an MCAP file nor a spool with a complete first chunk")
    part = _part(scenario, {}, islice(records, PART_RECORDS))
    yield part
    while batch := list(islice(records, PART_RECORDS)):
        part = _part(scenario, part.facts, batch)
        yield part


def _part(scenario: Scenario, facts: dict[str, Any], records: Iterable[Sequence[Any]]) -> Spool:
    ticks: list[TickRecord] = []
    walls: list[TickWallTimes | None] = []
    reports: list[tuple[int, Report]] = []
    realtime: list[tuple[int, Any]] = []
    outcome: Outcome | None = None
    for kind, *fields in records:
        if kind == TICK:
            tick, angles, rates, torques, answers, events, times, *foot = fields
            happened = tuple(map(event_of, events))
            ticks.append(TickRecord(tick, angles, rates, torques, answers, happened, _foot(foot)))
            walls.append(times and TickWallTimes._make(times))
        elif kind == REPORT:
            board, report = fields  # `convert` may have decoded it already.
            decoded = isinstance(report, REPORTS)
            reports.append((board, report if decoded else decode_report(report)))
        elif kind == OUTCOME:
            tick, angles, rates, ending, wall_s, undriven, *foot = fields
            joints = tuple(map(UndrivenJoint._make, undriven))
            outcome = Outcome(tick, angles, rates, ending, wall_s, joints, _foot(foot))
        elif kind == FACTS:
            facts = facts | json.loads(fields[0])
        elif kind == REALTIME:
            board, payload = fields
            realtime.append((board, payload))
        else:
            raise ValueError(f"unknown record kind {kind!r:.20}")
    complete = outcome is not None
    return Spool(scenario, facts, ticks, walls, reports, outcome, complete, tuple(realtime))


def _foot(optional: Sequence[Any]) -> FootState | None:
    """Decode the last field of a record, which only a run with a free foot has."""
    return FootState._make(*optional) if optional else None


def recorded_scenario(payload: bytes) -> Scenario:
    """Read the scenario of a recording. Raises ValueError."""
    try:
        return decode_scenario(payload)
    except ScenarioError as error:
        raise ValueError(f"invalid scenario: {error}") from error


def check_version(what: str, found: object, current: int) -> None:
    """Raise ValueError unless stored data has the current version of a format."""
    if found == current:
        return
    newer = isinstance(found, int) and found > current
    fix = "upgrade decmesh" if newer else "open it with the development version that wrote it"
    raise ValueError(f"decmesh {RELEASE} does not support {what} {found!r:.20}; {fix}")


def _records(path: Path) -> Records:
    with path.open("rb") as file:
        for chunk in read_chunks(file):
            yield from chunk_records(chunk)


def chunk_records(chunk: bytes) -> Records:
    """Unpack the records of one chunk."""
    unpacker = msgpack.Unpacker(  # The limits stop a corrupt length from allocating memory.
        max_buffer_size=len(chunk),
        max_array_len=ITEMS_MAX,
        max_map_len=ITEMS_MAX,
        use_list=False,
    )
    unpacker.feed(chunk)
    records: Records = unpacker
    return records
