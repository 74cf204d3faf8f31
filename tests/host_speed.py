"""The speed of this host, by a fixed workload."""

import time
from functools import cache


def workload_s():
    """Return the CPU time of the workload, which is about 0.1 s."""
    started_s, texts = time.thread_time(), {}
    for number in range(1_000_000):
        texts[number % 1000] = str(number)
    return time.thread_time() - started_s


@cache
def quick_cpu_s_max():
    """Return the CPU time within which invalid input must be rejected on this host."""
    return 50 * workload_s()
