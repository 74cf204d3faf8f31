"""The watchdog reports the watched thread's location if, and only if, it is stuck."""

import threading
from queue import Empty, SimpleQueue

import pytest

from module_agent.process.watchdog import CHECKS, Watchdog

WATCHDOG_TIMEOUT_S = 0.08
TEST_TIMEOUT_S = 30.0
"""A generous timeout for events that must happen even on a slow machine."""


@pytest.mark.slow
def test_each_hang_is_reported_once_with_its_location() -> None:
    reports: SimpleQueue[str] = SimpleQueue()
    iterations = 0

    def hang() -> None:
        location = reports.get(timeout=TEST_TIMEOUT_S)
        assert " in hang < test_watchdog.py:" in location
        with pytest.raises(Empty):
            reports.get(timeout=3 * WATCHDOG_TIMEOUT_S)

    with Watchdog(lambda: iterations, reports.put, timeout_s=WATCHDOG_TIMEOUT_S):
        for _ in range(2):
            iterations += 1
            hang()


@pytest.mark.slow
def test_slow_loop_is_not_reported() -> None:
    """One iteration per timeout is enough."""
    checks, reports = 0, list[str]()
    enough = threading.Event()

    def iterations() -> int:
        nonlocal checks
        checks += 1
        if checks > 5 * CHECKS:
            enough.set()
        return checks // (CHECKS - 1)

    with Watchdog(iterations, reports.append, timeout_s=WATCHDOG_TIMEOUT_S):
        assert enough.wait(TEST_TIMEOUT_S)
    assert reports == []


def test_thread_ends_with_the_context() -> None:
    before = set(threading.enumerate())  # Threads of earlier tests may end at any time.
    with Watchdog(lambda: 0, print, timeout_s=TEST_TIMEOUT_S):
        (thread,) = (
            each for each in set(threading.enumerate()) - before if each.name == "watchdog"
        )
    assert not thread.is_alive()
