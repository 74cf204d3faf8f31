"""The recorder accepts timing reports only from this run's boards, and once per tick."""

from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from decmesh.scenario.load import load
from plant_server.session.enrolment import Enrolment
from plant_server.session.record import COMPLETE, Outcome, TickRecord, TickWallTimes
from plant_server.spool.recorder import Recorder
from plant_server.spool.spool import Spool, SpoolWriter, read_spool
from protocol.robot.scenario import run_id
from protocol.robot.structure import in_line
from protocol.wire.enrolment import EnrolmentRequest
from protocol.wire.frames import VERSION, Reason, encode, seal
from protocol.wire.timing import TickTiming, Timing

JOINTS = ["ankle", "knee"]
DIGEST = bytes(32)
RUN = run_id(DIGEST)
ENTRY = TickTiming(0, 100, 120, (-1, 5))
FRAME = Timing(RUN, 1, 0, 10**15, 2**32 - 1, 10**7, 33_000, (ENTRY, ENTRY, ENTRY))
ANKLE, KNEE = range(2)


class Recording:
    """A recorder with two enrolled boards of incarnation 1."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.enrolment = Enrolment(
            rig="robot", joints=JOINTS, adjacency=in_line(2).adjacency, digest=DIGEST
        )
        self.boot("ankle", 11)
        self.boot("knee", 12)
        self.writer = SpoolWriter(path, load("paper"))
        self.recorder = Recorder(self.writer, self.enrolment)

    def boot(self, joint: str, boot: int) -> None:
        fields: tuple[Any, ...] = (
            VERSION,
            "robot",
            joint,
            0,
            DIGEST,
            boot,
            0,
            0,
            1.0,
            1.0,
            0.5,
            0.1,
        )
        assert self.enrolment.decide(EnrolmentRequest(*fields)).reason == ""

    def add_tick(self, tick: int, *timings: tuple[int, Timing | bytes]) -> None:
        zeros = (0.0, 0.0)
        record = TickRecord(tick, zeros, zeros, zeros, (b"", b""), ())
        self.recorder.add_tick(record, TickWallTimes(1, (2, 3), 4))
        self.recorder.write(self._payloads(timings))

    def end(self, tick: int, *timings: tuple[int, Timing | bytes]) -> Spool:
        outcome = Outcome(tick, (0.0, 0.0), (0.0, 0.0), COMPLETE, 1.0)
        self.recorder.close(outcome, self._payloads(timings))
        return read_spool(self.path)

    @staticmethod
    def _payloads(
        timings: tuple[tuple[int, Timing | bytes], ...],
    ) -> list[tuple[int, type[Timing], bytes]]:
        return [
            (board, Timing, frame if isinstance(frame, bytes) else encode(frame))
            for board, frame in timings
        ]


@pytest.fixture
def recording(tmp_path: Path) -> Iterator[Recording]:
    started = Recording(tmp_path / "run.spool")
    yield started
    started.writer.close(None)


def rejections(recording: Recording) -> dict[Reason, int]:
    return dict(recording.recorder.rejected)


def test_reports_are_recorded_with_their_board(recording: Recording) -> None:
    later = FRAME._replace(tick=3)
    recording.add_tick(2, (KNEE, FRAME), (ANKLE, FRAME))
    recording.add_tick(3)
    recording.add_tick(7, (KNEE, later))
    at_exit = FRAME._replace(tick=6)
    spool = recording.end(8, (KNEE, at_exit))
    assert spool.timings == [
        (KNEE, FRAME),
        (ANKLE, FRAME),
        (KNEE, later),
        (KNEE, at_exit),
    ]
    assert [record.tick for record in spool.ticks] == [2, 3, 7]
    assert spool.walls == [TickWallTimes(1, (2, 3), 4)] * 3
    assert spool.facts["reports_refused"] == {}
    assert spool.complete


def test_buffered_ticks_are_written_on_close(recording: Recording) -> None:
    zeros = (0.0, 0.0)
    for tick in (5, 6):
        record = TickRecord(tick, zeros, zeros, zeros, (b"", b""), ())
        recording.recorder.add_tick(record, TickWallTimes(tick, (2, 3), 4))
    spool = recording.end(7, (KNEE, FRAME._replace(tick=4)))
    assert [record.tick for record in spool.ticks] == [5, 6]
    assert [walls and walls.opened_ns for walls in spool.walls] == [5, 6]
    assert spool.timings == [(KNEE, FRAME._replace(tick=4))]


def test_a_tick_can_be_reported_only_once(recording: Recording) -> None:
    """Duplicates and overlaps are rejected, so no sender can exceed the length of the run."""
    recording.add_tick(9, (KNEE, FRAME), (KNEE, FRAME), (KNEE, FRAME._replace(tick=2)))
    recording.add_tick(10, (KNEE, FRAME._replace(tick=-5)), (ANKLE, FRAME))
    spool = recording.end(11)
    assert spool.timings == [(KNEE, FRAME), (ANKLE, FRAME)]
    assert spool.facts["reports_refused"] == {"tick": 3}


def test_a_report_of_future_ticks_is_rejected(recording: Recording) -> None:
    """The open tick is the latest that a board can have run."""
    recording.add_tick(0, (KNEE, FRAME))
    assert rejections(recording) == {Reason.TICK: 1}
    recording.add_tick(1, (KNEE, FRAME))
    assert rejections(recording) == {Reason.TICK: 1}


def test_a_report_before_the_first_completed_tick_is_rejected(recording: Recording) -> None:
    premature = recording._payloads(((KNEE, FRAME._replace(ticks=(ENTRY,))),))
    recording.recorder.write(premature)
    assert rejections(recording) == {Reason.TICK: 1}


def test_reports_of_a_replaced_incarnation_are_rejected(
    recording: Recording,
) -> None:
    recording.add_tick(2, (KNEE, FRAME))
    recording.enrolment.release(KNEE, 12)
    recording.boot("knee", 13)
    new = FRAME._replace(incarnation=2, tick=5)
    recording.add_tick(9, (KNEE, FRAME._replace(tick=3)), (KNEE, new))
    assert recording.end(10).timings == [(KNEE, FRAME), (KNEE, new)]
    assert rejections(recording) == {Reason.INCARNATION: 1}


@pytest.mark.parametrize(
    ("frame", "reason"),
    [
        (b"", Reason.SIZE),
        (encode(FRAME)[:-1], Reason.CORRUPT),
        (seal(b"\x91\x01"), Reason.VERSION),
        (seal(bytes([0x92, VERSION, 6])), Reason.MALFORMED),
        (FRAME._replace(run_id=RUN + 1), Reason.RUN),
        (FRAME._replace(incarnation=0), Reason.INCARNATION),
        (FRAME._replace(ticks=()), Reason.RANGE),
        (FRAME._replace(base_ns=-1), Reason.RANGE),
        (FRAME._replace(base_ns=2**63), Reason.RANGE),
        (FRAME._replace(clock=2**64 - 1), Reason.RANGE),
        (FRAME._replace(cpu_us=-5), Reason.RANGE),
        (FRAME._replace(memory_kb=-5), Reason.RANGE),
        (FRAME._replace(ticks=(ENTRY._replace(taken_up_us=-1),)), Reason.RANGE),
        (FRAME._replace(ticks=(ENTRY, ENTRY._replace(said_us=2**63))), Reason.RANGE),
        (FRAME._replace(ticks=(ENTRY._replace(arrived_us=(-1, -2)),)), Reason.RANGE),
    ],
    ids=str,
)
def test_an_invalid_report_is_counted_and_not_recorded(
    recording: Recording, frame: Timing | bytes, reason: Reason
) -> None:
    recording.add_tick(9, (KNEE, frame), (ANKLE, FRAME))
    spool = recording.end(10)
    assert spool.timings == [(ANKLE, FRAME)]
    assert recording.recorder.rejected == Counter({reason: 1})
