"""Wall time and peak memory of whole commands, interleaved with a baseline checkout."""

import os
import re
import resource
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import urljoin
from urllib.request import ProxyHandler, build_opener

import psutil

from decmesh.tabular.columns import scratch_folder
from tests.bench.children import ChildFailedError
from tests.bench.registry import (
    BASELINE,
    LOOP_OFF,
    PYTHON_LOOP,
    Contender,
    Figures,
    Group,
    Ratio,
    Settings,
)

EXECUTABLE = Path(sys.executable).with_name("decmesh")
TWIN, LIVE = "run paper --twin", "live run"
TIMED = TWIN, "replay run", "--help", "paper"
STUDY, TUNE, STRESS = "study paper --vary link.loss=0,0.1,0.2,0.3", "tune paper", "stress paper"
WHOLE_BATCHES = f"{STUDY} --seeds 50", TUNE, STRESS
SMALL_BATCHES = f"{STUDY} --seeds 5", f"{TUNE} --gains damping", f"{STRESS} --runs 60"
STRESS_GOAL = 10
OUTPUTS = {
    "run": "run",
    "paper": "paper",
    "study": "study",
    "stress": "stress",
    "test": "test",
    "tune": "t.toml",
}
"""The `--out` of each command that has one."""
MEASURED = (TWIN, "run paper", "replay run", "export run --to parquet", "report run", LIVE)
"""The commands that read a recording use the latest run, in the folder `run`."""
BASELINE_S_MAX = 100
"""A baseline may keep its whole recording in memory, so it skips longer runs."""
POLL_S = 0.05
PLAYBACK_VIEWS = 100
NO_FOLLOW_UP = "--no-follow-up"


@cache
def only_own_ticks(python: Path) -> tuple[str, ...]:
    """Return the options of `run` that omit the follow-up. A baseline may have none."""
    command = python, "-m", "decmesh", "run", "--help"
    usage = subprocess.check_output(command, cwd=python.parent, env={"COLUMNS": "200"}, text=True)
    return (NO_FOLLOW_UP,) if NO_FOLLOW_UP in usage else ()


class Checkout:
    """Runs the commands of one installation in a temporary folder."""

    def __init__(self, executable: Path, environment: dict[str, str] | None = None) -> None:
        self._executable = executable
        self.python = executable.with_name("python")
        self._variables = [f"{name}={value}" for name, value in (environment or {}).items()]
        self._folder = TemporaryDirectory(prefix="decmesh-bench-", dir=scratch_folder())
        self.folder = Path(self._folder.name)
        self._log = self.folder / "stderr.log"

    def timed(self, command: str, exit_code: int = 0) -> Figures:
        """Measure a command from its start to its exit. The CPU time includes its children."""
        with self._start(command) as process:
            began, began_cpu_s = time.perf_counter(), children_cpu_s()
            self._wait(process, exit_code)
            elapsed_s = time.perf_counter() - began
        return {"seconds": elapsed_s, "cpu_s": children_cpu_s() - began_cpu_s}

    def timed_ticks(self, command: str) -> Figures:
        """Measure a `run` without its follow-up, which would add ticks."""
        return self.timed(" ".join((command, *only_own_ticks(self.python))))

    def peak(self, command: str, duration_s: int) -> Figures:
        """Measure the peak resident memory of a command's largest process."""
        if command.startswith("run"):
            command += f" --set run.duration_s={duration_s}"
        with self._start(command) as process, ThreadPoolExecutor(1) as pool:
            began, peak_mb = time.perf_counter(), pool.submit(_peak_mb, process)
            if command == LIVE:
                _request_playback(process, duration_s)
            else:
                self._wait(process)
            return {"peak_mb": peak_mb.result(), "seconds": time.perf_counter() - began}

    def in_terminal(self, command: str) -> Figures:
        """Measure a command in a pseudo-terminal: its end, its verdict and its peak memory."""
        screen, terminal = os.openpty()
        with self._start(command, terminal) as process, ThreadPoolExecutor(1) as pool:
            os.close(terminal)
            began, peak_mb = time.perf_counter(), pool.submit(_peak_mb, process)
            verdict_s = _verdict_time_s(screen) - began
            self._wait(process)
            elapsed_s = time.perf_counter() - began
        return {"seconds": elapsed_s, "verdict_s": verdict_s, "peak_mb": peak_mb.result()}

    def _start(self, command: str, terminal: int | None = None) -> subprocess.Popen[str]:
        name, *arguments = command.split()
        if name in OUTPUTS:
            output = self.folder / OUTPUTS[name]
            shutil.rmtree(output, ignore_errors=True)
            output.unlink(missing_ok=True)
            arguments += ["--out", output.name]
        headless = ["env", "-u", "DISPLAY", "-u", "WAYLAND_DISPLAY"]
        with self._log.open("w") as log:
            return subprocess.Popen(
                [*headless, *self._variables, self._executable, name, *arguments],
                cwd=self.folder,
                stdout=subprocess.PIPE if terminal is None else terminal,
                stderr=log if terminal is None else terminal,
                text=True,
            )

    def _wait(self, process: subprocess.Popen[str], exit_code: int = 0) -> None:
        process.communicate()
        if process.returncode != exit_code:
            raise ChildFailedError(f"exit code {process.returncode}: {self._log.read_text()}")


def times(settings: Settings) -> Group:
    """Time the short commands."""
    checkouts = checkouts_of(settings)
    contenders = [contender for command in TIMED for contender in _timed(command, checkouts)]
    ratios = [_speed_up(command, BASELINE) for command in TIMED]
    return Group("commands", "whole commands, s", contenders, ratios)


def batches(settings: Settings) -> Group:
    """Time the commands that simulate many runs."""
    study, tune, stress = WHOLE_BATCHES if settings.whole_batches else SMALL_BATCHES
    checkouts = checkouts_of(settings)
    loops = {"": checkouts[""], LOOP_OFF: Checkout(EXECUTABLE, PYTHON_LOOP)}
    return Group(
        "batches",
        "whole commands with many runs, s",
        [*_timed(study, checkouts), *_timed(tune, checkouts), *_timed(stress, loops)],
        [
            _speed_up(study, BASELINE),
            _speed_up(tune, BASELINE),
            _speed_up(stress, LOOP_OFF, STRESS_GOAL),
        ],
    )


def _timed(command: str, checkouts: dict[str, Checkout]) -> list[Contender]:
    return [
        Contender(command + label, partial(checkout.timed, command))
        for label, checkout in checkouts.items()
    ]


def _speed_up(command: str, label: str, goal: float | None = None) -> Ratio:
    name = f"{command}, speed-up over {label.removeprefix(', ')}"
    name += f" (goal: {goal})" if goal else ""
    return Ratio(name, command, command + label, "seconds", inverted=True)


def memory(settings: Settings) -> Group:
    """Measure peak memory by simulated duration."""
    checkouts = checkouts_of(settings)
    contenders = [
        Contender(f"{command}, {duration_s} s{label}", partial(checkout.peak, command, duration_s))
        for duration_s in settings.durations_s
        for command in MEASURED
        for label, checkout in checkouts.items()
        if label != BASELINE or duration_s <= BASELINE_S_MAX
    ]
    return Group("peaks", "peak memory of a command's largest process, MB", contenders)


def checkouts_of(settings: Settings) -> dict[str, Checkout]:
    """Return this checkout and the baseline, if there is one, by the suffix of their contenders."""
    checkouts = {"": Checkout(EXECUTABLE)}
    if settings.baseline:
        checkouts[BASELINE] = Checkout(Path(settings.baseline, ".venv/bin/decmesh").absolute())
    return checkouts


def children_cpu_s() -> float:
    """Return the CPU time of all child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _verdict_time_s(screen: int) -> float:
    """Read a pseudo-terminal to its end, close it, and return the time of the verdict."""
    time_s, line = None, b""
    with os.fdopen(screen, "rb") as lines, suppress(OSError):  # A terminal ends with EIO.
        for line in lines:
            if b"Verdict" in line:
                time_s = time.perf_counter()
    if time_s is None:
        raise ChildFailedError(f"no verdict; the last line is {line!r}")
    return time_s


def _peak_mb(process: subprocess.Popen[str]) -> float:
    """Poll the kernel's high-water marks; `ru_maxrss` would include the benchmark's own memory."""
    root, peak_kb = psutil.Process(process.pid), 0
    while process.poll() is None:
        with suppress(psutil.Error, OSError):
            for member in (root, *root.children(recursive=True)):
                status = Path(f"/proc/{member.pid}/status").read_text()
                peak_kb = max([peak_kb, *map(int, re.findall(r"VmHWM:\s*(\d+)", status))])
        time.sleep(POLL_S)
    return peak_kb / 1024.0


def _request_playback(process: subprocess.Popen[str], duration_s: int) -> None:
    """Request the plots and views across the whole recording, then stop the server."""
    assert process.stdout is not None
    ticks, opener = 1000 * duration_s, build_opener(ProxyHandler({}))
    views = [f"now?tick={tick}" for tick in range(0, ticks, ticks // PLAYBACK_VIEWS)]
    try:
        address = process.stdout.readline().strip()
        for path in ("about", *views):
            with opener.open(urljoin(address, path)) as response:
                response.read()
    finally:
        process.terminate()
