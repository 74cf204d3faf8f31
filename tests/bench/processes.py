"""CPU time and memory of other processes, read from /proc (Linux)."""

import os
from pathlib import Path
from typing import NamedTuple

BOARD_PIDS_FILE, USAGE_FILE = "boards.json", "taken.json"
"""Files in a job's folder: the board PIDs for the plant to sample, and their usage."""


class ProcessUsage(NamedTuple):
    """The resource usage of one process."""

    cpu_s: float
    resident_mb: float


def process_usage(pid: int) -> ProcessUsage:
    """Return a process's CPU time so far and its current resident memory."""
    # The name may contain any character. After it, fields 11 and 12 are user and system time.
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    cpu_s = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
    return ProcessUsage(cpu_s, int(fields[21]) * os.sysconf("SC_PAGE_SIZE") / 2**20)
