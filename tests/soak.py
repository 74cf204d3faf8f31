"""`python -m tests.soak --minutes 10`: checks that memory stays flat in a run at full speed.

First, an in-process run counts the elements of all containers in boards and plant, early and much
later. Then a multi-process run without recording samples each process's resident memory every few
seconds, and fits a line to the samples after the warm-up.

Allocators acquire and release memory in steps, so the slope over a few minutes is never exactly
zero. A leak retains something in every tick, and a Python object takes at least about 30 bytes. The
limit is far below that.
"""

import argparse
import subprocess
import sys
import threading
import time
from collections import Counter, deque
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import linear_regression
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

import psutil
from rich.console import Console
from rich.table import Table

from decmesh.launch.rigs import claim
from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from protocol.robot.scenario import canonical

SAMPLE_EVERY_S = 5.0
WARM_UP_SHARE = 0.3
"""Share of the samples that is skipped while caches fill and the allocator grows."""
BYTES_PER_TICK_MAX = 1.0
EARLY_TICKS, LATE_TICKS = 2_016, 12_000
"""The ticks at which elements are counted: with full delay lines, and 100 epochs later.

Boards discard old samples every 32 ticks, and both counts are at the same phase of that cycle.
"""
ENDLESS = "run.duration_s=100000"


# --- In-process: container sizes ---


def growing_containers(
    scenario: str, early_ticks: int = EARLY_TICKS, late_ticks: int = LATE_TICKS
) -> dict[str, tuple[int, int]]:
    """Return the early and late size, by path, of containers that grow every epoch or faster."""
    twin = Twin(load(scenario, [ENDLESS]))
    kept = []
    for ticks in (early_ticks, late_ticks - early_ticks):
        for _ in range(ticks):
            twin.tick()
        kept.append(count_elements(twin))
    early, late = kept
    epochs = (late_ticks - early_ticks) // twin.scenario.election.period_ticks
    return {
        path: (early[path], late[path])
        for path in late
        # Bounded containers fluctuate a little under loss.
        if late[path] - early[path] > max(0.6 * epochs, 0.15 * early[path])
    }


def count_elements(root: object) -> Counter[str]:
    """Count the elements of all containers reachable from `root`, summed by attribute path."""
    counts: Counter[str] = Counter()
    seen: set[int] = set()
    waiting: deque[tuple[str, Any]] = deque([(type(root).__name__, root)])
    while waiting:
        path, value = waiting.popleft()  # Breadth first, so each object gets its shortest path.
        if id(value) in seen:
            continue
        seen.add(id(value))
        if isinstance(value, bytes | str):
            counts[path] += len(value)
        elif isinstance(value, list | tuple | set | frozenset | deque):
            counts[path] += len(value)
            waiting.extend((f"{path}[]", inner) for inner in value)
        elif isinstance(value, dict):
            counts[path] += len(value)
            waiting.extend((f"{path}[]", inner) for pair in value.items() for inner in pair)
        elif not isinstance(value, type):
            waiting.extend((f"{path}.{name}", inner) for name, inner in attributes(value))
    return counts


def attributes(value: object) -> Iterator[tuple[str, object]]:
    """Yield the names and values of an object's attributes, including slots."""
    yield from getattr(value, "__dict__", {}).items()
    for owner in type(value).__mro__:
        slots = owner.__dict__.get("__slots__", ())
        for name in [slots] if isinstance(slots, str) else slots:
            if hasattr(value, name):
                yield name, getattr(value, name)


# --- Multi-process: resident memory ---


class Sample(NamedTuple):
    """Memory of every process at one moment."""

    elapsed_s: float
    tick: int
    resident_kb: dict[str, int]


class MemoryTrend(NamedTuple):
    """The memory trend of a process after the warm-up."""

    first_kb: int
    last_kb: int
    kb_per_min: float
    bytes_per_tick: float

    @property
    def flat(self) -> bool:
        return self.bytes_per_tick <= BYTES_PER_TICK_MAX


class Robot:
    """Directly started plant and board processes, with the tick that the plant last reported."""

    def __init__(self, file: Path, joints: list[str]) -> None:
        commands = {"plant": ["plant_server", "--progress"]}
        commands |= {joint: ["module_agent", joint] for joint in joints}
        self.tick = 0
        self.processes = {
            name: subprocess.Popen(
                [sys.executable, "-m", *command, "--scenario", str(file), "--lifeline"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
            for name, command in commands.items()
        }
        threading.Thread(target=self._follow, daemon=True).start()

    def _follow(self) -> None:
        stdout = self.processes["plant"].stdout
        assert stdout is not None
        for line in stdout:
            self.tick = int(line.split()[0])

    def sample(self, elapsed_s: float) -> Sample:
        resident = {name: resident_kb(process.pid) for name, process in self.processes.items()}
        return Sample(elapsed_s, self.tick, resident)

    def stop(self) -> None:
        for process in self.processes.values():
            process.terminate()
        for process in self.processes.values():
            process.wait()


@contextmanager
def running(scenario: str) -> Iterator[Robot]:
    """Start a robot and yield it once it reports progress."""
    with TemporaryDirectory() as name, claim(load(scenario, [ENDLESS]), Path(name)) as placed:
        file = Path(name) / "scenario.json"
        file.write_bytes(canonical(placed))
        robot = Robot(file, placed.joints)
        try:
            while robot.tick == 0:
                time.sleep(0.05)
            yield robot
        finally:
            robot.stop()


def soak(scenario: str, seconds: float) -> list[Sample]:
    """Run a scenario for `seconds` and return periodic memory samples."""
    samples = []
    with running(scenario) as robot:
        started = time.monotonic()
        while (elapsed_s := time.monotonic() - started) < seconds:
            samples.append(robot.sample(elapsed_s))
            time.sleep(SAMPLE_EVERY_S)
        samples.append(robot.sample(time.monotonic() - started))
    return samples


def memory_trend(samples: list[Sample], name: str) -> MemoryTrend:
    """Fit a least-squares line to a process's memory after the warm-up."""
    settled = samples[int(len(samples) * WARM_UP_SHARE) :]
    resident = [sample.resident_kb[name] for sample in settled]
    kb_per_s = linear_regression([sample.elapsed_s for sample in settled], resident).slope
    ticks_per_s = (settled[-1].tick - settled[0].tick) / (
        settled[-1].elapsed_s - settled[0].elapsed_s
    )
    per_tick = 1024.0 * kb_per_s / ticks_per_s
    return MemoryTrend(resident[0], resident[-1], 60.0 * kb_per_s, per_tick)


def resident_kb(pid: int) -> int:
    """Return the resident memory of a process."""
    return psutil.Process(pid).memory_info().rss // 1024


def main() -> int:
    """Run both checks, print the results, and return 0 if memory is flat."""
    parser = argparse.ArgumentParser(prog="python -m tests.soak")
    parser.add_argument("--minutes", type=float, default=10.0)
    parser.add_argument("--scenario", default="paper", help="one without boards that are pulled")
    arguments = parser.parse_args()
    out = Console()
    grown = growing_containers(arguments.scenario)
    for path, (early, late) in grown.items():
        out.print(f"{path}: {early} elements early, {late} late", highlight=False, markup=False)
    samples = soak(arguments.scenario, 60.0 * arguments.minutes)
    settled, last = samples[int(len(samples) * WARM_UP_SHARE)], samples[-1]
    title = f"{last.elapsed_s / 60.0:.1f} minutes of {arguments.scenario}, {last.tick:,} ticks"
    columns = (
        "process",
        f"at {settled.elapsed_s:.0f} s, kB",
        "end, kB",
        "kB/min",
        "bytes/tick",
        "",
    )
    table = Table(*columns, title=title)
    trends = {name: memory_trend(samples, name) for name in last.resident_kb}
    for name, (first_kb, last_kb, kb_per_min, per_tick) in trends.items():
        verdict = "flat" if trends[name].flat else "grows"
        table.add_row(
            name, f"{first_kb:,}", f"{last_kb:,}", f"{kb_per_min:.1f}", f"{per_tick:.3f}", verdict
        )
    out.print(table)
    flat = not grown and all(trend.flat for trend in trends.values())
    out.print(f"containers {'grow' if grown else 'are bounded'}; {'flat' if flat else 'not flat'}")
    return 0 if flat else 1


if __name__ == "__main__":
    sys.exit(main())
