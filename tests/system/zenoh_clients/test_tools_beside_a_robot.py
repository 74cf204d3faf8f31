"""Tools change neither a run's hash, verdict nor exit code, and those that read get every frame.

A suspended or slow tool may lose frames. With `lowlatency` it loses none, because the robot waits.
Each run is held while its tools connect, so that they are present at its events on any machine.
"""

import json
import re
import signal
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import pytest

from decmesh.launch.control_client import tools_config
from decmesh.scenario.load import load
from decmesh.studies.consensus.network import EpochBatch, run_batch
from decmesh.studies.consensus.processes import HOST, Electors, run_processes
from decmesh.studies.consensus.run import grid
from module_agent.firmware.election.elector import RIG, joint
from protocol.process.exit_codes import ExitCode
from protocol.wire import keys, wiring
from protocol.wire.control_requests import PaceOrder
from tests.commands import decmesh
from tests.decmesh.recordings import run as run_in_process
from tests.system import external_boards, late_links, many_signals
from tests.system.background import start_decmesh
from tests.system.c_board import security
from tests.system.lan import IMMOVABLE
from tests.system.rig import TIMEOUT_S, Rig, eventually, has_ticks, status_of
from tests.system.tools import RunningTool, Tool, start_on_terminal, wait_while_progressing
from tests.system.watched_run import WatchedRun, due_ticks, streams

pytestmark = [pytest.mark.processes, pytest.mark.slow]


class Robot(NamedTuple):
    ticks: int
    settings: tuple[str, ...] = ()
    source: str = "paper"
    programs: tuple[str, ...] = ()
    """Settings that start external boards."""
    equals_twin: bool = True
    """Whether those are bit-identical to the built-in ones."""

    @property
    def twin_settings(self) -> tuple[str, ...]:
        return f"run.duration_s={self.ticks / 1000}", *self.settings


def replugged(*joints: str, settings: tuple[str, ...] = (), **fields) -> Robot:
    """Return a robot whose boards are unplugged in turn, each for 30 ticks."""
    events = ", ".join(
        f'{{do="unplug", joint="{name}", at_s={(1 + 2 * turn) / 20}, duration_s=0.03}}'
        for turn, name in enumerate(joints)
    )
    return Robot(300, ("unattended.how=braked", f"event=[{events}]", *settings), **fields)


def board_command(board: str, *argv: str) -> str:
    return f"board.{board}.command={json.dumps([*argv, '{board}'])}"


def with_knee_program(argv: list[str], **fields) -> Robot:
    """Return a robot in which a program both returns, and is the neighbour of a returning board."""
    return replugged("hip", "knee", programs=(f"board.knee.command={json.dumps(argv)}",), **fields)


SHORT, REPLUG = Robot(400), replugged("knee", "knee")
GOSSIP = replugged("knee", "hip", settings=("election.protocol=quorum", "election.timer=gossip"))
HIP_BOARD = replugged(
    "knee", "hip", programs=(board_command("hip", "{python}", "deploy/boards/hip_board.py"),)
)
# Some frames of these robots exceed 256 bytes, the limit of the paper's robot.
RING = replugged("knee", source="ring")
SIGNALS = Robot(300, (f"board.hip.controller={many_signals.__name__}:Servo",))
# The frames of these runs exceed the kernel's buffers: of one connection, or of one per process.
LONG, LONGER = Robot(4000), Robot(6000)
EIGHT = Robot(1500, ("body.modules=8",), "chain")

RECORDER, PEER, ROUTER = Tool(), Tool(mode="peer"), Tool(mode="router")
SUSPENDED = Tool(is_suspended=True)
ANKLE, KNEE = 1, 2
"""The numbers of the first two boards' ports."""

REPLUG_ROWS = {
    "client": (REPLUG, RECORDER),
    "peer": (REPLUG, PEER),
    "router": (REPLUG, ROUTER),
    "board-port": (REPLUG, Tool(port=ANKLE)),
    "crowd-board-port": (REPLUG, Tool("idle", port=ANKLE, sessions=16)),
    "crowd": (REPLUG, Tool("idle", sessions=15)),  # The control client is the 16th tool.
    "queries": (
        REPLUG,
        *(Tool("query"), Tool("tokens"), Tool("tokens", port=ANKLE), Tool("queryable")),
    ),
    "churn": (REPLUG, Tool("churn")),
    "suspended": (REPLUG, SUSPENDED),
    "quorum-gossip": (GOSSIP, RECORDER),
    "hip-board": (HIP_BOARD, RECORDER),
    "smallest-board": (with_knee_program(external_boards.SMALLEST, equals_twin=False), RECORDER),
    "built-in-as-program": (with_knee_program(external_boards.BUILT_IN), RECORDER),
    "none": (REPLUG,),
    "ring": (RING, RECORDER),
}
STEADY_ROWS = {
    "several": (SHORT, *[RECORDER] * 3, Tool(port=KNEE), PEER),
    "several-eight": (EIGHT._replace(ticks=400), RECORDER, Tool(port=4), PEER),
    "router": (SHORT, ROUTER),
    "churn": (SHORT, RECORDER, Tool("churn"), Tool("churn", port=KNEE), Tool("churn", "peer")),
    "queries": (
        SHORT,
        *(RECORDER, Tool("query"), Tool("query", port=KNEE), Tool("query", "peer")),
        *(Tool("tokens"), Tool("tokens", port=KNEE)),
    ),
    "storage": (
        SHORT,
        *(RECORDER, Tool("storage"), Tool("storage", port=KNEE)),
        *(Tool("query"), Tool("query", port=KNEE)),
    ),
    "suspended": (LONG, SUSPENDED),
    "suspended-continued": (LONG, SUSPENDED._replace(late_signal=signal.SIGCONT)),
    "suspended-killed": (LONG, SUSPENDED._replace(late_signal=signal.SIGKILL)),
    "suspended-at-the-end": (SHORT, SUSPENDED),
    "suspended-eight": (EIGHT, SUSPENDED),
    "suspended-board-port": (EIGHT, SUSPENDED._replace(port=KNEE)),
    "suspended-peer": (LONGER, SUSPENDED._replace(mode="peer")),
    "suspended-router": (LONGER, SUSPENDED._replace(mode="router")),
    "suspended-lowlatency": (LONGER, SUSPENDED._replace(mode="lowlatency")),
    "unread": (LONG, Tool("unread")),
    "slow": (LONG, Tool("slow")),
    "slow-eight": (EIGHT, Tool("slow"), Tool("slow", port=KNEE)),
    "slow-lowlatency": (LONG, Tool("slow", "lowlatency")),
    "many-signals": (SIGNALS, RECORDER),
}
REALTIME_ROWS = {
    "recorder": (400, RECORDER),
    "suspended": (4000, SUSPENDED),
    "slow": (4000, Tool("slow")),
    "unread": (4000, Tool("unread")),
}
"""The number of periods, and the tool."""
HELD_S = 3.0
"""A run without progress for this long is taken to be held. A slow machine only shortens a hold."""


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as callbacks:
        yield callbacks


def options(*settings: str) -> list[str]:
    return [word for setting in settings for word in ("--set", setting)]


def outcome(code: int, folder: Path) -> tuple[int, str, str]:
    summary = json.loads((folder / "summary.json").read_text())
    return code, summary["status"], summary["state_sha256"]


@cache
def outcome_without_tools(robot: Robot) -> tuple[int, str, str]:
    """Run in one process, unless external boards make the verdict do without a follow-up."""
    way = options(*robot.programs) or ["--twin"]
    with TemporaryDirectory() as parent:
        folder = Path(parent, "run")
        argv = robot.source, "--no-mcap", "--out", folder, *options(*robot.twin_settings), *way
        code, status, digest = outcome(decmesh("run", *argv).returncode, folder)
    twin = run_in_process(robot.source, *robot.twin_settings)
    assert (digest == twin.state_sha256) == robot.equals_twin
    return code, status, digest


def launch(source: str, settings: list[str], folder: Path, stack: ExitStack) -> WatchedRun:
    """Start `decmesh run`, and wait for its boards. Its output is shown if the test fails."""
    process = start_decmesh("run", source, "--no-mcap", "--out", folder, *options(*settings))
    stack.callback(process.wait)
    stack.callback(process.kill)
    eventually(lambda: status_of(folder)["tick"] > 0)
    return WatchedRun(process, load(source, settings), folder, str(folder), stack)


def launch_held(robot: Robot, folder: Path, stack: ExitStack) -> WatchedRun:
    settings = [*robot.twin_settings, *robot.programs, "run.pace=0.001"]
    run = launch(robot.source, settings, folder, stack)
    run.pace(PaceOrder(hold_after_ticks=0))
    return run


def finish(run: WatchedRun, robot: Robot) -> None:
    """Let a held run end, and send the tools their later signals."""
    run.suspend_tools()
    run.release()
    for running in run.tools:
        tool = running.tool
        if tool.late_signal is not None:
            is_late = partial(has_ticks, run.spool, robot.ticks * 85 // 100)
            assert wait_while_progressing(is_late, run.progress), "the run hangs"
            running.process.send_signal(tool.late_signal)
        elif tool.is_suspended and tool.mode == "lowlatency":
            assert not wait_while_progressing(run.has_ended, run.progress, HELD_S)
            assert not has_ticks(run.spool, robot.ticks), "the tool holds the robot"
            running.process.send_signal(signal.SIGCONT)
    assert wait_while_progressing(run.has_ended, run.progress), "the run hangs"


def assert_every_frame(running: RunningTool, robot: Robot, first: dict[str, int]) -> None:
    twin = run_in_process(robot.source, *robot.twin_settings)
    assert running.read().connections == 1, f"{running.tool} was disconnected"
    # A relay discards such frames only on a busy host, so their arrival proves nothing.
    assert running.droppable_frames == 0, "a publisher lacks congestion control *block*"
    running.assert_received(partial(due_ticks, twin, running, first))


def check_row(robot: Robot, tools: list[Tool], folder: Path, stack: ExitStack) -> None:
    run = launch_held(robot, folder / "run", stack)
    run.start_tools(tools)
    run.step_until_connected()
    finish(run, robot)
    assert outcome(run.process.returncode, run.folder) == outcome_without_tools(robot)
    for running in run.tools:
        if running.tool.loses_nothing:
            first = {key: min(ticks) for key, ticks in running.ticks.items() if ticks}
            assert_every_frame(running, robot, first)


@pytest.mark.parametrize("row", REPLUG_ROWS)
def test_tools_through_a_replug(row: str, tmp_path: Path, stack: ExitStack) -> None:
    robot, *tools = REPLUG_ROWS[row]
    check_row(robot, tools, tmp_path, stack)


def test_a_recorder_through_a_replug_of_c_boards(program, tmp_path, stack) -> None:
    programs = tuple(board_command(board, str(program)) for board in ("ankle", "knee", "hip"))
    robot = replugged("knee", "hip", settings=(security(program),), programs=programs)
    check_row(robot, [RECORDER], tmp_path, stack)


@pytest.mark.parametrize("row", STEADY_ROWS)
def test_tools_beside_a_steady_run(row: str, tmp_path: Path, stack: ExitStack) -> None:
    robot, *tools = STEADY_ROWS[row]
    check_row(robot, tools, tmp_path, stack)


def test_suspended_commands_of_decmesh_change_nothing(tmp_path: Path, stack: ExitStack) -> None:
    run = launch_held(LONG, tmp_path / "run", stack)
    rig = "--rig", str(run.folder)
    commands = ["top", *rig], ["live", "--port", "0", *rig], ["log", str(run.folder), "--frames"]
    for process in [start_on_terminal(argv, stack) for argv in commands]:
        process.send_signal(signal.SIGSTOP)
    finish(run, LONG)
    assert outcome(run.process.returncode, run.folder) == outcome_without_tools(LONG)


def test_a_subscriber_before_the_boards_gets_every_tick(
    make_rig: Callable[..., Rig], stack: ExitStack
) -> None:
    """A board that starts before the one that it dials connects to the plant first."""
    rig = make_rig(*SHORT.twin_settings)
    plant = rig.plant("--spool", str(rig.folder / "run.spool"))
    run = WatchedRun(plant, rig.scenario, rig.folder, rig.address, stack)
    run.start_tools([RECORDER])
    (recorder,) = run.tools
    eventually(lambda: recorder.read().connections)
    boards = [rig.board(name) for name in reversed(rig.scenario.joints)]
    assert wait_while_progressing(run.has_ended, run.progress), "the run hangs"
    assert [board.wait(TIMEOUT_S) for board in boards] == [ExitCode.OK] * 3
    assert decmesh("recover", rig.folder).returncode == ExitCode.OK
    assert outcome(plant.returncode, rig.folder) == outcome_without_tools(SHORT)
    first = {stream.key: 0 for stream in streams(rig.scenario, RECORDER)}
    assert_every_frame(recorder, SHORT, first)


def test_a_subscriber_before_the_electors_changes_no_epoch(
    tmp_path: Path, stack: ExitStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each board of `measure consensus --processes` sends to the tool before the next starts."""
    (case,) = grid(graphs=["line"], boards=[3], losses=[0.2], rounds=2, epochs=20, seed=11)
    links = [keys.link(RIG, joint(a), joint(b)) for a, b in ((0, 1), (1, 0), (1, 2))]
    start, next_report, tools = Electors._start, Electors._next_report, list[RunningTool]()

    def start_watched(electors, config):
        if config.index == 0:
            rig = wiring.Rig(RIG, HOST, electors.base_port + 1, case.boards)
            settings = PEER.config(tools_config(rig), case.boards)
            tools.append(RunningTool(PEER, settings, tmp_path / "tool.json", stack))
            tools[0].wait_until_ready()
        else:
            key = keys.link(RIG, joint(config.index - 1), joint(config.index))
            eventually(lambda: tools[0].read().ticks[key])
        start(electors, config)

    def next_report_in_time(electors):
        def has_report():
            electors._children.read_output()
            return electors._reports

        assert wait_while_progressing(has_report, lambda: None), "the measurement hangs"
        return next_report(electors)

    monkeypatch.setattr(Electors, "_start", start_watched)
    monkeypatch.setattr(Electors, "_next_report", next_report_in_time)
    with closing(run_processes(case)) as epochs:
        measured = [epoch._replace(wall_ms=None) for epoch in epochs]
    assert measured == run_batch(EpochBatch(case, 0, case.epochs)).epochs
    ticks = range(case.epochs * (case.watched_rounds + 1))
    tools[0].assert_received(lambda: dict.fromkeys(links, ticks))


@pytest.mark.parametrize("row", REALTIME_ROWS)
@pytest.mark.usefixtures("_long_lease")
def test_a_tool_in_realtime_evicts_no_board(row: str, tmp_path: Path, stack: ExitStack) -> None:
    """A tool that keeps reading gets the frames of one with `lowlatency`, which loses none."""
    periods, tool = REALTIME_ROWS[row]
    settings = ["run.duration_s=600", "run.mode=realtime", "realtime.rate_hz=500", *IMMOVABLE]
    run = launch("paper", settings, tmp_path / "run", stack)
    run.start_tools([tool, Tool(mode="lowlatency")] if tool.loses_nothing else [tool])
    eventually(run.are_connected)
    run.suspend_tools()
    last = status_of(run.folder)["tick"] + 2 * periods
    assert wait_while_progressing(partial(has_ticks, run.spool, last), run.progress)
    assert [board["incarnation"] for board in status_of(run.folder)["boards"]] == [1, 1, 1]
    decmesh("stop", "--rig", run.folder)
    assert run.process.wait(TIMEOUT_S) == ExitCode.STOPPED
    if tool.loses_nothing:
        recorder, reference = (running.read() for running in run.tools)
        assert recorder.connections == 1
        due = {
            key: range(min(recorder.ticks[key]), last) for key, _, _ in streams(run.scenario, tool)
        }
        recorder.assert_received(lambda: {key: reference.ticks[key] & {*due[key]} for key in due})


def test_a_stall_report_repeats_no_observation_of_a_program(tmp_path: Path) -> None:
    """A program with the minimal role would compute the tick twice, and change its results."""
    python, *smallest = external_boards.SMALLEST
    argv = [python, "-m", late_links.__name__, *smallest]
    output = external_boards.run(tmp_path / "run", "paper", {2: argv}, "run.duration_s=0.1")
    ticks = [int(tick) for tick in re.findall(r"observed (\d+)", output)]
    # The plant has always repeated an observation that stays unanswered, as on a slow machine.
    unanswered = len(re.findall(r"waits for [\w, ]*hip", output))
    assert set(ticks) == set(range(100))
    assert ticks.count(late_links.LATE_TICK + 1) <= 1 + unanswered
