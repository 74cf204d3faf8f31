"""A worker pool that runs independent tasks on all cores and keeps finished results if stopped.

1. Tasks and results are plain values, so results do not depend on the number of cores or on the
   order of completion.
2. No worker outlives this process, and the pool never waits for a dead worker.
3. A killed worker is replaced and its task is retried. A task is abandoned if several workers are
   killed while running it, or if it makes a worker exit.
"""

import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from itertools import chain, islice
from multiprocessing import (
    get_all_start_methods,
    get_context,
    parent_process,
    resource_tracker,
    util,
)
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from types import ModuleType
from typing import Any, Generic, Protocol, Self, TypeVar

from decmesh.failure import FailedError
from decmesh.launch import machine
from decmesh.launch.allocator import retain_freed_memory
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import STOP_SIGNALS, StoppedError

Work = TypeVar("Work")
Result = TypeVar("Result")
DEATHS_MAX = 3
"""Number of workers killed while running a task after which the task is abandoned."""
THREAD_EXIT_TIMEOUT_S = 0.05
"""Time allowed for a stopping thread to exit."""
_FLAGS_FUNCTION = "_args_from_interpreter_flags"
_FLAGS_LOCK = threading.Lock()


class LostWorkError(FailedError):
    """A task was abandoned because the workers that ran it died."""

    def __init__(self, code: int | None = None) -> None:
        """Build the message. `code` is the exit code of the last worker, if known."""
        ended = "ended" if code is None else f"ended with code {code}"
        line = f"a worker {ended}; if there is no traceback above, it may have run out of memory"
        super().__init__(ExitCode.FAILED, line)


def raise_lost_work(_task: object, error: LostWorkError) -> Any:
    """Raise the `LostWorkError`. This is the default handler for an abandoned task."""
    raise error


class WorkerPool(Protocol[Work, Result]):
    """A pool that applies one function to tasks. Leaving its context stops the workers."""

    def __enter__(self) -> Self: ...

    def __exit__(self, *_error: object) -> None: ...

    def run_tasks(
        self,
        tasks: Iterable[Work],
        on_result: Callable[[Result], object],
        on_lost: Callable[[Work, LostWorkError], Result] = raise_lost_work,
    ) -> tuple[list[Result], bool]:
        """Run all tasks; return the results in order of completion, and whether they are complete.

        A `StoppedError` ends the call early with incomplete results. `on_result` is called with
        each result. `tasks` is consumed lazily, as workers become free. `on_lost` returns a
        substitute result for an abandoned task; by default, `LostWorkError` is raised.
        """
        ...


class LocalPool(Generic[Work, Result]):
    """A pool with up to one worker process per core of this machine, started on demand."""

    def __init__(
        self,
        work: Callable[[Work], Result],
        *,
        import_main: bool = True,
        may_fork: Callable[[Work], bool] | None = None,
    ) -> None:
        """Without `import_main`, workers do not execute the main script, which needs no guard.

        Function and tasks must then refer to nothing that the script defines.

        With `may_fork`, the first workers are forks of this process, which need no imports. They
        start on entry and run only the tasks that it accepts; other tasks get a new interpreter.
        """
        self._may_fork = may_fork
        self._forks: set[Any] = set()
        self._work = work
        self._import_main = import_main
        self._workers: dict[Any, BaseProcess] = {}
        self._idle: list[Any] = []
        self._busy: dict[Any, tuple[Work, int]] = {}
        """For each busy connection: its task, and the number of workers that died running it."""
        self._workers_max = machine.usable_cores()

    def __enter__(self) -> Self:
        if self._may_fork is not None and can_fork():
            with suppress(OSError):  # The other workers start on demand.
                while len(self._idle) < self._workers_max:
                    self._idle.append(self._fork_worker())
        return self

    def __exit__(self, *_error: object) -> None:
        for connection in list(self._workers):
            self._stop_worker(connection)

    def run_tasks(
        self,
        tasks: Iterable[Work],
        on_result: Callable[[Result], object],
        on_lost: Callable[[Work, LostWorkError], Result] = raise_lost_work,
    ) -> tuple[list[Result], bool]:
        """Run all tasks; see `WorkerPool.do`."""
        results: list[Result] = []
        todo = ((task, 0) for task in tasks)
        retries: list[tuple[Work, int]] = []
        try:
            while True:
                free_slots = self._workers_max - len(self._busy)
                for task, deaths in islice(chain(_drain(retries), todo), free_slots):
                    self._submit(task, deaths)
                if not self._busy:
                    return results, True
                for task, deaths, result in self._collect():
                    if not isinstance(result, LostWorkError):
                        results.append(result)
                    elif deaths < DEATHS_MAX:
                        retries.append((task, deaths))
                        continue
                    else:
                        results.append(on_lost(task, result))
                    on_result(results[-1])
        except StoppedError:
            return results, False

    def _submit(self, task: Work, deaths: int) -> None:
        """Send a task to an idle worker, or to a new one."""
        connection = self._idle.pop() if self._idle else self._start_worker()
        if connection in self._forks and not (self._may_fork and self._may_fork(task)):
            self._stop_worker(connection)
            connection = self._start_worker()
        self._busy[connection] = task, deaths
        with suppress(BrokenPipeError):  # The worker has died; `_answers` will detect that.
            connection.send(task)

    def _collect(self) -> Iterator[tuple[Work, int, Result | LostWorkError]]:
        """Wait for a worker; yield each finished task, its death count and its result or error."""
        ready: list[Any] = wait(list(self._busy))
        for connection in ready:
            task, deaths = self._busy.pop(connection)
            try:
                result = connection.recv()
                self._idle.append(connection)
            except (EOFError, ConnectionResetError):
                worker = self._workers.pop(connection)
                worker.join()
                connection.close()
                result = LostWorkError(worker.exitcode)
                killed = worker.exitcode is not None and worker.exitcode < 0
                deaths = deaths + 1 if killed else DEATHS_MAX
            yield task, deaths, result

    def _start_worker(self) -> Any:
        context = get_context("spawn")
        parent_end, child_end = context.Pipe()
        worker = context.Process(target=_serve, args=(self._work, child_end), daemon=True)
        with _safe_path():
            resource_tracker.ensure_running()  # Starting it unblocks SIGINT, so do that first.
            with interrupts_blocked(), nullcontext() if self._import_main else _main_hidden():
                worker.start()
        child_end.close()
        self._workers[parent_end] = worker
        return parent_end

    def _fork_worker(self) -> Any:
        context = get_context("fork")
        parent_end, child_end = context.Pipe()
        worker = context.Process(target=_serve_in_fork, args=(self._work, child_end), daemon=True)
        with child_end, interrupts_blocked(STOP_SIGNALS):
            worker.start()
            self._workers[parent_end] = worker
        self._forks.add(parent_end)
        return parent_end

    def _stop_worker(self, connection: Any) -> None:
        worker = self._workers.pop(connection)
        worker.terminate()
        worker.join()
        connection.close()


@contextmanager
def _safe_path() -> Iterator[None]:
    """Let `multiprocessing` start its interpreters with `-P`.

    They would search the working directory first until they receive this process's `sys.path`.
    There is no public setting for the flag, and `PYTHONSAFEPATH` would reach the user's programs.
    """
    with _FLAGS_LOCK:
        flags = vars(util)[_FLAGS_FUNCTION]
        vars(util)[_FLAGS_FUNCTION] = lambda: [*flags(), "-P"]
        try:
            yield
        finally:
            vars(util)[_FLAGS_FUNCTION] = flags


@contextmanager
def _main_hidden() -> Iterator[None]:
    """Hide the main module, which a spawned process would otherwise execute again."""
    main = sys.modules["__main__"]
    sys.modules["__main__"] = ModuleType("__main__")
    try:
        yield
    finally:
        sys.modules["__main__"] = main


def _drain(tasks: list[Work]) -> Iterator[Work]:
    """Pop tasks from a list as they are requested."""
    while tasks:
        yield tasks.pop()


def _serve_in_fork(work: Callable[[Any], Any], connection: "Connection[Any, Any]") -> None:
    """Serve without the parent's signal handlers. All stop signals are blocked until then."""
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:
        signal.signal(signal.SIGHUP, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGTERM, signal.SIGHUP})
    _serve(work, connection)


def _serve(work: Callable[[Any], Any], connection: "Connection[Any, Any]") -> None:
    """Run tasks until this worker is terminated or its parent exits."""
    parent = parent_process()
    assert parent is not None

    def watch() -> None:
        parent.join()
        os._exit(ExitCode.STOPPED)

    threading.Thread(target=watch, daemon=True).start()
    retain_freed_memory()
    while True:
        connection.send(work(connection.recv()))


def can_fork() -> bool:
    """Return whether this process has one thread, after a short wait for stopping threads."""
    until_s = time.monotonic() + THREAD_EXIT_TIMEOUT_S
    while threading.active_count() > 1 and time.monotonic() < until_s:
        time.sleep(THREAD_EXIT_TIMEOUT_S / 50)
    return threading.active_count() == 1 and "fork" in get_all_start_methods()


@contextmanager
def interrupts_blocked(signals: Iterable[int] = (signal.SIGINT,)) -> Iterator[None]:
    """Block SIGINT, so that processes started in the context leave Ctrl-C to their parent."""
    old_mask = signal.pthread_sigmask(signal.SIG_BLOCK, signals)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, old_mask)
