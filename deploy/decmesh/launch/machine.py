"""The machine that robots run on: its cores, its memory, and which process runs on which core.

A tick goes from the plant to its boards and back. Left alone, the kernel wakes each of them where
there is room at that moment, often on another core than before, where its caches are cold. Placed,
each thinks in its own place.
"""

import os
from contextlib import suppress

import psutil

MEGABYTE = 1_000_000


def cores() -> int:
    """How many processes can run at the same time."""
    return len(_own_cores()) or os.cpu_count() or 1


def free_memory_mb() -> int | None:
    """Memory that new processes can have; None where the system does not say."""
    try:
        available: int = psutil.virtual_memory().available
    except OSError:
        return None
    return available // MEGABYTE


def place(process: int, role: int, roles: int) -> None:
    """Give a process its core: plant and boards, from the ground up, to and fro.

    So the plant, which has most to do, is the last to share its core, and with a board that it
    tells late: a board that is woken takes the core, and would keep the others waiting.

    Nothing happens where there is a core for each, or one for all, or no such thing as placing.
    """
    own = _own_cores()
    if 1 < len(own) < roles:
        with suppress(OSError):  # It has ended, or may not be placed: it runs anywhere.
            os.sched_setaffinity(process, [(own + own[::-1])[role % (2 * len(own))]])


def _own_cores() -> list[int]:
    """Those that this process may use; none where the system knows no such thing (macOS)."""
    return sorted(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else []
