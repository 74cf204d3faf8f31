"""The thread limit of the command line, for an analysis in the user's own process."""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from threading import Lock

lazy from threadpoolctl import threadpool_limits

_LIMITING = Lock()
"""Only one block sets the limit. An overlapping one would restore it as the script's setting."""


@contextmanager
def one_blas_thread() -> Iterator[None]:
    """Limit BLAS within the block. On a busy host, its threads spin while they wait for others."""
    with ExitStack() as stack:
        if "OPENBLAS_NUM_THREADS" not in os.environ and _LIMITING.acquire(blocking=False):
            stack.callback(_LIMITING.release)
            stack.enter_context(threadpool_limits(1, "blas"))
        yield
