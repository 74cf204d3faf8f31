"""Scheduling of the threads of a plant or board process in realtime mode.

By default, only the main thread preempts others when it wakes. On request, all threads get
realtime scheduling.

A `SCHED_FIFO` thread runs before every normal process, so two guards keep the machine usable:

1. A thread of higher priority returns the process to normal scheduling if realtime processes fill
   one of its cores. It does not rely on the kernel's throttling, which can be disabled.
2. The kernel kills a process with a thread that computes without a pause (`RLIMIT_RTTIME`). This
   covers native code that keeps the first guard from running.
"""

import os
import resource
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from typing import NamedTuple

from protocol.process import cpu_times
from protocol.robot.scenario import ScenarioError

FLAG = "--realtime-priority"
HELP = "in realtime mode, run before all normal processes (SCHED_FIFO; needs Linux)"
PRIORITY, GUARD_PRIORITY = 1, 2
"""The lowest realtime priorities, below the kernel's interrupt threads."""
GUARD_EVERY_S = 0.5
CORE_SHARE_MAX = 0.9
UNINTERRUPTED_US_MAX = 3_000_000
CAP_SYS_NICE = 23


class Permissions(NamedTuple):
    """The settings that decide whether a process may use realtime scheduling."""

    rtprio: int
    """The soft `RLIMIT_RTPRIO`; negative if unlimited."""
    cap_sys_nice: bool
    empty_budget: str | None
    """The file of a cgroup that grants no realtime CPU time."""


def missing_permission(permissions: Permissions) -> str:
    """Explain why the kernel has denied realtime scheduling, and how to allow it."""
    missing = []
    if not permissions.cap_sys_nice and 0 <= permissions.rtprio < GUARD_PRIORITY:
        missing.append(
            f"RLIMIT_RTPRIO is {permissions.rtprio} and the process lacks CAP_SYS_NICE; for a"
            f" login, add 'USER - rtprio {GUARD_PRIORITY}' to /etc/security/limits.conf and log in"
            f" again; for a systemd unit, set LimitRTPRIO={GUARD_PRIORITY}; for a container, use"
            f" --ulimit rtprio={GUARD_PRIORITY}, or 'ulimits: {{rtprio: {GUARD_PRIORITY}}}' in"
            " compose.yaml"
        )
    if permissions.empty_budget is not None:
        missing.append(
            f"the cgroup has no realtime budget; raise {permissions.empty_budget} above 0, or start"
            " the container with --cpu-rt-runtime 950000"
        )
    return "; also, ".join(missing) or (
        "RLIMIT_RTPRIO or CAP_SYS_NICE is present, so a user namespace, a seccomp filter or a"
        " cgroup's realtime budget denies it; run outside the container or sandbox"
    )


def check_priority(*, in_realtime: bool) -> None:
    """Raise `ScenarioError` unless realtime priority applies to the run and is permitted."""
    if not in_realtime:
        raise ScenarioError(f"{FLAG} needs realtime mode; set run.mode=realtime or omit the option")
    if sys.platform != "linux":
        raise ScenarioError(
            f"{FLAG} needs Linux's SCHED_FIFO, which {sys.platform} lacks; omit the option"
        )
    try:
        with ThreadPoolExecutor(1) as trial:  # The priority ends with the thread.
            trial.submit(_set_priority, 0, GUARD_PRIORITY).result()
    except OSError as error:
        reason = missing_permission(_permissions())
        raise ScenarioError(f"{FLAG} is not permitted: {reason}") from error


def has_priority(pid: int = 0) -> bool:
    """Return whether a process has realtime priority; by default the calling thread."""
    try:
        return os.sched_getscheduler(pid) in (os.SCHED_FIFO, os.SCHED_RR)
    except OSError, AttributeError:
        return False


def defer_other_threads() -> None:
    """Let the process's other threads wait for a free core when they wake (`SCHED_BATCH`).

    A receiving thread only buffers a frame for the next period. If it preempts, it interrupts the
    sender between two frames, and then waits for the GIL. Does nothing with realtime priority, or
    where the system does not permit it.
    """
    if sys.platform != "linux" or os.sched_getscheduler(0) != os.SCHED_OTHER:
        return
    with suppress(OSError):
        for thread in _other_threads():
            with suppress(ProcessLookupError):
                os.sched_setscheduler(thread, os.SCHED_BATCH, os.sched_param(0))


@contextmanager
def realtime_priority(name: str, *, requested: bool) -> Iterator[None]:
    """Run the block with realtime priority, after `check_priority`. New threads inherit it.

    Enter it after the imports, which would keep the other boards of a core from running.
    """
    if not requested:
        yield
        return

    def log(line: str) -> None:
        print(f"{name}: {line}", file=sys.stderr, flush=True)

    soft_us, hard_us = resource.getrlimit(resource.RLIMIT_RTTIME)
    limit_us = min(us for us in (soft_us, hard_us, UNINTERRUPTED_US_MAX) if us >= 0)
    resource.setrlimit(resource.RLIMIT_RTTIME, (limit_us, limit_us))
    ended = threading.Event()
    guard = threading.Thread(target=_guard, args=(ended, log), name="priority", daemon=True)
    guard.start()
    try:
        try:
            _set_priority(guard.native_id or 0, GUARD_PRIORITY)
            _set_all_threads(PRIORITY, but=guard.native_id)
        except OSError as error:
            log(f"cannot get realtime priority: {error.strerror}; continuing without it")
        yield
    finally:
        ended.set()
        _set_all_threads(0)


def _guard(ended: threading.Event, log: Callable[[str], None]) -> None:
    before: dict[int, cpu_times.ProcessTime] = {}
    before_s = time.monotonic()
    while not ended.wait(GUARD_EVERY_S if before else GUARD_EVERY_S / 10):
        pids = {os.getpid(), *filter(has_priority, cpu_times.process_ids())}
        after, now_s = cpu_times.process_times(pids), time.monotonic()
        per_core = cpu_times.time_per_core(cpu_times.used_between(before, after))
        own = cpu_times.used_between(before, {os.getpid(): after[os.getpid()]})
        used_s = [per_core.get(core, 0.0) for core in after[os.getpid()].cores]
        share = max(*used_s, *(entry.cpu_s for entry in own), 0.0) / (now_s - before_s)
        if share > CORE_SHARE_MAX:
            _set_all_threads(0)
            log(
                f"realtime processes take {min(share, 1.0):.0%} of a core; continuing without"
                " realtime priority to keep the machine usable; choose a lower --rate"
            )
            return
        before, before_s = after, now_s


def _set_all_threads(priority: int, but: int | None = None) -> None:
    """Set the calling thread last, so that the others cannot preempt it halfway."""
    for thread in (*(_other_threads() - {but}), 0):
        with suppress(ProcessLookupError):
            _set_priority(thread, priority)


def _other_threads() -> set[int]:
    threads = {int(path.name) for path in (cpu_times.PROC / "self/task").iterdir()}
    return threads - {threading.get_native_id()}


def _set_priority(thread: int, priority: int) -> None:
    policy = os.SCHED_FIFO if priority else os.SCHED_OTHER
    os.sched_setscheduler(thread, policy, os.sched_param(priority))


def _permissions() -> Permissions:
    capable, empty_budget = False, None
    with suppress(OSError, ValueError):
        words = (cpu_times.PROC / "self/status").read_bytes().split()
        capable = bool(int(words[words.index(b"CapEff:") + 1], 16) >> CAP_SYS_NICE & 1)
    for folder in cpu_times.cpu_cgroups():
        with suppress(OSError, ValueError):
            if int((file := folder / "cpu.rt_runtime_us").read_bytes()) == 0:
                empty_budget = str(file)
    return Permissions(resource.getrlimit(resource.RLIMIT_RTPRIO)[0], capable, empty_budget)
