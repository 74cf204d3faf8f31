"""Times for start-up, hot-plug and failure detection, and the memory of running processes."""

import subprocess
import sys
import time
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from decmesh.launch.control_client import ControlClient
from decmesh.scenario.load import load
from protocol.robot.scenario import Scenario
from protocol.wire.wiring import rig_of
from tests.bench.children import ChildFailedError
from tests.bench.decmesh_job import Rig, rig
from tests.bench.hanging import hanging
from tests.bench.registry import Contender, Figures, Group, Ratio, Settings

BARE, BOARD = "Python, nothing imported", "Python, a board imported"
TIMEOUT_S = 20.0
POLL_INTERVAL_S = 0.0005
JOINT = "joint_1"


def group(_settings: Settings) -> Group:
    """Return the group that measures the time from starting a process until it is ready."""
    return Group(
        "start",
        "start and end of processes, s",
        [
            Contender(BARE, partial(time_import, "sys")),
            Contender(BOARD, partial(time_import, "module_agent.process.runtime")),
            Contender("a board: started to enrolled", time_enrolment),
            Contender("plant and 3 boards: started to tick 0", time_release),
            Contender("decmesh run of one tick, started to result", time_one_tick),
            Contender("a board: plugged in to first accepted torque", time_replug),
        ],
        [Ratio("a board imported, of nothing imported", BOARD, BARE, "seconds")],
    )


def memory(_settings: Settings) -> Group:
    """Return the group that measures the memory of a running robot's processes."""
    return Group(
        "memory",
        "memory of a process, MB",
        [
            Contender("the plant", partial(measure_memory, "plant")),
            Contender("a board", partial(measure_memory, JOINT)),
        ],
    )


def time_import(module: str) -> Figures:
    """Time a process that only imports `module`."""
    started = time.perf_counter()
    subprocess.run([sys.executable, "-c", f"import {module}"], check=True)
    return {"seconds": time.perf_counter() - started}


def time_enrolment() -> Figures:
    """Time a board from its start until a waiting plant logs its enrolment."""
    with rig(load("paper")) as started:
        started.start_plant()
        _wait_for_line(started, "ankle, knee, hip")
        began = time.perf_counter()
        started.start_board("hip")
        _wait_for_line(started, "waiting for ankle, knee\n")
        return {"seconds": time.perf_counter() - began}


def time_release(scenario: Scenario | None = None) -> Figures:
    """Time a robot from the simultaneous start of all processes to the release of the body."""
    with rig(scenario or hanging(3)) as started:
        began = time.perf_counter()
        since_release_s = _start(started)
        return {"seconds": time.perf_counter() - began - since_release_s}


def time_one_tick() -> Figures:
    """Time `decmesh run` for a single tick, the shortest possible wait for a result."""
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        command = [sys.executable, "-m", "decmesh", "run", "paper", "--out", f"{folder}/run"]
        command += ["--set", "run.duration_s=0.001", "--no-follow-up"]
        began = time.perf_counter()
        subprocess.run(command, check=True, capture_output=True)
        return {"seconds": time.perf_counter() - began}


def time_replug() -> Figures:
    """Kill a board of a running robot; time the detection and the admission of its replacement."""
    with rig(hanging(3)) as started:
        _start(started)
        began = time.perf_counter()
        started.children.processes[JOINT].kill()
        _wait_for_line(started, f"{JOINT} died")
        notice_s = time.perf_counter() - began
        with ControlClient(rig_of(started.scenario)) as client:
            client.status()
            began = time.perf_counter()
            started.start_board(JOINT, "another")
            while client.status().boards[1].state in {"absent", "joining"}:
                if time.perf_counter() - began > TIMEOUT_S:
                    raise ChildFailedError(started.children.last_line("another"))
        return {"seconds": time.perf_counter() - began, "notice_s": notice_s}


def measure_memory(name: str) -> Figures:
    """Measure the memory of a process during a run (Linux)."""
    with rig(hanging(3)) as started:
        _start(started)
        time.sleep(0.5)
        pid = started.children.processes[name].pid
        kilobytes: dict[str, int] = {}
        for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()[1:]:
            key, value = line.split()[:2]
            kilobytes[key.rstrip(":")] = int(value)
        private_kb = kilobytes["Private_Clean"] + kilobytes["Private_Dirty"]
        return {"resident_mb": kilobytes["Rss"] / 1024.0, "own_mb": private_kb / 1024.0}


def _start(started: Rig) -> float:
    """Start all processes and wait for progress; return the seconds since the body's release."""
    started.start_plant("--progress")
    for joint in started.scenario.joints:
        started.start_board(joint)
    _tick, since_release_s = _wait_for_line(started, "0.1").split()
    return float(since_release_s)


def _wait_for_line(started: Rig, text: str) -> str:
    """Wait until the plant's log contains `text`, and return the log's last line."""
    log, deadline = started.setup.folder / "plant.log", time.perf_counter() + TIMEOUT_S
    while text not in log.read_text():
        if time.perf_counter() > deadline:
            raise ChildFailedError(f"the plant did not log {text!r}: {log.read_text()!r}")
        time.sleep(POLL_INTERVAL_S)
    return started.children.last_line("plant")
