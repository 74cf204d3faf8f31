"""Measurement of the load on the plant's host, to explain missed deadlines.

1. The plant's loop passes the time of each tick. The host is read at most once per second.
2. The robot consists of the plant, the launcher with its children, and built-in boards that were
   started by hand. Boards on other hosts are only counted.
3. A stall is a gap between two ticks in which the plant neither ran nor waited for a core, or time
   that the hypervisor took.
4. Each interval gets its own cause, so that a quiet minute does not hide a busy second.
"""

import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple

from protocol.process import cpu_times
from protocol.process.miss_causes import (
    MISSED_SHARE_MAX,
    Cause,
    HostLoad,
    Rates,
    cause_of,
    diagnose,
)
from protocol.process.priority import has_priority

INTERVAL_S = 1.0
INTERVAL_S_MIN = 0.1
"""The kernel reports idle time in steps of 10 ms, so a shorter interval is not evaluated."""
GAP_S = 0.005
"""A tick that follows the previous one this much too late may have been stalled."""
TRACE_DELAY_S = 0.3
"""Time after a gap until the boards have reported their misses."""
WARN_EVERY_S_MAX = 8.0


class Progress(NamedTuple):
    """The run's totals so far."""

    periods: int
    missed: int
    slipped_s: float
    boards: int
    """Number of boards that are running now."""


class Reading(NamedTuple):
    """The counters of the host and the run at one time."""

    time_s: float
    progress: Progress
    processes: dict[int, cpu_times.ProcessTime]
    local_boards: int
    cores: dict[int, cpu_times.CoreTime]
    container_s: float
    gaps_s: float
    running_s: float
    """CPU time of the plant's main thread."""
    queued_s: float
    """Time that the plant's main thread has waited for a core."""
    priority: bool


def load_between(before: Reading, after: Reading, quota_cores: float | None) -> HostLoad:
    """Return the load between two readings."""
    wall_s = after.time_s - before.time_s
    used = cpu_times.used_between(before.processes, after.processes)
    allowed = {core for entry in used for core in entry.cores}
    cores = allowed & before.cores.keys() & after.cores.keys()
    count = len(cores) or len(allowed)
    robot_s = sum(entry.cpu_s for entry in used)
    idle_s = sum(after.cores[core].idle_s - before.cores[core].idle_s for core in cores)
    steal_s = sum(after.cores[core].steal_s - before.cores[core].steal_s for core in cores)
    other = (len(cores) * wall_s - idle_s - steal_s - robot_s) / (count * wall_s)
    usable = min(count, quota_cores or count)
    if usable < count:
        other = max(other, (after.container_s - before.container_s - robot_s) / (usable * wall_s))
    busiest_s = max(*cpu_times.time_per_core(used).values(), *(entry.cpu_s for entry in used))
    suspended_s = min(after.gaps_s - before.gaps_s, wall_s - (after.running_s - before.running_s))
    suspended_s -= after.queued_s - before.queued_s
    first, last = before.progress, after.progress
    missed = (last.missed - first.missed) / max(last.periods - first.periods, 1)
    return HostLoad(
        cores=float(usable),
        robot_share=robot_s / (usable * wall_s),
        busiest_share=busiest_s / wall_s,
        other_share=min(max(other, 0.0), 1.0),
        stalled_share=max(suspended_s, steal_s / count, 0.0) / wall_s,
        missed_share=max(missed, (last.slipped_s - first.slipped_s) / wall_s, 0.0),
        unseen_boards=float(max(last.boards - after.local_boards, 0)),
        priority=float(after.priority),
        plant_share=(after.running_s - before.running_s) / wall_s,
    )


class LoadAverage:
    """Averages the load over the intervals of each cause, in constant memory."""

    def __init__(self) -> None:
        self._totals: dict[Cause, tuple[float, HostLoad]] = {}

    def add(self, load: HostLoad, wall_s: float) -> None:
        """Add an interval."""
        total_s, mean = self._totals.get(cause_of(load), (0.0, load))
        weight = wall_s / (total_s + wall_s)
        values = (old + weight * (new - old) for old, new in zip(mean, load, strict=True))
        self._totals[cause_of(load)] = total_s + wall_s, HostLoad(*values)

    def worst(self) -> HostLoad | None:
        """Return the average for the cause with the most misses; None without an interval."""
        totals = self._totals.values()
        return max(totals, key=lambda t: t[0] * t[1].missed_share)[1] if totals else None


class RobotProcesses:
    """Finds the robot's processes on this host (rule 2). Each process is inspected once."""

    def __init__(self, *, has_launcher: bool, by_hand: bool) -> None:
        self._launcher = os.getppid() if has_launcher else None
        self._by_hand = by_hand
        self._is_board: dict[int, bool] = {}

    def find(self) -> tuple[list[int], int]:
        """Return the IDs of the processes and the number of boards. Raises `OSError`."""
        known = self._is_board
        self._is_board = {
            pid: known[pid] if pid in known else self._inspect(pid)
            for pid in cpu_times.process_ids()
        }
        boards = [pid for pid, is_board in self._is_board.items() if is_board]
        return [os.getpid(), *([self._launcher] if self._launcher else []), *boards], len(boards)

    def _inspect(self, pid: int) -> bool:
        with suppress(OSError, ValueError, IndexError):
            if self._by_hand:
                argv = (cpu_times.PROC / f"{pid}/cmdline").read_bytes().split(b"\0")
                # A board with a lifeline belongs to the launcher of another robot.
                is_python = b"python" in argv[0].rpartition(b"/")[2]
                return is_python and b"module_agent" in argv and b"--lifeline" not in argv
            status = (cpu_times.PROC / f"{pid}/stat").read_bytes().rpartition(b")")[2]
            return int(status.split()[1]) == self._launcher and pid != os.getpid()
        return False


class HostMonitor:
    """Measures the host during a run, and logs the cause of misses at a limited rate."""

    def __init__(
        self,
        processes: RobotProcesses,
        rates: Rates,
        progress: Callable[[], Progress],
        log: Callable[[str], None],
    ) -> None:
        self._processes, self._rates, self._progress, self._log = processes, rates, progress, log
        self._quota = cpu_times.cpu_quota()
        self._average = LoadAverage()
        self._gap_s = 1.0 / rates.tick_hz + GAP_S
        self._gaps_s = self._ticked_s = self._due_s = self._warn_s = 0.0
        self._warn_every_s = INTERVAL_S
        self._last: Reading | None = None
        with suppress(OSError):
            processes.find()  # The first search is the slowest, so it precedes the run.

    def tick(self, now_s: float, *, may_read: bool = True) -> None:
        """Note the time of a tick since the release, and read the host if that is due."""
        if now_s - self._ticked_s > self._gap_s and self._last is not None:
            self._gaps_s += now_s - self._ticked_s
            latest_s = self._last.time_s + 2.0 * INTERVAL_S
            self._due_s = min(max(self._due_s, now_s + TRACE_DELAY_S), latest_s)
        self._ticked_s = now_s
        if may_read and now_s >= self._due_s:
            self._due_s = now_s + INTERVAL_S
            load = self._end_interval()
            if load is not None:
                self._warn(load, now_s)

    def finish(self) -> dict[str, float]:
        """Return the load to record; empty if the host could not be measured."""
        self._end_interval()
        load = self._average.worst()
        return {} if load is None else {k: round(v, 6) for k, v in load._asdict().items()}

    def _warn(self, load: HostLoad, now_s: float) -> None:
        if load.missed_share > MISSED_SHARE_MAX and now_s >= self._warn_s:
            self._warn_every_s = min(2.0 * self._warn_every_s, WARN_EVERY_S_MAX)
            self._warn_s = now_s + self._warn_every_s
            text = diagnose(load, self._rates).text
            self._log(f"{load.missed_share:.1%} of deadlines missed: {text}")

    def _end_interval(self) -> HostLoad | None:
        before, after = self._last, self._read()
        self._last = after
        if before is None or after is None or after.time_s - before.time_s < INTERVAL_S_MIN:
            return None
        load = load_between(before, after, self._quota.cores if self._quota else None)
        self._average.add(load, after.time_s - before.time_s)
        return load

    def _read(self) -> Reading | None:
        if sys.platform != "linux":
            return None
        try:
            pids, local_boards = self._processes.find()
            cores = cpu_times.core_times()
        except OSError, ValueError:
            return None
        processes = cpu_times.process_times(pids)
        if os.getpid() not in processes:
            return None
        return Reading(
            time_s=time.monotonic(),
            progress=self._progress(),
            processes=processes,
            local_boards=local_boards,
            cores=cores,
            container_s=self._quota.used_s() if self._quota else 0.0,
            gaps_s=self._gaps_s,
            running_s=time.thread_time(),
            queued_s=cpu_times.queued_s(),
            priority=has_priority(),
        )
