"""Work divided among forks: the same as done alone, whoever is killed meanwhile."""

import json
import subprocess
import sys
from typing import Any

import pytest

pytestmark = pytest.mark.processes

DIVIDED = """
import json, os, signal, sys, time
from decmesh.launch.forks import divided

def work(number):
    if number in {killed} and os.getpid() != parent:
        os.kill(os.getpid(), signal.SIGKILL)
    time.sleep(0.02)
    return [number, os.getpid()]

parent = os.getpid()
print(json.dumps([parent, divided(work, 12, {processes})]))
"""

ENDING = """
import threading, time
threading.Thread(target=time.sleep, args=(0.01,), daemon=True).start()
"""
"""As of a status line that has been told to end, and has not yet."""


def run(script: str) -> Any:
    """What a process with one thread, which this is not, prints; it says nothing else."""
    done = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, check=True, timeout=30
    )
    assert not done.stderr
    return json.loads(done.stdout)


def play(processes: int, killed: tuple[int, ...] = ()) -> tuple[int, list[list[int]]]:
    """Who the parent was, and who did which piece."""
    parent, found = run(DIVIDED.format(processes=processes, killed=killed))
    return parent, found


@pytest.mark.parametrize("processes", [1, 2, 3])
def test_every_piece_is_done_once_and_stands_in_its_place(processes: int) -> None:
    parent, found = play(processes)
    assert [number for number, _ in found] == list(range(12))
    assert parent in {who for _, who in found}
    assert len({who for _, who in found}) == processes


def test_a_thread_that_is_about_to_end_keeps_nothing_from_being_divided() -> None:
    _parent, found = run(ENDING + DIVIDED.format(processes=2, killed=()))
    assert len({who for _, who in found}) == 2


def test_what_a_killed_fork_had_done_is_done_here() -> None:
    parent, found = play(2, tuple(range(4, 12)))
    assert [number for number, _ in found] == list(range(12))
    assert {who for _, who in found} == {parent}


AHEAD = """
import json, os, signal
from decmesh.launch.forks import made_ahead

def work():
    for number in range(20_000):
        if number == 15_000 and os.getpid() != parent:
            {fate}
        yield number, os.getpid() != parent

parent = os.getpid()
with made_ahead(work, 2) as items:
    print(json.dumps(list(items)))
"""


@pytest.mark.parametrize("fate", ["pass", "1 / 0", "os.kill(os.getpid(), signal.SIGKILL)"])
def test_what_is_made_ahead_comes_once_and_in_order_whatever_befalls_the_fork(fate: str) -> None:
    command = [sys.executable, "-c", AHEAD.format(fate=fate)]
    done = subprocess.run(command, capture_output=True, check=True, timeout=120)
    numbers, by_the_fork = zip(*json.loads(done.stdout), strict=True)
    assert numbers == tuple(range(20_000))
    assert (by_the_fork[0], by_the_fork[-1], done.stderr) == (True, fate == "pass", b"")


def test_a_fork_that_is_ahead_ends_with_its_parent() -> None:
    """Else it would keep the output open, and this would wait in vain."""
    killed = AHEAD.format(fate="pass").replace("print(json.dumps(list(items)))", "os._exit(7)")
    command = [sys.executable, "-c", killed.replace("20_000", "10**12")]
    assert subprocess.run(command, capture_output=True, check=False, timeout=120).returncode == 7
