"""The reference workload: one plant and its boards exchange frames, tick by tick.

In each tick, the plant sends one frame to each board. When a board has that frame and its
neighbours' frames from the previous tick, it sends one frame to each neighbour and one to the
plant. The tick ends when the plant has all replies. This is the traffic of decmesh without any
computation.

Role 0 is the plant, and roles 1 to N are the boards. Every frame has 64 bytes and begins with its
tick. A frame from the wrong tick aborts the run, so a system that loses or reorders frames fails.
"""

import json
import statistics
import time
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple, Protocol, Self

from tests.bench.processes import process_usage

FRAME_BYTES = 64
PLANT = 0
POLL_INTERVAL_S = 0.002
READY_TIMEOUT_S = 60.0
"""Time that the roles wait for each other before the first tick."""


class JobSetup(NamedTuple):
    """The folder, ports, size and length of a job, shared by all its roles."""

    folder: Path
    port: int
    """First of the reserved ports."""
    boards: int
    warm_up: int
    ticks: int
    options: dict[str, Any]
    """System-specific options by name."""

    @classmethod
    def read(cls, folder: Path) -> Self:
        """Read the settings that `write` saved in `folder`."""
        port, boards, warm_up, ticks, options = json.loads((folder / "place.json").read_bytes())
        return cls(folder, port, boards, warm_up, ticks, options)

    def write(self) -> None:
        """Save the settings in their folder."""
        (self.folder / "place.json").write_text(json.dumps(self[1:]))


class Endpoint(Protocol):
    """A role's ordered connections to its partners, as provided by one system."""

    def put(self, receiver: int, frame: bytes) -> None:
        """Send a frame."""

    def get(self, sender: int) -> bytes:
        """Wait for the next frame from a role and return it."""

    def close(self) -> None:
        """Release the connections after the last frame of the job."""


def neighbour_roles(role: int, boards: int) -> list[int]:
    """Return the roles of a board's neighbours."""
    return [other for other in (role - 1, role + 1) if 1 <= other <= boards]


def partners(role: int, boards: int) -> list[int]:
    """Return all roles with which a role exchanges frames."""
    return list(range(1, boards + 1)) if role == PLANT else [PLANT, *neighbour_roles(role, boards)]


def frame_of(tick: int) -> bytes:
    """Return the frame for a tick."""
    return tick.to_bytes(4, "little") + bytes(FRAME_BYTES - 4)


def wait_until_ready(setup: JobSetup, role: int) -> None:
    """Wait until every role has opened its endpoint."""
    (setup.folder / f"ready-{role}").touch()
    deadline = time.monotonic() + READY_TIMEOUT_S
    for other in range(setup.boards + 1):
        while not (setup.folder / f"ready-{other}").exists():
            if time.monotonic() > deadline:
                raise TimeoutError(f"role {other} did not come")
            time.sleep(POLL_INTERVAL_S)


def run_role(setup: JobSetup, role: int, endpoint: Endpoint) -> None:
    """Run one role from the first tick to the last, and write its figures."""
    write_figures(setup, role, (_plant if role == PLANT else _board)(setup, role, endpoint))


def write_figures(setup: JobSetup, role: int, figures: dict[str, float]) -> None:
    """Write a role's figures for `job_figures` to read."""
    (setup.folder / f"figures-{role}.json").write_text(json.dumps(figures))


def _plant(setup: JobSetup, role: int, endpoint: Endpoint) -> dict[str, float]:
    boards = partners(role, setup.boards)
    put, get, clock = endpoint.put, endpoint.get, time.perf_counter_ns
    stamps, cpu_s = [0] * (setup.ticks + 1), 0.0
    for tick in range(setup.warm_up + setup.ticks):
        if tick == setup.warm_up:
            cpu_s = -time.process_time() - _helper_cpu_s(setup)
            stamps[0] = clock()
        frame = frame_of(tick)
        for board in boards:
            put(board, frame)
        for board in boards:
            _check(get(board), frame)
        if tick >= setup.warm_up:
            stamps[tick - setup.warm_up + 1] = clock()
    cpu_s += time.process_time() + _helper_cpu_s(setup)
    return {"cpu_s": cpu_s, **tick_figures(stamps)}


def _board(setup: JobSetup, role: int, endpoint: Endpoint) -> dict[str, float]:
    neighbours = neighbour_roles(role, setup.boards)
    put, get, cpu_s = endpoint.put, endpoint.get, 0.0
    previous_frame = b""
    for tick in range(setup.warm_up + setup.ticks):
        frame = frame_of(tick)
        _check(get(PLANT), frame)
        if tick == setup.warm_up:
            cpu_s = -time.process_time()
        if tick > 0:
            for other in neighbours:
                _check(get(other), previous_frame)
        for other in neighbours:
            put(other, frame)
        put(PLANT, frame)
        previous_frame = frame
    for other in neighbours:
        _check(
            get(other), previous_frame
        )  # Do not exit before the neighbours' last frames have arrived.
    return {"cpu_s": cpu_s + time.process_time()}


def _check(frame: bytes, expected: bytes) -> None:
    if frame != expected:
        ticks = [int.from_bytes(payload[:4], "little") for payload in (frame, expected)]
        raise RuntimeError(f"a frame of tick {ticks[0]} instead of {ticks[1]}, {len(frame)} bytes")


def tick_figures(stamps_ns: list[int]) -> dict[str, float]:
    """Return the tick rate and the percentiles of tick duration, from the tick boundaries."""
    durations = [(b - a) / 1e3 for a, b in pairwise(stamps_ns)]
    percentiles = statistics.quantiles(durations, n=100, method="inclusive")
    return {
        "ticks_per_s": 1e9 * len(durations) / (stamps_ns[-1] - stamps_ns[0]),
        "p50_us": percentiles[49],
        "p99_us": percentiles[98],
    }


def job_figures(setup: JobSetup) -> dict[str, float]:
    """Combine the figures of all roles. CPU time includes all roles and helper processes."""
    plant, *boards = (
        json.loads((setup.folder / f"figures-{role}.json").read_bytes())
        for role in range(setup.boards + 1)
    )
    cpu_s = plant.pop("cpu_s") + sum(board["cpu_s"] for board in boards)
    return {**plant, "cpu_us": 1e6 * cpu_s / setup.ticks}


def _helper_cpu_s(setup: JobSetup) -> float:
    """Return the CPU time so far of the system's helper processes, such as a broker."""
    path = setup.folder / "helpers.json"
    if not path.exists():
        return 0.0
    return sum(process_usage(pid).cpu_s for pid in json.loads(path.read_bytes()))
