"""The spool: what a run leaves behind while it goes on, for whoever reads it afterwards.

Rule 1: appending is cheap; everything that takes time happens on another thread or after the run.
Rule 2: the spool is chunks (`chunks`) of msgpack records, each a kind and its fields.
Rule 3: trouble with the disk never reaches the control loop; one report, and recording stops.
Rule 4: the record of how the run ended is the last one, so without it a spool is incomplete.
Rule 5: the first record says of which version of the wire the frames in it are. Another one is not
        read: its numbers could mean anything.
"""

import json
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import TracebackType
from typing import Any, NamedTuple, Self

import msgpack
import msgspec

from plant_server.session.record import Outcome, TickRecord, TickWallTimes, UndrivenJoint
from plant_server.spool.chunks import ChunkWriter, read_chunks
from protocol.process.machine import EffortMeter
from protocol.robot.canonical_json import canonical_json
from protocol.robot.events import event_of
from protocol.robot.host_paths import without_host_paths
from protocol.robot.scenario import Scenario, ScenarioError, canonical
from protocol.robot.scenario import decode as decode_scenario
from protocol.version import RELEASE
from protocol.wire.frames import REPORTS, VERSION, Report, decode_report
from protocol.wire.timing import Timing

CHUNK_BYTES = 1 << 18
SCENARIO, TICK, OUTCOME, FACTS, REPORT = range(5)
REALTIME = 8
ITEMS_MAX = 100_000
"""Of a list or a table in a record: the largest are of boards, and of what happens in a tick."""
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
        self._chunks = ChunkWriter(path, chunk_bytes=CHUNK_BYTES)
        self._pack = msgspec.msgpack.Encoder().encode
        self._tell = tell
        self._reported = self._closed = False
        self._chunks.put(self._pack((SCENARIO, canonical(without_host_paths(scenario)), VERSION)))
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
            self._chunks.put(self._pack((TICK, *record, walls)))
        else:
            self._complain(f"recording stopped at tick {record.tick}", "; the run goes on")

    def close(self, outcome: Outcome | None) -> None:
        """Keep how the run ended, if it did, and write what is left. Closing twice is harmless."""
        if self._closed:
            return
        self._closed = True
        if outcome is not None:
            used = EffortMeter().read()
            self.note({"cpu_s": used.cpu_us / 1e6, "memory_kb": used.memory_kb})
            self._chunks.put(self._pack((OUTCOME, *outcome)))
        self._chunks.close()
        if self.trouble is not None:
            self._complain("recording is incomplete", "")

    def _complain(self, what: str, and_now: str) -> None:
        if not self._reported and self.trouble is not None:
            self._reported = True
            self._tell(f"{what}: {self.trouble.strerror}{and_now}")


class Spool(NamedTuple):
    """What was read back."""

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


Records = Iterator[list[Any]]


def read_spool(path: Path, convert: Callable[[Records], Records] = iter) -> Spool:
    """Read all complete chunks of a spool, passing its records through `convert`.

    Raises ValueError if not even the first is there, or if its scenario is of another version.
    """
    scenario: Scenario | None = None
    facts: dict[str, Any] = {}
    ticks: list[TickRecord] = []
    walls: list[TickWallTimes | None] = []
    reports: list[tuple[int, Report]] = []
    realtime: list[tuple[int, Any]] = []
    outcome: Outcome | None = None
    for kind, *fields in convert(_records(path.read_bytes())):
        if kind == TICK:
            tick, angles, rates, torques, answers, events, times = fields
            ticks.append(
                TickRecord(
                    tick,
                    tuple(angles),
                    tuple(rates),
                    tuple(torques),
                    tuple(answers),
                    tuple(map(event_of, events)),
                )
            )
            walls.append(
                None if times is None else TickWallTimes(times[0], tuple(times[1]), times[2])
            )
        elif kind == REPORT:
            board, payload = fields
            reports.append(
                (board, payload if isinstance(payload, REPORTS) else decode_report(payload))
            )
        elif kind == OUTCOME:
            tick, angles, rates, ending, wall_s, undriven = fields
            joints = tuple(UndrivenJoint(*joint) for joint in undriven)
            outcome = Outcome(tick, tuple(angles), tuple(rates), ending, wall_s, joints)
        elif kind == FACTS:
            facts |= json.loads(fields[0])
        elif kind == REALTIME:
            board, payload = fields
            realtime.append((board, payload))
        else:
            check_version("wire version", fields[1] if fields[1:] else 1, VERSION)
            scenario = recorded_scenario(fields[0])
    if scenario is None:
        raise ValueError("it holds no complete chunk of a run")
    complete = outcome is not None
    return Spool(scenario, facts, ticks, walls, reports, outcome, complete, tuple(realtime))


def recorded_scenario(payload: bytes) -> Scenario:
    """Read the scenario of a recording. Raises ValueError."""
    try:
        return decode_scenario(payload)
    except ScenarioError as error:
        raise ValueError(f"its scenario: {error}") from error


def check_version(what: str, found: object, current: int) -> None:
    """Raise ValueError unless stored data has the current version of a format."""
    if found == current:
        return
    newer = isinstance(found, int) and found > current
    fix = "upgrade decmesh" if newer else "open it with the development version that wrote it"
    raise ValueError(f"decmesh {RELEASE} does not support {what} {found!r:.20}; {fix}")


def _records(content: bytes) -> Iterator[list[Any]]:
    for chunk in read_chunks(content):
        # What a record says of its own length is no reason to make room for it.
        unpacker = msgpack.Unpacker(
            max_buffer_size=len(chunk), max_array_len=ITEMS_MAX, max_map_len=ITEMS_MAX
        )
        unpacker.feed(chunk)
        yield from unpacker
