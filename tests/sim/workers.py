"""The processes of a hunt.

Where they are not forked (macOS, Python 3.14) they import what they run, which they cannot do of a
package's `__main__`.
"""

import signal
from collections.abc import Iterator
from contextlib import contextmanager
from multiprocessing import Pool
from multiprocessing.pool import Pool as Processes

from tests.sim.campaign import Found, find

SEED_S_MAX = 300
"""A seed takes a tenth of a second; one that takes this long does not come back."""
ENDS = (signal.SIGINT, signal.SIGTERM)


@contextmanager
def hunters(jobs: int) -> Iterator[Processes]:
    """Processes that are deaf to Ctrl-C; SIGTERM ends a hunt as Ctrl-C does, a second one nothing.

    On the way out there is nothing left to interrupt but the summary.
    """

    def interrupt(_signal: int, _frame: object) -> None:
        for end in ENDS:
            signal.signal(end, _nothing)
        raise KeyboardInterrupt

    for end in ENDS:
        signal.signal(end, interrupt)
    with Pool(jobs, _begin) as pool:
        yield pool


def _nothing(_signal: int, _frame: object) -> None:
    """In place of `SIG_IGN`, of which Python complains if a signal is on its way."""


def _begin() -> None:
    """Ctrl-C is for the process that started the others."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.signal(signal.SIGALRM, _does_not_come_back)


def _does_not_come_back(_signal: int, _frame: object) -> None:
    raise TimeoutError(f"the seed takes more than {SEED_S_MAX} s")


def find_in_time(seed: int) -> Found:
    """As `find`; a seed that does not come back has broken a law."""
    signal.alarm(SEED_S_MAX)
    try:
        return find(seed)
    finally:
        signal.alarm(0)
