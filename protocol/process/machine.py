"""Resource usage of this process and the identity of its monotonic clock."""

import resource
import sys
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple

BOOT_ID = Path("/proc/sys/kernel/random/boot_id")
TIME_NAMESPACE = Path("/proc/self/ns/time")
STATUS = Path("/proc/self/status")
KB_BYTES = 1024
MEMORY_EVERY = 50


class ResourceUsage(NamedTuple):
    """The resources that a process has used since it started."""

    cpu_us: int
    """User and system CPU time of all threads."""
    memory_kb: int
    """Peak resident memory."""


class UsageMeter:
    """Measures this process's resource usage. Memory is slow to read and is sampled rarely."""

    def __init__(self) -> None:
        self._readings = 0
        self._memory_kb = 0

    def read(self) -> ResourceUsage:
        """Return the usage so far. The memory value is at most `MEMORY_EVERY` calls old."""
        usage = resource.getrusage(resource.RUSAGE_SELF)
        if self._readings % MEMORY_EVERY == 0:
            self._memory_kb = _memory_kb(usage)
        self._readings += 1
        return ResourceUsage(round((usage.ru_utime + usage.ru_stime) * 1e6), self._memory_kb)


def _memory_kb(usage: resource.struct_rusage) -> int:
    """Return the peak resident memory of this program.

    On Linux, `ru_maxrss` includes the memory that the process had before `exec`, which is that of
    its parent. `VmHWM` is reset by `exec`.
    """
    with suppress(OSError, ValueError, StopIteration), STATUS.open(encoding="ascii") as lines:
        return int(next(line for line in lines if line.startswith("VmHWM:")).split()[1])
    # `ru_maxrss` is in bytes on macOS and in KiB elsewhere.
    return usage.ru_maxrss // KB_BYTES if sys.platform == "darwin" else usage.ru_maxrss


def clock_id() -> int:
    """Return a 32-bit identifier of this process's monotonic clock, or 0 if unknown.

    Processes with equal identifiers share a clock. The clock restarts on each boot, and a container
    may have its own.
    """
    try:
        boot = BOOT_ID.read_text()
        namespace = TIME_NAMESPACE.readlink() if TIME_NAMESPACE.is_symlink() else ""
    except OSError:
        return 0
    return int.from_bytes(sha256(f"{boot} {namespace}".encode()).digest()[:4], "little")
