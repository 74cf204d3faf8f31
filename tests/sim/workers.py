"""The simulator's worker processes.

Where workers are not forked (macOS, Python 3.14), they import the functions that they run, so those
cannot be in a package's `__main__`.
"""

import signal
from collections.abc import Iterator
from contextlib import contextmanager
from multiprocessing import Pool
from multiprocessing.pool import Pool as Processes

from tests.sim.campaign import Found, find

SEED_S_MAX = 300
"""A seed takes about 0.1 s, so one that takes this long is hanging."""
ENDS = (signal.SIGINT, signal.SIGTERM)


@contextmanager
def hunters(jobs: int) -> Iterator[Processes]:
    """Yield a pool whose workers ignore Ctrl-C. In this process, SIGTERM acts like Ctrl-C.

    Later signals are ignored, because they could only interrupt the summary.
    """

    def interrupt(_signal: int, _frame: object) -> None:
        for number in ENDS:
            signal.signal(number, _nothing)
        raise KeyboardInterrupt

    for number in ENDS:
        signal.signal(number, interrupt)
    with Pool(jobs, _begin) as pool:
        yield pool


def _nothing(_signal: int, _frame: object) -> None:
    """Ignore a signal. With `SIG_IGN`, Python would warn about one that is already pending."""


def _begin() -> None:
    """Set up a worker's signals, leaving Ctrl-C to the parent."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.signal(signal.SIGALRM, _does_not_come_back)


def _does_not_come_back(_signal: int, _frame: object) -> None:
    raise TimeoutError(f"the seed takes more than {SEED_S_MAX} s")


def find_in_time(seed: int) -> Found:
    """Call `find` with a timeout, which counts as a violation."""
    signal.alarm(SEED_S_MAX)
    try:
        return find(seed)
    finally:
        signal.alarm(0)
