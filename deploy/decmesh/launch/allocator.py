"""A hint to the memory allocator, for processes that analyse many short runs."""

RETAINED_BYTES = 16 << 20


def retain_freed_memory() -> None:
    """Make glibc reuse the memory of temporary arrays instead of returning it to the kernel.

    Page faults otherwise take a quarter of the time to analyse a run. Freeing one large block
    raises the dynamic thresholds of `malloc`; see M_MMAP_THRESHOLD in mallopt(3). The block is
    never touched, so it occupies no memory. Other allocators are not affected.
    """
    bytes(RETAINED_BYTES)
