"""Tests of the recording of a multi-process run, which must never disturb the run (S22)."""

import os
import resource
import signal
from collections.abc import Callable
from itertools import pairwise

import pytest

from decmesh.scenario.load import load
from plant_server.session.record import STOPPED, Outcome, TickRecord
from plant_server.spool.spool import Spool, read_spool
from protocol.process.exit_codes import ExitCode
from protocol.process.fingerprint import BOARD_FUNCTIONS, fingerprint, libm_fingerprint
from protocol.process.machine import clock_id
from protocol.robot.structure import in_line
from protocol.wire.timing import Timing
from tests.decmesh.emulation import needs_linux
from tests.decmesh.reference_runs import run_twin
from tests.recorded import read_run
from tests.system.rig import (
    SLOWLY,
    TIMEOUT_S,
    Process,
    Rig,
    eventually,
    has_started,
    has_ticks,
    output_of,
    recorded_ticks,
    twin_digest,
)

FLOOR_NS = 1000
"""Boards report whole microseconds."""
Key = tuple[int, int]
"""A board and a tick."""


class BoardTimes:
    """The timestamps that the boards reported for every tick, in nanoseconds."""

    def __init__(self, timings: list[tuple[int, Timing]], boards: int) -> None:
        self.started: dict[Key, int] = {}
        self.decided: dict[Key, int] = {}
        self.sent: dict[Key, int] = {}
        self.arrived: dict[tuple[int, int, int], int] = {}
        """By sender, receiver and the tick in which the frame was consumed."""
        for board, frame in timings:
            for tick, entry in enumerate(frame.ticks, start=frame.tick):
                assert (board, tick) not in self.sent, "each tick is reported once"
                self.started[board, tick] = frame.base_ns + entry.taken_up_us * 1000
                self.decided[board, tick] = frame.base_ns + entry.decided_us * 1000
                self.sent[board, tick] = frame.base_ns + entry.said_us * 1000
                senders = in_line(boards).adjacency[board]
                for sender, us in zip(senders, entry.arrived_us, strict=True):
                    if us != -1:
                        self.arrived[sender, board, tick] = frame.base_ns + us * 1000


def test_recording_has_causally_ordered_timestamps(make_rig: Callable[..., Rig]) -> None:
    """On one machine all processes share a clock, so causes precede effects across processes."""
    settings = ("run.duration_s=0.6",)
    rig = make_rig(*settings)
    plant = rig.plant("--spool", str(rig.folder / "run.spool"))
    boards = [rig.board(joint) for joint in rig.scenario.joints]
    assert [process.wait(TIMEOUT_S) for process in (plant, *boards)] == [0, 0, 0, 0]
    spool = read_spool(rig.folder / "run.spool")
    assert spool.complete
    assert spool.facts["mode"] == "processes"
    assert spool.facts["fingerprint"] == fingerprint()
    boards = {libm_fingerprint(BOARD_FUNCTIONS): ["ankle", "hip", "knee"]}
    assert spool.facts["board_fingerprints"] == boards
    assert spool.facts["reports_refused"] == {}
    assert spool.facts["cpu_s"] > 0.0
    assert {frame.clock for _, frame in spool.timings} == {clock_id()} == {spool.facts["clock"]}
    check_times(spool)
    check_resource_usage(spool)
    run = read_run(rig.folder)
    assert run is not None
    assert run.state_sha256 == twin_digest(*settings), "recording changes nothing"


def check_times(spool: Spool) -> None:
    times = BoardTimes(spool.timings, 3)
    ticks = [record.tick for record in spool.ticks]
    first = ticks[0]
    assert set(times.sent) == {(board, tick) for board in range(3) for tick in ticks}
    for tick, walls in zip(ticks, spool.walls, strict=True):
        assert walls is not None
        for board in range(3):
            key = board, tick
            assert walls.opened_ns <= times.started[key] + FLOOR_NS
            assert times.started[key] <= times.decided[key] <= times.sent[key]
            assert times.decided[key] <= walls.answered_ns[board] <= walls.closed_ns
    for before, after in pairwise(spool.walls):
        assert before is not None
        assert after is not None
        assert before.closed_ns <= after.opened_ns
    links = [(0, 1), (1, 0), (1, 2), (2, 1)]
    # No frame is consumed in the first tick, and every frame is consumed after that.
    expected = {(*link, tick) for link in links for tick in ticks if tick > first}
    assert set(times.arrived) == expected
    for (sender, receiver, tick), arrived_ns in times.arrived.items():
        assert times.decided[sender, tick - 1] <= arrived_ns + FLOOR_NS
        assert arrived_ns <= times.decided[receiver, tick]


def check_resource_usage(spool: Spool) -> None:
    """Check that each board's CPU time and memory never decrease and have plausible values."""
    for board in range(3):
        frames = [frame for sender, frame in spool.timings if sender == board]
        assert all(
            earlier.cpu_us <= later.cpu_us and earlier.memory_kb <= later.memory_kb
            for earlier, later in pairwise(frames)
        )
        assert 10_000 < frames[-1].cpu_us < 600e6
        assert 10_000 < frames[-1].memory_kb < 1_000_000


def check_prefix_of_twin(recorded: list[TickRecord]) -> Outcome:
    """Check that the records match an in-process run of the same length; return its outcome."""
    ticks = recorded[-1].tick + 1
    twin, outcome = run_twin(load("paper", [f"run.duration_s={ticks / 1000}"]))
    assert [record[:4] for record in recorded] == [record[:4] for record in twin]
    return outcome


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_run_that_is_stopped_ends_between_two_ticks(
    make_rig: Callable[..., Rig], number: signal.Signals
) -> None:
    """The final state matches the in-process run, and the boards have reported every tick."""
    rig = make_rig("run.duration_s=600")
    spool = rig.folder / "run.spool"
    plant = rig.plant("--spool", str(spool))
    boards = [rig.board(joint) for joint in rig.scenario.joints]
    eventually(lambda: has_ticks(spool, 101))
    plant.send_signal(number)
    assert plant.wait(TIMEOUT_S) == ExitCode.STOPPED
    assert [board.wait(TIMEOUT_S) for board in boards] == [0, 0, 0]
    stored = read_spool(spool)
    assert stored.complete
    assert stored.outcome is not None
    assert stored.outcome.ending == STOPPED
    twin = check_prefix_of_twin(stored.ticks)
    assert stored.outcome[:3] == twin[:3]
    reported = set(BoardTimes(stored.timings, 3).sent)
    recorded = {(board, record.tick) for board in range(3) for record in stored.ticks}
    open_tick = {(board, twin.tick) for board in range(3)}
    assert recorded <= reported <= recorded | open_tick


@needs_linux("prlimit")
def test_a_full_disk_ends_the_recording_and_not_the_run(make_rig: Callable[..., Rig]) -> None:
    rig = make_rig("run.duration_s=3")
    spool = rig.folder / "run.spool"
    plant = rig.plant("--spool", str(spool))
    limit_bytes = 400_000  # Enough for one chunk, but not for two.
    resource.prlimit(plant.pid, resource.RLIMIT_FSIZE, (limit_bytes, limit_bytes))
    boards = [rig.board(joint) for joint in rig.scenario.joints]
    assert [process.wait(TIMEOUT_S) for process in (plant, *boards)] == [0, 0, 0, 0]
    lines = [line for line in output_of(plant).splitlines() if "recording" in line]
    assert len(lines) == 1
    assert lines[0].startswith("plant: recording stopped at tick ")
    assert lines[0].endswith(": File too large; the run continues")
    assert "complete after 3000 ticks" in output_of(plant)
    stored = read_spool(spool)
    assert not stored.complete
    assert stored.outcome is None
    check_prefix_of_twin(stored.ticks)


def test_killed_plant_leaves_a_readable_spool(make_rig: Callable[..., Rig]) -> None:
    rig = make_rig("run.duration_s=600")
    spool = rig.folder / "run.spool"
    plant = rig.plant("--spool", str(spool))
    for joint in rig.scenario.joints:
        rig.board(joint)
    eventually(lambda: has_ticks(spool, 101))
    before = recorded_ticks(spool)
    os.kill(plant.pid, signal.SIGKILL)
    plant.wait()
    stored = read_spool(spool)
    assert len(stored.ticks) >= before
    assert None not in stored.walls
    assert not stored.complete
    check_prefix_of_twin(stored.ticks)


def test_plant_waiting_for_a_frozen_board_has_recorded_all_earlier_ticks(
    make_rig: Callable[..., Rig],
) -> None:
    """A partial chunk is written during a wait, because the wait may never end."""
    rig = make_rig("run.duration_s=600")
    spool = rig.folder / "run.spool"
    plant = rig.plant("--progress", *SLOWLY, "--spool", str(spool))
    boards: dict[str, Process] = {joint: rig.board(joint) for joint in rig.scenario.joints}
    eventually(lambda: has_started(plant))
    boards["hip"].send_signal(signal.SIGSTOP)
    eventually(lambda: "waits for hip" in output_of(plant))
    line = next(line for line in output_of(plant).splitlines() if "waits for hip" in line)
    waiting_tick = int(line.split()[2])
    eventually(lambda: read_spool(spool).ticks[-1].tick == waiting_tick - 1)
