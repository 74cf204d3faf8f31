"""Retransmitted link frames restart a waiting run, and no board counts them as rejected.

Nothing here limits a duration. `test_stalls.py` bounds the intervals of the retransmissions.
"""

import signal
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack

import pytest

from decmesh.recording.reading import read_recording
from protocol.process.exit_codes import ExitCode
from protocol.wire import keys
from protocol.wire.control_requests import PaceOrder
from tests.commands import decmesh
from tests.decmesh.emulation import needs_linux
from tests.system.rig import TIMEOUT_S, Process, Rig, eventually, status_of, twin_digest
from tests.system.tcp_cable import FRONT, HIDDEN, TcpCable
from tests.system.tools import Tool, wait_while_progressing
from tests.system.watched_run import WatchedRun

pytestmark = [pytest.mark.processes, pytest.mark.slow]
needs_front = needs_linux(f"the loopback address {FRONT}")

DURATION = "run.duration_s=0.1"
"""Long enough for the boards to report each counter after the disturbed ticks."""
BEHIND_CABLE = f"board.ankle.host={FRONT}", f"board.ankle.listen={HIDDEN}"
DELAY_S = 0.4
"""Longer than the first two retransmission intervals."""
HOLD_S = 3.5
"""Long enough for the plant to repeat an observation several times."""


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as callbacks:
        yield callbacks


def start_plant(rig: Rig, stack: ExitStack) -> WatchedRun:
    plant = rig.plant("--hold", "--spool", str(rig.folder / "run.spool"))
    return WatchedRun(plant, rig.scenario, rig.folder, rig.address, stack)


def start_boards(rig: Rig) -> dict[str, Process]:
    return {joint: rig.board(joint) for joint in rig.scenario.joints}


def step(run: WatchedRun, ticks: int, meanwhile: Callable[[], None] = lambda: None) -> None:
    last = status_of(run.rig)["tick"] + ticks
    run.pace(PaceOrder(hold_after_ticks=ticks))
    meanwhile()
    eventually(lambda: status_of(run.rig)["tick"] >= last)


def assert_undisturbed_end(run: WatchedRun) -> None:
    run.release()
    assert wait_while_progressing(run.has_ended, run.progress), "the run hangs"
    assert run.process.wait(TIMEOUT_S) == ExitCode.OK
    assert decmesh("recover", run.folder).returncode == ExitCode.OK
    recording = read_recording(run.folder / "run.mcap")
    assert [sum(counts.values()) for counts in recording.network_rejections] == [0, 0, 0]
    assert recording.trajectory.state_sha256 == twin_digest(DURATION)


@needs_front
def test_a_slow_link_causes_no_rejection(make_rig: Callable[..., Rig], stack: ExitStack) -> None:
    rig = make_rig(DURATION, *BEHIND_CABLE)
    run = start_plant(rig, stack)
    start_boards(rig)
    cable = stack.enter_context(TcpCable(rig.scenario.rig.base_port + 1))
    step(run, 5)
    cable.delay_s = DELAY_S
    step(run, 10)
    cable.delay_s = 0.0
    assert_undisturbed_end(run)


def test_a_suspended_board_causes_no_rejection(
    make_rig: Callable[..., Rig], stack: ExitStack
) -> None:
    """When it resumes, it answers each repeated observation with the frames of two ticks."""
    rig = make_rig(DURATION)
    run = start_plant(rig, stack)
    knee = start_boards(rig)["knee"]

    def resume_later() -> None:
        time.sleep(HOLD_S)
        knee.send_signal(signal.SIGCONT)

    step(run, 5)
    for _ in range(3):  # The older frame does not always lose its race with the next tick.
        knee.send_signal(signal.SIGSTOP)
        step(run, 5, resume_later)
    assert_undisturbed_end(run)


@needs_front
def test_a_run_continues_beside_a_subscriber_once_a_link_is_up(
    make_rig: Callable[..., Rig], stack: ExitStack
) -> None:
    """The subscriber keeps the matching status true, so only the timer repeats the lost frames."""
    rig = make_rig(DURATION, *BEHIND_CABLE)
    run = start_plant(rig, stack)
    run.start_tools([Tool()])
    (recorder,) = run.tools
    eventually(lambda: recorder.read().connections)
    start_boards(rig)
    cable = stack.enter_context(TcpCable(rig.scenario.rig.base_port + 1, is_up=False))
    run.release()
    lost = keys.link(rig.scenario.rig.name, "knee", "ankle")
    eventually(lambda: recorder.read().ticks[lost])
    time.sleep(HOLD_S)
    assert len(recorder.read().ticks[lost]) == 1, "the run waits in its second tick"
    cable.is_up = True
    assert_undisturbed_end(run)
