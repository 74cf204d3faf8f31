"""The spool returns the appended records, up to the chunk in which it was cut off."""

import errno
import os
import random
import resource
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from math import pi
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from plant_server.session.record import (
    COMPLETE,
    FELL,
    Outcome,
    TickRecord,
    TickWallTimes,
    UndrivenJoint,
)
from plant_server.spool import chunks, spool
from plant_server.spool.spool import PLANT, SpoolWriter, read_spool
from protocol.robot.events import Departure, Event, Push, Sides
from protocol.robot.hardware import BOARDS_MAX
from protocol.wire.frames import encode
from protocol.wire.timing import TickTiming, Timing

SCENARIO = load("paper", [f"run.seed={2**62}"])
OUTCOME = Outcome(
    12,
    (0.1, -0.2, pi),
    (1e-300, 0.0, -5.5),
    COMPLETE,
    0.25,
    (
        UndrivenJoint("knee", -3, "braked", has_board=False),
        UndrivenJoint("hip", 7, "limp", has_board=True),
    ),
)


@pytest.fixture(autouse=True)
def _long_disk_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep a busy host from ending a recording."""
    monkeypatch.setattr(chunks, "CLOSE_WITHIN_S", 60.0)


def records(count: int, *, seed: int = 1) -> list[TickRecord]:
    """Return ticks from -2 with numbers of every magnitude, random answers and various events."""
    rng = random.Random(seed)

    def numbers() -> tuple[float, ...]:
        return tuple(rng.uniform(-1.0, 1.0) * 10.0 ** rng.randint(-300, 300) for _ in range(3))

    def answers() -> tuple[bytes, ...]:
        return tuple(rng.randbytes(rng.randint(0, 30)) for _ in range(3))

    def events(tick: int) -> tuple[Event, ...]:
        if tick % 3:
            return ()
        return Push(2, 40.0, tick + 3), Sides(((0,), (1, 2))), Departure(1, "died")

    return [
        TickRecord(tick, numbers(), numbers(), numbers(), answers(), events(tick))
        for tick in range(-2, count - 2)
    ]


def write(path: Path, ticks: list[TickRecord], outcome: Outcome = OUTCOME) -> SpoolWriter:
    writer = SpoolWriter(path, SCENARIO)
    for tick in ticks:
        writer.append(tick, None)
    writer.close(outcome)
    return writer


def eventually(condition: Callable[[], object]) -> None:
    """Wait until the writer thread makes a condition true."""
    deadline = time.monotonic() + 30.0
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.001)


def ticks_so_far(path: Path) -> list[TickRecord]:
    """Read a spool whose writer may not have finished the first chunk."""
    with path.open("rb") as file:
        return read_spool(path).ticks if any(chunks.read_chunks(file)) else []


@contextmanager
def file_size_limit(path: Path, more_bytes: int) -> Iterator[None]:
    """Limit every file of this process to the current size of `path` plus `more_bytes`."""
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (path.stat().st_size + more_bytes, before[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)


@pytest.mark.parametrize("chunk_bytes", [1, 400, 1 << 18])
def test_records_survive_a_round_trip(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, chunk_bytes: int
) -> None:
    """Values and types are preserved exactly for any chunk size."""
    monkeypatch.setattr(spool, "CHUNK_BYTES", chunk_bytes)
    ticks = records(50)
    assert write(tmp_path / "run", ticks).error is None
    loaded = read_spool(tmp_path / "run")
    assert loaded.scenario == SCENARIO
    assert loaded.ticks == ticks
    assert loaded.outcome == OUTCOME
    assert {type(field) for tick in loaded.ticks for field in tick[1:-2]} == {tuple}
    assert loaded.outcome is not None
    assert {type(joint) for joint in loaded.outcome.undriven} == {UndrivenJoint}


def test_an_exception_in_the_context_still_writes_the_records(tmp_path: Path) -> None:
    """No outcome is written, so the spool is marked incomplete."""

    def fail() -> None:
        with SpoolWriter(tmp_path / "run", SCENARIO) as writer:
            for tick in ticks:
                writer.append(tick, None)
            raise KeyError

    ticks = records(3)
    with pytest.raises(KeyError):
        fail()
    loaded = read_spool(tmp_path / "run")
    assert loaded.ticks == ticks
    assert not loaded.complete


def test_the_realtime_record_of_the_plant_is_distinct_from_those_of_boards(tmp_path: Path) -> None:
    """`PLANT` differs from every valid board index."""
    assert PLANT not in range(BOARDS_MAX)
    with SpoolWriter(tmp_path / "run", SCENARIO) as writer:
        writer.add_realtime(1, b"a trace")
        writer.add_realtime(PLANT, {"periods": 3.0})
    assert read_spool(tmp_path / "run").realtime == ((1, b"a trace"), (PLANT, {"periods": 3.0}))


def test_an_outcome_with_non_finite_values_can_be_read_back(tmp_path: Path) -> None:
    """A run whose state overflowed must still be readable."""
    fell = Outcome(3, (float("nan"), float("inf"), 0.0), (0.0, 0.0, 0.0), FELL, 0.0)
    write(tmp_path / "run", [], fell)
    assert repr(read_spool(tmp_path / "run").outcome) == repr(fell)


def chunk_ends(content: bytes) -> list[int]:
    """Return the end offset of each chunk. Magic, length and CRC-32 form a 12-byte header."""
    ends = [0]
    while ends[-1] < len(content):
        start = ends[-1]
        length = int.from_bytes(content[start + 4 : start + 8], "little")
        ends.append(start + 12 + length)
    assert ends[-1] == len(content)
    return ends[1:]


@pytest.mark.slow
def test_a_cut_at_any_byte_loses_the_last_chunk_only(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Exactly the complete chunks are read.

    The file is cut at every byte near a chunk boundary, and at a sample of the other bytes.
    """
    monkeypatch.setattr(spool, "CHUNK_BYTES", 400)
    ticks = records(12)
    whole, cut = tmp_path / "run", tmp_path / "cut"
    write(whole, ticks)
    content = whole.read_bytes()
    ends = chunk_ends(content)
    assert len(ends) >= 4
    complete_ticks = []
    for end in ends:
        cut.write_bytes(content[:end])
        complete_ticks.append(len(read_spool(cut).ticks))
    assert complete_ticks == sorted(complete_ticks)
    assert complete_ticks[-1] == len(ticks)
    boundaries = {end + offset for end in [0, *ends] for offset in range(-3, 20)}
    for size in sorted(
        boundaries.intersection(range(len(content))) | {*range(0, len(content), 13)}
    ):
        cut.write_bytes(content[:size])
        chunks = sum(end <= size for end in ends)
        if chunks == 0:
            with pytest.raises(ValueError, match="complete first chunk"):
                read_spool(cut)
            continue
        loaded = read_spool(cut)
        assert loaded.scenario == SCENARIO
        assert loaded.ticks == ticks[: complete_ticks[chunks - 1]]
        assert loaded.outcome is None


@pytest.mark.slow
def test_a_flipped_bit_loses_its_chunk_and_all_later_ones(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A corrupt length makes the start of the next chunk unknown."""
    monkeypatch.setattr(spool, "CHUNK_BYTES", 400)
    ticks = records(8)
    path = tmp_path / "run"
    write(path, ticks)
    content = path.read_bytes()
    ends = chunk_ends(content)
    for offset in range(ends[0], len(content)):
        flipped = bytearray(content)
        flipped[offset] ^= 1 << (offset % 8)
        path.write_bytes(flipped)
        loaded = read_spool(path)
        assert loaded.outcome is None
        assert loaded.ticks == ticks[: len(loaded.ticks)]
        assert len(loaded.ticks) < len(ticks) or offset >= ends[-2]


def test_trailing_zeros_are_ignored(tmp_path: Path) -> None:
    """A file system may leave a tail of zeros after a crash."""
    ticks = records(5)
    path = tmp_path / "run"
    write(path, ticks)
    path.write_bytes(path.read_bytes() + bytes(4096))
    assert (read_spool(path).ticks, read_spool(path).outcome) == (ticks, OUTCOME)


def test_a_run_that_was_killed_leaves_its_complete_chunks(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Full chunks soon become readable while the writer is open, so they survive a kill."""
    monkeypatch.setattr(spool, "CHUNK_BYTES", 400)
    monkeypatch.setattr(chunks, "WRITE_EVERY_S", 1e6)
    path = tmp_path / "run"
    ticks = records(20)
    writer = SpoolWriter(path, SCENARIO)

    for tick in ticks:
        writer.append(tick, None)
    # A tick is over 100 bytes, so at most four ticks wait for a chunk to fill.
    eventually(lambda: len(ticks_so_far(path)) >= len(ticks) - 4)
    assert not read_spool(path).complete
    writer.close(OUTCOME)
    assert read_spool(path).ticks == ticks
    assert read_spool(path).complete


def test_a_partial_chunk_is_written_after_the_interval(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This also happens without new records, as when the plant waits for a frozen board."""
    monkeypatch.setattr(chunks, "WRITE_EVERY_S", 0.01)
    path = tmp_path / "run"
    with SpoolWriter(path, SCENARIO) as writer:
        for tick in records(3):
            writer.append(tick, None)
        eventually(lambda: ticks_so_far(path) == records(3))
    assert read_spool(path).outcome is None, "the writer was closed without an outcome"


def test_a_full_disk_is_logged_once_and_never_raises(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The control loop continues, and the data written before the error can be read."""
    monkeypatch.setattr(spool, "CHUNK_BYTES", 1)
    path, logged, ticks = tmp_path / "run", list[str](), records(200)
    writer = SpoolWriter(path, SCENARIO, log=logged.append)
    for tick in ticks[:10]:
        writer.append(tick, None)
    eventually(lambda: ticks_so_far(path) == ticks[:10])
    with file_size_limit(path, 50):
        writer.append(ticks[10], None)  # A second one might already find the error, and log it.
        eventually(lambda: writer.error)
    first = writer.error
    for tick in ticks[11:]:
        writer.append(tick, None)
    writer.close(OUTCOME)
    assert logged == ["recording stopped at tick 9: File too large; the run continues"]
    assert writer.error is first
    loaded = read_spool(path)
    assert loaded.ticks == ticks[:10]
    assert not loaded.complete, "nothing is written after an error, even with space"


def test_a_full_disk_is_logged_on_close_if_no_chunk_was_written(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(chunks, "WRITE_EVERY_S", 1e6)
    path, logged = tmp_path / "run", list[str]()
    writer = SpoolWriter(path, SCENARIO, log=logged.append)
    for tick in records(3):
        writer.append(tick, None)
    assert writer.error is None
    with file_size_limit(path, 10):
        writer.close(OUTCOME)
    assert logged == ["recording is incomplete: File too large"]


class SlowDisk:
    """A replacement for `os.fsync` that blocks the files of a folder until it is released."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.reached = threading.Event()
        self.done = threading.Event()

    def __call__(self, file: int) -> None:
        """The writer of an earlier test may still be finishing its own file."""
        if any(os.path.samestat(os.fstat(file), path.stat()) for path in self.folder.iterdir()):
            self.reached.set()
            assert self.done.wait(30.0)


@pytest.fixture
def slow_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SlowDisk]:
    disk = SlowDisk(tmp_path)
    monkeypatch.setattr(os, "fsync", disk)
    monkeypatch.setattr(spool, "CHUNK_BYTES", 400)
    yield disk
    disk.done.set()


def test_a_slow_disk_neither_blocks_nor_loses_records(tmp_path: Path, slow_disk: SlowDisk) -> None:
    path, ticks = tmp_path / "run", records(300)
    writer = SpoolWriter(path, SCENARIO)
    for tick in ticks[:5]:
        writer.append(tick, None)
    assert slow_disk.reached.wait(30.0)
    for tick in ticks[5:]:
        writer.append(tick, None)  # This would hang if it waited for the disk.
    assert len(read_spool(path).ticks) <= 5
    slow_disk.done.set()
    writer.close(OUTCOME)
    assert read_spool(path).ticks == ticks
    assert read_spool(path).complete


def test_a_disk_that_is_far_too_slow_ends_the_recording(
    tmp_path: Path, slow_disk: SlowDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The backlog and the wait at the end of the run are both bounded."""
    monkeypatch.setattr(chunks, "BACKLOG_BYTES_MAX", 5000)
    monkeypatch.setattr(chunks, "CLOSE_WITHIN_S", 0.01)
    logged: list[str] = []
    writer = SpoolWriter(tmp_path / "run", SCENARIO, log=logged.append)
    assert slow_disk.reached.wait(30.0)
    for tick in records(300):
        writer.append(tick, None)
    writer.close(OUTCOME)
    slow_disk.done.set()
    assert writer.error is not None
    assert writer.error.errno == errno.EAGAIN
    assert len(logged) == 1
    assert logged[0].startswith("recording stopped at tick ")
    assert logged[0].endswith(": the disk is too slow; the run continues")


def test_a_run_that_waits_for_the_disk_loses_no_record(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It writes many times the backlog, faster than the disk."""
    monkeypatch.setattr(os, "fsync", lambda _file: time.sleep(0.005))
    monkeypatch.setattr(spool, "CHUNK_BYTES", 400)
    monkeypatch.setattr(chunks, "BACKLOG_BYTES_MAX", 5000)
    path, ticks = tmp_path / "run", records(300)
    writer = SpoolWriter(path, SCENARIO)
    for tick in ticks:
        writer.append(tick, None)
        writer.wait_for_disk()
    writer.close(OUTCOME)
    assert read_spool(path).ticks == ticks


def test_waiting_for_a_stalled_disk_ends_the_recording(
    tmp_path: Path, slow_disk: SlowDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(chunks, "BACKLOG_BYTES_MAX", 5000)
    monkeypatch.setattr(chunks, "CLOSE_WITHIN_S", 0.01)
    logged: list[str] = []
    with SpoolWriter(tmp_path / "run", SCENARIO, log=logged.append) as writer:
        assert slow_disk.reached.wait(30.0)
        for tick in records(300):
            writer.append(tick, None)
            writer.wait_for_disk()
    assert len(logged) == 1
    assert logged[0].endswith(": the disk is too slow; the run continues")


def test_closing_times_out_on_a_slow_disk(
    tmp_path: Path, slow_disk: SlowDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(chunks, "CLOSE_WITHIN_S", 0.01)
    logged: list[str] = []
    writer = SpoolWriter(tmp_path / "run", SCENARIO, log=logged.append)
    assert slow_disk.reached.wait(30.0)  # After the timeout, the thread would not begin to write.
    writer.close(OUTCOME)
    assert logged == ["recording is incomplete: the disk is too slow"]


def test_wall_times_timings_and_facts_are_read_back(tmp_path: Path) -> None:
    """Each tick has its wall times, reports are unchanged, and later facts replace earlier ones."""
    ticks = records(4)
    walls = [
        TickWallTimes(10, (20, 0, 30), 40),
        None,
        TickWallTimes(2**62, (0, 0, 0), 2**62 + 1),
        None,
    ]
    entry = TickTiming(0, 100, 120, (-1, 5))
    frame = Timing(2**31, 1, -2, 2**60, 2**32 - 1, 10**7, 33_000, (entry, entry))
    facts = {"mode": "twin", "host": {"cores": 2, "cpu": None}}
    with SpoolWriter(tmp_path / "run", SCENARIO, facts) as writer:
        for tick, wall in zip(ticks, walls, strict=True):
            writer.append(tick, wall)
            writer.add_report(tick.tick % 3, encode(frame._replace(tick=tick.tick)))
        writer.note({"mode": "processes"})
        writer.close(OUTCOME)
    loaded = read_spool(tmp_path / "run")
    assert loaded.walls == walls
    assert loaded.timings == [(tick.tick % 3, frame._replace(tick=tick.tick)) for tick in ticks]
    assert loaded.facts.pop("cpu_s") > 0.0
    assert loaded.facts.pop("memory_kb") > 1000
    assert loaded.facts == {"mode": "processes", "host": {"cores": 2, "cpu": None}}


def test_an_existing_recording_is_never_overwritten(tmp_path: Path) -> None:
    path = tmp_path / "run"
    write(path, records(3))
    before = path.read_bytes()
    with pytest.raises(FileExistsError):
        SpoolWriter(path, SCENARIO)
    assert path.read_bytes() == before


@pytest.mark.parametrize("part_records", [1, 256])
def test_appended_facts_keep_the_outcome(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, part_records: int
) -> None:
    monkeypatch.setattr(spool, "PART_RECORDS", part_records)
    write(path := tmp_path / "run.spool", records(5))
    before = read_spool(path)
    spool.append_facts(path, {"late": 1})
    assert before.complete
    assert read_spool(path) == before._replace(facts=before.facts | {"late": 1})


@pytest.mark.parametrize("free_bytes", [0, 5, 12, 100])
def test_appended_facts_replace_a_truncated_chunk(tmp_path: Path, free_bytes: int) -> None:
    write(path := tmp_path / "run.spool", records(5))
    before = read_spool(path)
    with file_size_limit(path, free_bytes), pytest.raises(OSError, match="too large"):
        spool.append_facts(path, {"lost": "x" * 200})
    assert read_spool(path) == before
    spool.append_facts(path, {"late": 1})
    assert read_spool(path) == before._replace(facts=before.facts | {"late": 1})
    assert b"xxxx" not in path.read_bytes()


def test_appending_never_discards_the_chunks_after_a_damaged_one(tmp_path: Path) -> None:
    write(path := tmp_path / "run.spool", records(5))
    spool.append_facts(path, {"first": 1})
    spool.append_facts(path, {"second": 2})
    path.write_bytes(damaged := path.read_bytes().replace(b'"first"', b'"wrong"'))
    with pytest.raises(OSError, match="damaged"):
        spool.append_facts(path, {"third": 3})
    assert path.read_bytes() == damaged
