"""CPU time and memory of other processes, read from /proc (Linux)."""

import os
from pathlib import Path
from typing import NamedTuple

BOARDS, TAKEN = "boards.json", "taken.json"
"""Files in a job's folder: the board PIDs for the plant to sample, and their usage."""


class Taken(NamedTuple):
    """The resource usage of one process."""

    cpu_s: float
    resident_mb: float


def taken_by(pid: int) -> Taken:
    """Return a process's CPU time so far and its current resident memory."""
    # The name may contain any character. After it, fields 11 and 12 are user and system time.
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    cpu_s = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
    return Taken(cpu_s, int(fields[21]) * os.sysconf("SC_PAGE_SIZE") / 2**20)
