"""Helpers that start and inspect the real processes of a robot."""

import contextlib
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from itertools import accumulate
from pathlib import Path
from typing import Any

import psutil

from decmesh.failure import FailedError
from decmesh.launch.control_client import ControlClient, LiveError, find_rig
from plant_server.spool.spool import read_parts, read_spool
from protocol.robot.scenario import Scenario, canonical
from protocol.wire.status import BoardStatus, RobotStatus
from tests.commands import decmesh
from tests.decmesh.recordings import run
from tests.forks import popen
from tests.system.background import start_decmesh

TIMEOUT_S = 120.0
"""Timeout for events that must happen, generous enough for a slow machine."""
CRAWL = "--pace", "0.005"
"""Five ticks a second, so that a short run does not end before its test calls `full_speed`."""
SLOWLY = "--pace", "0.1"
"""For tests that need few ticks: at full speed, a robot keeps every core busy while they wait."""
POLL_S_MIN, POLL_S_MAX = 0.01, 0.1

Process = subprocess.Popen[str]


class Rig:
    """The directly started processes of one robot, with reserved ports and output in log files."""

    def __init__(self, folder: Path, scenario: Scenario) -> None:
        self.folder = folder
        self.scenario = scenario
        self.file = folder / "scenario.json"
        self.file.write_bytes(canonical(scenario))
        self.processes: list[Process] = []

    def start(self, *command: str, name: str = "", stdin: int = subprocess.DEVNULL) -> Process:
        """Start `python -m COMMAND`. Read its output with `output_of`."""
        log = (self.folder / f"{name or command[0]}.{len(self.processes)}.log").open("w")
        streams = {"stdin": stdin, "stdout": log, "stderr": subprocess.STDOUT, "text": True}
        with log:
            if command[0] == "decmesh":
                process = start_decmesh(*command[1:], **streams, start_new_session=True)
            else:
                process = popen([sys.executable, "-m", *command], **streams, start_new_session=True)
        process.log = Path(log.name)  # type: ignore[attr-defined]
        self.processes.append(process)
        return process

    def plant(self, *options: str) -> Process:
        return self.start("plant_server", "--scenario", str(self.file), *options)

    def board(self, joint: str, *options: str) -> Process:
        return self.start("module_agent", joint, "--scenario", str(self.file), *options)

    @property
    def address(self) -> str:
        """The value of `--rig` for this robot."""
        return f"127.0.0.1:{self.scenario.rig.base_port}"

    def ports_are_free(self) -> bool:
        """Return whether every port of the rig can be bound again."""
        rig = self.scenario.rig
        ports = range(rig.base_port, rig.base_port + 1 + len(self.scenario.joints))
        return all(_can_listen(rig.host, port) for port in ports)


def output_of(process: Process) -> str:
    """Return a process's output so far."""
    path: Path = process.log  # type: ignore[attr-defined]
    return path.read_text()


def is_progress(line: str) -> bool:
    """Return whether a line of standard error names processes or a wait for them."""
    waits = "waiting for", " waits for ", "boards have enrolled"
    return line.startswith("started ") or any(wait in line for wait in waits)


def has_started(plant: Process) -> bool:
    """Return whether a plant with `--progress` has reported a tick, so all boards have joined."""
    return any(line[0].isdigit() for line in output_of(plant).splitlines() if line)


def eventually(condition: Callable[[], object], timeout_s: float = TIMEOUT_S) -> None:
    """Wait until `condition` is true; fail after the timeout. A slow one is polled less often."""
    deadline_s = time.monotonic() + timeout_s
    while True:
        started_s = time.monotonic()
        if condition():
            return
        now_s = time.monotonic()
        assert now_s < deadline_s, "timed out"
        time.sleep(min(POLL_S_MIN + 10 * (now_s - started_s), POLL_S_MAX))


def status_of(rig: str | Path) -> dict[str, Any]:
    """Return a running robot's status, retrying requests that time out under load."""
    deadline_s = time.monotonic() + TIMEOUT_S
    while True:
        try:
            with ControlClient(find_rig(str(rig))) as client:
                return client.raw_status()
        except FailedError:
            if time.monotonic() > deadline_s:
                raise
        time.sleep(POLL_S_MAX)


def full_speed(rig: str | Path, process: Process) -> None:
    """Lift `CRAWL`. The reply may be lost if the run ends first."""
    argv = "pace", "1000", "--rig", str(rig)
    eventually(lambda: decmesh(*argv).returncode == 0 or process.poll() is not None)


def recorded_ticks(spool: Path) -> int:
    """Return the number of ticks that can be read from a spool so far."""
    with contextlib.suppress(OSError, ValueError):
        return len(read_spool(spool).ticks)
    return 0


def has_ticks(spool: Path, ticks: int) -> bool:
    """Return whether a spool has this many ticks. It may grow faster than it can be read whole."""
    with contextlib.suppress(OSError, ValueError):
        counts = accumulate(len(part.ticks) for part in read_parts(spool))
        return any(count >= ticks for count in counts)
    return False


def children_of(pid: int) -> list[int]:
    """Return the PIDs of a process's running children."""
    try:
        return [child.pid for child in psutil.Process(pid).children() if alive(child.pid)]
    except psutil.NoSuchProcess:
        return []


def alive(pid: int) -> bool:
    """Return whether a process is running. A zombie is not."""
    try:
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def listening_process(port: int) -> psutil.Process:
    """Return the descendant of this process that listens on a port."""
    for child in psutil.Process().children(recursive=True):
        if child.status() != psutil.STATUS_ZOMBIE and any(
            each.status == psutil.CONN_LISTEN and each.laddr.port == port
            for each in child.net_connections()
        ):
            return child
    raise AssertionError(f"no process listens on port {port}")


@contextlib.contextmanager
def suspended(process: psutil.Process) -> Iterator[None]:
    """Suspend a process for the duration of a block."""
    process.suspend()
    try:
        yield
    finally:
        process.resume()


def command_line(pid: int) -> list[str]:
    return psutil.Process(pid).cmdline()


def _can_listen(host: str, port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host, port))
        except OSError:
            return False
        return True


def twin_digest(*settings: str, source: str = "paper") -> str:
    """Return the `state_sha256` of a scenario's in-process run."""
    return run(source, *settings).state_sha256


class Launched:
    """A running `decmesh run` with its own folder. Joints without a board are braked."""

    def __init__(self, folder: Path, *options: str, source: str = "paper") -> None:
        self.folder = folder
        command = ["run", source, "--out", str(folder), *options]
        settings = ["--set", "run.duration_s=600", "--set", "unattended.how=braked"]
        self.launcher = start_decmesh(
            *command, *settings, stderr=subprocess.PIPE, stdout=subprocess.DEVNULL
        )
        self._client: ControlClient | None = None
        try:
            eventually(self._is_reachable)
            eventually(lambda: status_of(folder.resolve())["tick"] > 0)
        except BaseException:
            self.kill()
            raise

    def command(self, *argv: str) -> subprocess.CompletedProcess[str]:
        """Run a `decmesh` command against this robot."""
        return decmesh(*argv, "--rig", str(self.folder.resolve()))

    def status(self) -> RobotStatus:
        """Return the robot's status, reusing one connection."""
        if self._client is None:
            self._client = ControlClient(find_rig(str(self.folder.resolve())))
        return self._client.status()

    def _is_reachable(self) -> bool:
        assert self.launcher.poll() is None, self.launcher.communicate()[1]
        with contextlib.suppress(LiveError):
            return self.status() is not None
        return False

    def board(self, joint: str) -> BoardStatus:
        """Return a board's entry in the status."""
        return next(board for board in self.status().boards if board.joint == joint)

    def pid(self, argument: str) -> int:
        """Return the PID of the child that has `argument` in its command line.

        In lockstep, the test must be marked `interpreters`.
        """
        return next(pid for pid in children_of(self.launcher.pid) if argument in command_line(pid))

    def kill(self) -> None:
        """Kill the launcher, after resuming stopped children so that they exit with it."""
        for pid in children_of(self.launcher.pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
        self.launcher.kill()
        self.launcher.communicate()
        if self._client is not None:
            self._client.session.close()  # type: ignore[no-untyped-call]
