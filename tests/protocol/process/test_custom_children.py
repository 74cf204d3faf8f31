"""Custom code may use `multiprocessing` wherever it runs, and leaves no process behind."""

import multiprocessing
import os
import signal
import subprocess
import sys

import pytest

from decmesh.isolation.workers import CHILDREN_MAX
from tests.decmesh.emulation import needs_linux

pytestmark = pytest.mark.processes
TIMEOUT_S = 300
SCRIPT = """
import multiprocessing, os, sys, threading, time
from concurrent.futures import ProcessPoolExecutor

def solve(method):
    context = multiprocessing.get_context(method)
    context.Process(target=time.sleep, args=(900,)).start()
    with context.Pool(1) as pool, ProcessPoolExecutor(1, context) as executor:
        return pool.apply(abs, (-3,)) + executor.submit(abs, -4).result()

def echo(pipe):
    pipe.send("started")
    pipe.send(pipe.recv())
    time.sleep(900)

def start_echo(method):
    multiprocessing.get_context(method).Process(target=echo, args=(far,)).start()
    near.recv()

def leave(count):
    from decmesh.isolation.forks import call_isolated
    for _ in range(count):
        multiprocessing.get_context("fork").Process(target=time.sleep, args=(900,)).start()
    assert call_isolated(os.getpid, 300) == os.getpid()
    return os.getpid()

def choose(method):
    multiprocessing.set_start_method(method)
    return multiprocessing.get_start_method()

def in_worker(work, *tasks):
    from decmesh.isolation.workers import LocalPool
    with LocalPool(work) as pool:
        return [pool.run_tasks([task], id)[0][0] for task in tasks]

if __name__ == "__main__":
    from module_agent.custom.board_modules import BoardModules
    from protocol.process.os_errors import run_main
    near, far = multiprocessing.Pipe()
"""
METHODS = "fork", "spawn", "forkserver"


def output_of(folder, *lines, code=0):
    """Run the script. Its pipes close only when all its descendants have ended."""
    script = folder / "script.py"
    script.write_text(SCRIPT + "".join(f"    {line}\n" for line in lines))
    command, pipe = [sys.executable, "-uWignore::DeprecationWarning", script], subprocess.PIPE
    with subprocess.Popen(command, stdout=pipe, stderr=pipe, text=True, process_group=0) as process:
        try:
            output, errors = process.communicate(timeout=TIMEOUT_S)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise
    assert (process.returncode, errors) == (code, "")
    return output.split()


def test_a_worker_allows_every_start_method(tmp_path):
    assert output_of(tmp_path, f"print(*in_worker(solve, *{METHODS}))") == ["7"] * 3


def test_each_task_chooses_its_start_method(tmp_path):
    default = multiprocessing.get_all_start_methods()[0]
    assert output_of(tmp_path, "print(*in_worker(choose, 'spawn', None))") == ["spawn", default]


def test_children_do_not_pile_up_in_a_worker(tmp_path):
    first, second, third = output_of(tmp_path, f"print(*in_worker(leave, {CHILDREN_MAX}, 1, 0))")
    assert first == second != third


@needs_linux("forks")
def test_a_repeat_in_a_fork_gets_its_own_fork_server(tmp_path):
    assert output_of(
        tmp_path,
        "from decmesh.isolation.forks import call_isolated",
        "work = lambda: solve('forkserver')",
        "run_main(lambda: BoardModules() and print(work(), call_isolated(work, 300)))",
    ) == ["7", "7"]


@pytest.mark.parametrize("method", METHODS)
def test_a_child_outlives_its_thread_but_not_a_killed_parent(tmp_path, method):
    assert output_of(
        tmp_path,
        "def main():",
        "    BoardModules()",
        f"    thread = threading.Thread(target=start_echo, args=({method!r},))",
        "    thread.start(), thread.join(), time.sleep(0.05), near.send('alive')",
        "    print(near.recv(), flush=True)",
        "    os.kill(os.getpid(), 9)",
        "run_main(main)",
        code=-signal.SIGKILL,
    ) == ["alive"]


def test_a_script_stays_in_charge_of_its_children(tmp_path):
    assert output_of(
        tmp_path,
        "BoardModules()",
        "late = lambda: (multiprocessing.parent_process().join(), print('alive'))",
        "multiprocessing.get_context('fork').Process(target=late).start()",
        "os._exit(0)",
    ) == ["alive"]
