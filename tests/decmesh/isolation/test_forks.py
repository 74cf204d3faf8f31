"""Tests that work done in forks gives the same results as in one process, even if a fork dies."""

import json
import subprocess
import sys
from typing import Any

import pytest

pytestmark = [
    pytest.mark.processes,
    pytest.mark.skipif(sys.platform != "linux", reason="decmesh forks only on Linux"),
]

MAP_SCRIPT = """
import json, os, signal, sys, time
from decmesh.isolation.forks import map_in_forks

def work(number):
    if number in {killed} and os.getpid() != parent:
        os.kill(os.getpid(), signal.SIGKILL)
    time.sleep(0.02)
    return [number, os.getpid()]

parent = os.getpid()
print(json.dumps([parent, map_in_forks(work, 12, {processes})]))
"""

EXITING_THREAD = """
import threading, time
threading.Thread(target=time.sleep, args=(0.01,), daemon=True).start()
"""
"""A thread that is about to exit, like that of a stopped status line."""


def run(script: str) -> Any:
    """Run a script in a new, single-threaded process; return its JSON output."""
    process = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, check=True, timeout=30
    )
    assert not process.stderr
    return json.loads(process.stdout)


def run_map(processes: int, killed: tuple[int, ...] = ()) -> tuple[int, list[list[int]]]:
    """Return the parent's PID, and the number and PID of each task."""
    parent, results = run(MAP_SCRIPT.format(processes=processes, killed=killed))
    return parent, results


@pytest.mark.parametrize("processes", [1, 2, 3])
def test_every_task_runs_once_and_results_are_in_order(processes: int) -> None:
    parent, results = run_map(processes)
    assert [number for number, _ in results] == list(range(12))
    assert parent in {pid for _, pid in results}
    assert len({pid for _, pid in results}) == processes


def test_exiting_thread_does_not_prevent_forking() -> None:
    _parent, results = run(EXITING_THREAD + MAP_SCRIPT.format(processes=2, killed=()))
    assert len({pid for _, pid in results}) == 2


def test_tasks_of_a_killed_fork_are_repeated_in_the_parent() -> None:
    parent, results = run_map(2, tuple(range(4, 12)))
    assert [number for number, _ in results] == list(range(12))
    assert {pid for _, pid in results} == {parent}


PREFETCH_SCRIPT = """
import json, os, signal
from decmesh.isolation.forks import prefetch_in_fork

def work():
    for number in range(20_000):
        if number == 15_000 and os.getpid() != parent:
            {failure}
        yield number, os.getpid() != parent

parent = os.getpid()
with prefetch_in_fork(work, 2) as items:
    print(json.dumps(list(items)))
"""


@pytest.mark.parametrize("failure", ["pass", "1 / 0", "os.kill(os.getpid(), signal.SIGKILL)"])
def test_prefetched_items_arrive_once_and_in_order_even_if_the_fork_fails(failure: str) -> None:
    command = [sys.executable, "-c", PREFETCH_SCRIPT.format(failure=failure)]
    process = subprocess.run(command, capture_output=True, check=True, timeout=120)
    numbers, from_fork = zip(*json.loads(process.stdout), strict=True)
    assert numbers == tuple(range(20_000))
    assert (from_fork[0], from_fork[-1], process.stderr) == (True, failure == "pass", b"")


def test_prefetching_fork_exits_with_its_parent() -> None:
    """A surviving fork would keep the output pipe open, and this test would time out."""
    killed = PREFETCH_SCRIPT.format(failure="pass").replace(
        "print(json.dumps(list(items)))", "os._exit(7)"
    )
    command = [sys.executable, "-c", killed.replace("20_000", "10**12")]
    assert subprocess.run(command, capture_output=True, check=False, timeout=120).returncode == 7


LARGE_ITEMS_SCRIPT = """
import mmap, time
from decmesh.isolation.forks import BYTES_AHEAD_MAX, prefetch_in_fork

def work():
    for _ in range(8):
        computed[0] += 1
        yield bytes(BYTES_AHEAD_MAX // 4)

computed = mmap.mmap(-1, 1)
with prefetch_in_fork(work, 2) as items:
    time.sleep(0.3)
    print(computed[0], sum(1 for _ in items))
"""


def test_fewer_large_items_are_prefetched() -> None:
    command = [sys.executable, "-c", LARGE_ITEMS_SCRIPT]
    ahead, received = map(int, subprocess.check_output(command, timeout=120).split())
    assert ahead <= 4
    assert received == 8


IDLE_SCRIPT = """
import json, os, signal, sys
from decmesh.isolation.forks import run_when_idle

def items(size):
    print("discarded", flush=True)
    yield os.getpid(), os.nice(0)
    yield bytes(size)
    os.write(done, b"x")
    signal.pause()
    yield "unfinished"

wait, done = os.pipe()
processes = 2
with run_when_idle(lambda: [items(1_000_000) for _ in range(processes)], processes) as take:
    for _ in range(processes):
        os.read(wait, 1)
    taken = take()
    assert take() == taken
os.close(done)
assert not os.read(wait, 1)  # All forks have exited.
pids, niceness = zip(*taken[::2])
distinct = len({*pids} - {os.getpid()}) == processes
print(json.dumps([distinct, *{*niceness}, *{*map(len, taken[1::2])}]))
"""
KEEP_PRIORITY = """
import os
requests = []
os.nice = lambda increment: requests.append(increment) or sum(requests)
os.sched_setscheduler = lambda *_: None
"""
"""Only counts the niceness, because a busy machine could starve the fork."""


def test_idle_work_returns_its_complete_items_without_waiting_for_the_rest() -> None:
    assert run(KEEP_PRIORITY + IDLE_SCRIPT) == [True, 19, 1_000_000]


NATIVE_THREAD_SCRIPT = """
import faulthandler, json, os, warnings
from decmesh.isolation.forks import call_isolated

faulthandler.dump_traceback_later(900)  # It starts a thread that `threading` does not count.
with warnings.catch_warnings(record=True, action="always") as caught:
    print(json.dumps([call_isolated(os.getppid, 600.0) == os.getpid(), len(caught)]))
"""


def test_a_native_thread_neither_prevents_a_fork_nor_causes_a_warning():
    assert run(NATIVE_THREAD_SCRIPT) == [True, 0]
