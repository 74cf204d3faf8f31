"""Post-processing time: from a run's last tick to the command's exit, and for a report.

Both are given per simulated second. Commands run as subprocesses, so import time is included.
"""

import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from decmesh.cli.application import main
from decmesh.launch.processes import Processes
from decmesh.recording.files import MCAP
from decmesh.recording.reading import read_recording
from tests.bench.registry import Contender, Figures, Group, Settings

SCENARIO = "paper"
TICKS_PER_S = 1000


class FinishedRun(NamedTuple):
    """The folder and end times of a finished run."""

    folder: Path
    last_tick_ns: int
    """Monotonic time of the end of its last tick."""
    ended_ns: int
    """Monotonic time at which the command exited."""


def group(settings: Settings) -> Group:
    """Return the group that measures multi-process and in-process recordings."""
    # 10 s with the full settings, which is the scenario's own duration.
    seconds = 2 * settings.ticks / TICKS_PER_S

    def contender(label: str, measure: Callable[[FinishedRun], float], *, twin: bool) -> Contender:
        mode = "in the twin" if twin else "in processes"
        return Contender(f"{label} {mode}", partial(_measured, measure, seconds, twin=twin))

    return Group(
        "reading",
        "after a run: seconds of the wall per second of the body",
        [
            contender(label, measure, twin=twin)
            for label, measure in (
                ("report of a run", _report_s),
                ("run.mcap of a run", _mcap_s),
                ("tail of a run", _tail_s),
            )
            for twin in (False, True)
        ],
    )


def _measured(measure: Callable[[FinishedRun], float], seconds: float, *, twin: bool) -> Figures:
    with TemporaryDirectory(prefix="decmesh-bench-") as folder:
        return {"s_per_s": measure(_run(Path(folder), seconds, twin=twin)) / seconds}


def _run(folder: Path, seconds: float, *, twin: bool) -> FinishedRun:
    out, stamp = folder / "run", folder / "last_tick"
    argv = ["run", SCENARIO, "--set", f"run.duration_s={seconds}", "--out", str(out), "--json"]
    command = [sys.executable, "-m", "tests.bench.reading", str(stamp), *argv, "--no-follow-up"]
    subprocess.run([*command, *["--twin"] * twin], check=True, stdout=subprocess.DEVNULL)
    ended_ns = time.monotonic_ns()
    # A plant records when it closed each tick. An in-process run does not, so use its exit.
    last_ns = int(stamp.read_text()) if twin else int(read_recording(out).closed_ns[-1])
    return FinishedRun(out, last_ns, ended_ns)


def _report_s(run: FinishedRun) -> float:
    started_s = time.perf_counter()
    command = [sys.executable, "-m", "decmesh", "report", str(run.folder)]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.perf_counter() - started_s


def _mcap_s(run: FinishedRun) -> float:
    """Return the time from the last tick until the finished MCAP file was renamed."""
    age_ns = time.time_ns() - (run.folder / MCAP).stat().st_ctime_ns
    return (time.monotonic_ns() - age_ns - run.last_tick_ns) / 1e9


def _tail_s(run: FinishedRun) -> float:
    return (run.ended_ns - run.last_tick_ns) / 1e9


def _run_cli_with_stamp(stamp: Path) -> None:
    """Run the command line, and write to `stamp` the time at which the run's process exited."""
    wait = Processes.wait

    def timed_wait(self: Processes) -> int:
        code = wait(self)
        stamp.write_text(str(time.monotonic_ns()))
        return code

    setattr(Processes, "wait", timed_wait)  # noqa: B010 - mypy rejects assigning to a method
    main()


if __name__ == "__main__":
    _run_cli_with_stamp(Path(sys.argv.pop(1)))
