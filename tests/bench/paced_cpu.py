"""The CPU time of process trees during the paced part of a run, sampled from outside (Linux).

The method needs no support from the measured program, so it is the same for every contender. The
paced part has a known length, and ends shortly before the first of the robot's processes exits.
"""

import os
import time
from collections.abc import Sequence
from contextlib import suppress
from math import inf
from pathlib import Path
from typing import NamedTuple

from tests.bench.children import ChildFailedError, Children
from tests.bench.processes import process_usage

SAMPLE_EVERY_S = 0.5
"""Sampling takes CPU time from the robot, so it is rare."""


class CpuSample(NamedTuple):
    """The CPU time so far of each running process, by PID."""

    at_s: float
    cpu_s: dict[int, float]


def sample_until_exit(children: Children, timeout_s: float) -> list[CpuSample]:
    """Sample the children and their descendants until one child exits. Raises on a timeout."""
    samples, deadline_s = [], time.monotonic() + timeout_s
    roots, parents = children.processes.values(), dict[int, int]()
    while all(child.poll() is None for child in roots):
        if time.monotonic() > deadline_s:
            raise ChildFailedError(f"not done within {timeout_s:g} s")
        cpu_s = _cpu_of_trees([child.pid for child in roots], parents)
        samples.append(CpuSample(time.monotonic(), cpu_s))
        time.sleep(SAMPLE_EVERY_S)
    return samples


def busy_cores(samples: Sequence[CpuSample], paced_s: float) -> float | None:
    """Return the CPU seconds per second of all processes within the paced part.

    The robot's processes are among those that live about as long as that part. One sampling
    interval is left out at each end. Returns None if the run was too short for that.
    """
    first_s = {pid: sample.at_s for sample in reversed(samples) for pid in sample.cpu_s}
    last_s = {pid: sample.at_s for sample in samples for pid in sample.cpu_s}
    lasting = [pid for pid in last_s if last_s[pid] - first_s[pid] >= paced_s - 2 * SAMPLE_EVERY_S]
    end_s = min((last_s[pid] for pid in lasting), default=-inf)
    paced = [
        sample for sample in samples if end_s + SAMPLE_EVERY_S - paced_s <= sample.at_s < end_s
    ]
    if len(paced) <= 1:
        return None
    latest = {pid: cpu_s for sample in paced for pid, cpu_s in sample.cpu_s.items()}
    return (sum(latest.values()) - sum(paced[0].cpu_s.values())) / (paced[-1].at_s - paced[0].at_s)


def _cpu_of_trees(roots: list[int], parents: dict[int, int]) -> dict[int, float]:
    """Return the CPU time of each process in the trees. `parents` caches the parent of each PID."""
    pids = [int(entry.name) for entry in os.scandir("/proc") if entry.name.isdigit()]
    for pid in pids:
        if pid not in parents:
            with suppress(OSError):  # A process may exit at any time.
                parents[pid] = int(
                    Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[1]
                )
    cpu_s, unvisited = {}, list(roots)
    while unvisited:
        parent = unvisited.pop()
        unvisited += [pid for pid in pids if parents.get(pid) == parent]
        with suppress(OSError):
            usage = process_usage(parent)
            if usage.resident_mb:  # A zombie has no memory.
                cpu_s[parent] = usage.cpu_s
    return cpu_s
