"""Tests that the worker pool runs every task, reports lost ones and leaves no process behind."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from functools import partial
from multiprocessing import active_children
from pathlib import Path

import pytest

from decmesh.failure import FailedError
from decmesh.isolation.machine import cores
from decmesh.isolation.machine_errors import MachineError
from decmesh.isolation.workers import LocalPool
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import StoppedError
from tests.cores import allow_forks
from tests.decmesh.isolation.tasks import crash, die, die_once, has_attribute, square
from tests.system.rig import alive, children_of, eventually

pytestmark = pytest.mark.processes

STOPPABLE = """
import sys, time
from decmesh.isolation.workers import LocalPool
from protocol.process.stop_signals import stop_on_signals


if __name__ == "__main__":
    stop_on_signals()
    with LocalPool(time.sleep) as pool:
        print(pool.run_tasks([0.01, 60.0, 60.0], lambda _: print("one", flush=True)))
"""


def run_in_pool(work, tasks, on_result):
    with LocalPool(work) as pool:
        return pool.run_tasks(tasks, on_result)


def test_every_task_runs_once() -> None:
    reported: list[int] = []
    results, complete = run_in_pool(square, range(50), reported.append)
    assert complete
    assert results == reported
    assert sorted(results) == [number * number for number in range(50)]


def test_only_accepted_tasks_run_in_forks(monkeypatch) -> None:
    monkeypatch.setattr(sys, "inherited", True, raising=False)
    allow_forks(monkeypatch, "workers")
    with LocalPool(partial(has_attribute, "inherited"), may_fork=bool) as pool:
        assert pool.run_tasks([True] * 3, print) == ([True] * 3, True)
        assert pool.run_tasks([False], print) == ([False], True)
    assert active_children() == []


def test_no_work_needs_no_workers() -> None:
    assert run_in_pool(square, [], print) == ([], True)


@pytest.mark.slow
def test_stop_keeps_finished_results_and_leaves_no_worker() -> None:
    reported: list[int] = []

    def stop_after_two(result: int) -> None:
        reported.append(result)
        if len(reported) == 2:
            raise StoppedError

    results, complete = run_in_pool(square, range(50), stop_after_two)
    assert not complete
    assert results == reported
    assert len(reported) == 2
    assert active_children() == []


def test_a_worker_that_is_killed_is_replaced_and_nothing_is_lost(tmp_path: Path) -> None:
    results, complete = run_in_pool(die_once, [(tmp_path, number) for number in range(10)], print)
    assert complete
    assert sorted(results) == list(range(10))


def test_task_whose_workers_are_all_killed_is_an_error_of_the_machine() -> None:
    with pytest.raises(MachineError, match="code -9") as error, LocalPool(die) as pool:
        pool.run_tasks(range(10), print, lambda task, _error: -task)
    assert error.value.code == ExitCode.PEER_LOST
    assert active_children() == []


def test_task_that_crashes_every_worker_is_abandoned() -> None:
    with pytest.raises(FailedError, match="a worker ended with code -11"):
        run_in_pool(crash, range(10), lambda _: None)
    assert active_children() == []
    with LocalPool(crash) as pool:
        results, complete = pool.run_tasks(range(10), print, lambda task, _error: -task)
    assert complete
    assert sorted(results) == [-3, 0, 1, 2, 4, 5, 6, 7, 8, 9]


def test_tasks_are_consumed_only_when_a_worker_is_free() -> None:
    taken: list[int] = []
    waiting: list[int] = []

    def tasks() -> Iterator[int]:
        for number in range(20):
            taken.append(number)
            yield number

    results, _ = run_in_pool(square, tasks(), lambda _: waiting.append(len(taken) - len(waiting)))
    assert len(results) == 20
    assert max(waiting) <= cores()


def start_stoppable(tmp_path: Path) -> subprocess.Popen[str]:
    script = tmp_path / "stoppable.py"
    script.write_text(STOPPABLE)
    child = subprocess.Popen(
        [sys.executable, str(script)],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
    )
    assert child.stdout is not None
    assert child.stdout.readline() == "one\n"
    return child


def test_ctrl_c_to_the_process_group_keeps_finished_results(tmp_path: Path) -> None:
    """A terminal also signals the workers. Only the parent reacts, and without a traceback."""
    child = start_stoppable(tmp_path)
    os.killpg(child.pid, signal.SIGINT)
    out, err = child.communicate(timeout=30)
    assert (out, err, child.returncode) == ("([None], False)\n", "", 0)


def test_workers_end_with_a_parent_that_is_killed(tmp_path: Path) -> None:
    child = start_stoppable(tmp_path)
    workers = children_of(child.pid)
    assert workers
    child.kill()
    child.communicate(timeout=30)
    eventually(lambda: not any(map(alive, workers)))
