"""`run.mcap`: a recording as an MCAP file, for viewers, for `decmesh` and for whoever reads JSON.

Rule 1: a file appears under its name when it is whole, and not before.
Rule 2: it holds all that the spool held, so it is read back as one.
Rule 3: metadata say what one wants to know without reading on. Named `decmesh`: the format, the
        version of the wire, whether the recording is complete, `logical_sha256`, scenario, digest,
        ticks. Named `facts`: those.
"""

import os
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import IO, Any

import orjson

from deploy.launch.twin import no_collector
from deploy.recording.logical_digest import logical_sha256
from deploy.recording.mcap import bodies, realtime, realtime_schema, schema
from deploy.recording.mcap.contents import (
    DAMAGE,
    FACTS,
    FORMAT,
    METADATA,
    WIRE,
    Content,
    Metadata,
    NoRecordingError,
    contents,
)
from deploy.recording.mcap.log_time import log_time_ns
from deploy.recording.mcap.messages import RecordingMessages
from deploy.recording.mcap.replayed import Replayed
from deploy.recording.mcap.writer import MessageWriter
from deploy.recording.trajectory import Trajectory
from plant_server.session.record import Outcome, TickRecord, TickWallTimes
from plant_server.spool.spool import PLANT, Spool
from protocol.robot.events import Event
from protocol.robot.scenario import Scenario
from protocol.version import RELEASE
from protocol.wire.frames import VERSION, Report

UNFINISHED = ".unfinished"
_REPORTS = {kind.name: report for report, kind in schema.REPORTS.items()}


def write_mcap(
    spool: Spool,
    run: Trajectory,
    path: Path,
    on_tick: Callable[[int], None],
    *,
    replayed: Replayed | None = None,
    digest: str | None = None,
    source: Path | None = None,
) -> None:
    """Write a recording, of which `run` is the trajectory.

    Whoever has begun its replay, or has its `logical_sha256`, spares the time for those.

    The messages of an MCAP `source` are copied instead of regenerated.

    Raises OSError, or as `RecordingMessages.messages`, and then leaves nothing.
    """
    unfinished = path.with_name(path.name + UNFINISHED)
    try:
        with unfinished.open("wb") as file, no_collector():
            _write(RecordingMessages(spool, run, replayed), digest, file, on_tick, source)
            file.flush()
            os.fsync(file.fileno())
        unfinished.replace(path)
    except BaseException:
        unfinished.unlink(missing_ok=True)
        raise


def read_mcap(path: Path, *, whole: bool = True) -> Spool:
    """Read a recording back; of one that is not `whole`, what comes before the first damage.

    Raises OSError or `NoRecordingError`.
    """
    reading = _Reading()
    with path.open("rb") as file:
        try:
            _read(file, reading)
        except NoRecordingError:
            raise
        except DAMAGE as error:
            if whole or not reading.ticks:
                left = "decmesh recover reads what" if reading.ticks else "nothing of the run"
                raise NoRecordingError(
                    f"it is damaged or cut off; {left} comes before that"
                ) from error
            return reading.spool()._replace(complete=False)
    if reading.metadata is None:
        raise NoRecordingError("it is an MCAP file, but not of decmesh")
    return reading.spool()


def _read(file: IO[bytes], reading: "_Reading") -> None:
    for item in contents(file):
        if isinstance(item, Content):
            reading.take(item.kind, item.topic, item.data)
        else:
            reading.metadata = item


def _write(
    telling: RecordingMessages,
    digest: str | None,
    file: IO[bytes],
    on_tick: Callable[[int], None],
    source: Path | None,
) -> None:
    spool = telling.spool
    writer = MessageWriter(file, library="decmesh")
    writer.add_metadata(METADATA, {**description(spool, digest), "version": RELEASE})
    writer.add_metadata(FACTS, _facts(spool))
    _declare(writer, telling)
    if source is None:
        for tick, messages in telling.messages(on_tick):
            writer.add_messages(log_time_ns(tick, spool.scenario.run.tick_s), messages)
    else:
        with source.open("rb") as stored, suppress(*DAMAGE):
            for item in contents(stored):
                if isinstance(item, Content) and item.topic in telling.channels:
                    writer.add_messages(item.time_ns, [(item.topic, item.data)])
    writer.finish()


def _declare(writer: MessageWriter, telling: RecordingMessages) -> None:
    """Register schemas and channels."""
    channels, joints = telling.channels, telling.joints
    schemas = {
        kind.name: writer.add_schema(kind.name, orjson.dumps(kind.schema(joints)))
        for kind in {kind.name: kind for kind in channels.values()}.values()
    }
    for topic, kind in channels.items():
        writer.add_channel(topic, schemas[kind.name])


def description(spool: Spool, digest: str | None = None) -> Metadata:
    """What the file says of itself."""
    return {
        "format": FORMAT,
        WIRE: str(VERSION),
        "complete": str(spool.complete and spool.outcome is not None).lower(),
        "logical_sha256": digest or logical_sha256(spool),
        "scenario": spool.scenario.name,
        "digest": spool.scenario.digest.hex(),
        "ticks": str(max(0, spool.ticks[-1].tick + 1)),
    }


def _facts(spool: Spool) -> Metadata:
    return {
        name: fact if isinstance(fact, str) else orjson.dumps(fact).decode()
        for name, fact in spool.facts.items()
    }


class _Reading:
    """Puts the records of a spool together from messages, in the order of the file."""

    def __init__(self) -> None:
        self.metadata: dict[str, str] | None = None
        self.scenario: Scenario | None = None
        self.facts: dict[str, Any] = {}
        self.ticks: list[TickRecord] = []
        self.walls: dict[int, TickWallTimes] = {}
        self.reports: list[tuple[int, Report]] = []
        self.outcome: Outcome | None = None
        self.realtime: list[tuple[int, Any]] = []
        self._unfinished: defaultdict[str, list[bodies.Body]] = defaultdict(list)
        """By topic: what boards reported, of frames that have more to come."""
        self._joints: list[str] = []
        self._events: list[Event] = []
        self._answers: dict[str, bytes] = {}
        """Events and answers of the tick that is being read."""

    def spool(self) -> Spool:
        """What has been read."""
        if self.scenario is None:
            raise NoRecordingError("it does not say what was run")
        walls = [self.walls.get(record.tick) for record in self.ticks]
        return Spool(
            self.scenario,
            self.facts,
            self.ticks,
            walls,
            self.reports,
            self.outcome,
            complete=self.metadata is not None and self.metadata["complete"] == "true",
            realtime=tuple(self.realtime),
        )

    def _known_scenario(self) -> Scenario:
        if self.scenario is None:
            raise ValueError("an event comes before what was run")
        return self.scenario

    def take(self, kind: str, topic: str, data: bytes) -> None:
        """Take one message, if the spool had what it says."""
        match kind:
            case schema.SCENARIO.name:
                self.scenario = bodies.to_scenario(orjson.loads(data))
                self._joints = self.scenario.joints
            case schema.FACTS.name:
                self.facts = bodies.to_facts(orjson.loads(data))
            case schema.EVENT.name:
                self._events.append(bodies.to_event(orjson.loads(data), self._known_scenario()))
            case schema.TORQUE.name:
                self._answers[_joint(topic)] = bodies.to_torque(orjson.loads(data))
            case schema.PLANT_TICK.name:
                answers = [self._answers.get(joint, b"") for joint in self._joints]
                body = orjson.loads(data)
                self.ticks.append(bodies.to_tick(body, self._joints, answers, self._events))
                self._answers, self._events = {}, []
            case schema.TIMING.name:
                body = orjson.loads(data)
                self.walls[body["tick"]] = bodies.to_walls(body, self._joints)
            case name if name in _REPORTS:
                board = self._joints.index(_joint(topic))
                report = bodies.to_report(_REPORTS[name], orjson.loads(data))
                self.reports.append((board, report))
            case schema.OUTCOME.name:
                self.outcome = bodies.to_outcome(orjson.loads(data), self._joints)
            case (
                realtime_schema.TURN.name
                | realtime_schema.HEARD_FRAME.name
                | realtime_schema.PACE.name
            ):
                self._take_report(kind, topic, orjson.loads(data))

    def _take_report(self, kind: str, topic: str, body: bodies.Body) -> None:
        """Take a report of a run in realtime; turns when the last of their frame is there."""
        if kind == realtime_schema.PACE.name:
            self.realtime.append((PLANT, realtime.to_pace(body)))
            return
        unfinished = self._unfinished[topic]
        unfinished.append(body)
        if not body.get("follow"):
            self.realtime.append((self._joints.index(_joint(topic)), realtime.to_frame(unfinished)))
            unfinished.clear()


def _joint(topic: str) -> str:
    return topic.split("/")[1]
