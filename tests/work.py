"""Machine-independent measures of the work that a call does."""

import sys
import time
from collections.abc import Callable
from functools import cache
from types import FrameType
from typing import Any

from decmesh.launch.twin import gc_disabled


def lines_run(work: Callable[[], Any]) -> int:
    """Return the number of Python lines that a call executes, including those of its callees."""
    count = 0

    def trace(_frame: FrameType, event: str, _argument: Any) -> Any:
        nonlocal count
        count += event == "line"
        return trace

    before = sys.gettrace()
    # Collecting another test's garbage could run finalisers, which would count.
    with gc_disabled():
        sys.settrace(trace)
        try:
            work()
        finally:
            sys.settrace(before)
    return count


def workload_s() -> float:
    """Return the CPU time of a fixed workload on this host, which is about 0.1 s."""
    started_s, texts = time.thread_time(), {}
    for number in range(1_000_000):
        texts[number % 1000] = str(number)
    return time.thread_time() - started_s


@cache
def quick_cpu_s_max() -> float:
    """Return the CPU time within which invalid input must be rejected on this host."""
    return 50 * workload_s()
