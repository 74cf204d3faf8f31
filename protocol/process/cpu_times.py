"""CPU times of processes, cores and the container, from Linux's `/proc` and `/sys`."""

import os
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

PROC = Path("/proc")
CGROUPS = Path("/sys/fs/cgroup")
Cores = frozenset[int]


class ProcessTime(NamedTuple):
    """The CPU time of all threads of a process, and the cores that it may use."""

    cpu_s: float
    cores: Cores


class CoreTime(NamedTuple):
    """The time that a core was idle, and the time that the hypervisor took from it."""

    idle_s: float
    steal_s: float


class Quota(NamedTuple):
    """A cgroup's CPU limit."""

    cores: float
    folder: Path

    def used_s(self) -> float:
        """Return the CPU time of the cgroup's processes; 0 if it is not reported."""
        with suppress(OSError, ValueError):
            return int((self.folder / "cpuacct.usage").read_bytes()) * 1e-9
        with suppress(OSError, ValueError, IndexError):
            words = (self.folder / "cpu.stat").read_bytes().split()
            return int(words[words.index(b"usage_usec") + 1]) * 1e-6
        return 0.0


def process_ids() -> list[int]:
    """Return the IDs of all visible processes. Raises `OSError`."""
    return [int(name) for name in os.listdir(PROC) if name.isdigit()]  # noqa: PTH208 - several times as fast


def process_times(pids: Iterable[int]) -> dict[int, ProcessTime]:
    """Return the times of the processes that still exist."""
    times = {}
    for pid in pids:
        with suppress(OSError):
            clock = ~pid << 3 | 2  # As computed by clock_getcpuclockid(3).
            times[pid] = ProcessTime(
                time.clock_gettime(clock), frozenset(os.sched_getaffinity(pid))
            )
    return times


def used_between(
    before: Mapping[int, ProcessTime], after: Mapping[int, ProcessTime]
) -> list[ProcessTime]:
    """Return the CPU time that each process of both readings has used between them."""
    return [
        ProcessTime(max(now.cpu_s - before[pid].cpu_s, 0.0), now.cores)
        for pid, now in after.items()
        if pid in before
    ]


def time_per_core(used: Iterable[ProcessTime]) -> dict[int, float]:
    """Return the CPU time on each core, if each process spreads evenly over its cores."""
    per_core: dict[int, float] = defaultdict(float)
    for cpu_s, cores in used:
        for core in cores:
            per_core[core] += cpu_s / len(cores)
    return per_core


def core_times() -> dict[int, CoreTime]:
    """Return the times of each core. Raises `OSError`.

    The kernel measures idle time exactly, but only samples busy time, which misses periodic work.
    """
    times, unit_s = {}, 1.0 / os.sysconf("SC_CLK_TCK")
    with (PROC / "stat").open("rb") as lines:
        next(lines, None)
        for line in lines:
            if not line.startswith(b"cpu"):
                break
            name, _, _, _, idle, iowait, _, _, steal, *_ = line.split()
            times[int(name[3:])] = CoreTime((int(idle) + int(iowait)) * unit_s, int(steal) * unit_s)
    return times


def queued_s() -> float:
    """Return how long the calling thread has waited for a core; 0 if it is not reported."""
    with suppress(OSError, ValueError, IndexError):
        return int((PROC / "thread-self/schedstat").read_bytes().split()[1]) * 1e-9
    return 0.0


def cpu_cgroups() -> Iterator[Path]:
    """Yield the folders of this process's CPU cgroup and its ancestors, in cgroup v1 and v2."""
    with suppress(OSError, ValueError):
        for line in (PROC / "self/cgroup").read_text(encoding="utf-8").splitlines():
            _, controllers, name = line.split(":", 2)
            if not controllers or "cpu" in controllers.split(","):
                group = Path(name.lstrip("/"))
                yield from (CGROUPS / controllers / part for part in (group, *group.parents))


def cpu_quota() -> Quota | None:
    """Return the tightest CPU limit of this process's cgroups; None if there is none."""
    quotas = []
    for folder in cpu_cgroups():
        for names in (["cpu.max"], ["cpu.cfs_quota_us", "cpu.cfs_period_us"]):
            with suppress(OSError, ValueError):  # No limit is written as "max" or -1.
                text = b" ".join((folder / name).read_bytes() for name in names)
                quota_us, period_us = map(int, text.split())
                if quota_us > 0:
                    quotas.append(Quota(quota_us / period_us, folder))
    return min(quotas, default=None)
