"""Memory management for processes that analyse many short runs."""

import gc

RETAINED_BYTES = 16 << 20


def retain_freed_memory() -> None:
    """Make glibc reuse the memory of temporary arrays instead of returning it to the kernel.

    Page faults otherwise take a quarter of the time to analyse a run. Freeing one large block
    raises the dynamic thresholds of `malloc`; see M_MMAP_THRESHOLD in mallopt(3). The block is
    never touched, so it occupies no memory. Other allocators are not affected.
    """
    bytes(RETAINED_BYTES)


def free_finished_runs() -> None:
    """Free the arrays and temporary files of the runs since the last call.

    The analyses of a robot and of its two legs refer to each other. Python collects such cycles
    by the number of objects, not by their size, so dozens of runs would stay in memory.
    """
    gc.collect(generation=1)
