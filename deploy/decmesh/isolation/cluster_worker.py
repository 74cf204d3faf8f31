"""The functions that a `ClusterPool` calls on a Dask worker.

Tasks run in a child process of the Dask worker, under a `LocalPool`. Custom code that hangs or
crashes is therefore treated as on the client's machine, and leaves the cluster intact. A child
serves one client, until that client ends or leaves it idle.
"""

import threading
from collections.abc import Callable
from contextlib import ExitStack
from functools import cache, partial
from operator import is_
from typing import Any, NamedTuple

from decmesh.failure import FailedError
from decmesh.isolation.machine_errors import MachineError, machine_checked
from decmesh.isolation.workers import LocalPool
from protocol.checked_sources import changed_sources, revision
from protocol.edits import Edits, active_edits, edits_text
from protocol.process.exit_codes import ExitCode
from protocol.process.streams import one_line
from protocol.robot.scenario import ScenarioError

IDLE_TIMEOUT_S = 30.0
"""The time after which an idle child ends, in case its client was killed."""


class Reply(NamedTuple):
    """The outcome of a task. It has only notes if the client has ended."""

    notes: list[str]
    result: Any = None
    lack: str | None = None
    """See `Observed.lack`."""
    error: FailedError | None = None


class Sources(NamedTuple):
    """The revision of the simulation in an installation."""

    revision: str
    edits: Edits


def installed_sources() -> Sources:
    """Return the sources that a new process runs."""
    return Sources(revision(), active_edits(changed_sources()))


_child_sources = cache(installed_sources)
"""A child keeps the code that it has imported, so it reads the sources for its first task only."""


def with_sources(expected: Sources, work: Callable[[Any], Any], task: object) -> Any:
    """Return a task's result. Raises `MachineError` if the client has other sources."""
    if (found := _child_sources()) == expected:
        return work(task)
    names = {name for name, _ in found.edits.items() ^ expected.edits.items()}
    difference = edits_text(names) if names else "the revision of the simulation"
    line = f"decmesh differs from yours in {difference}; install the same sources on all workers"
    raise MachineError(ExitCode.BAD_INPUT, line)


def result_and_lack(work: Callable[[Any], Any], task: object) -> tuple[Any, str | None]:
    """Return a task's result and its `Observed.lack`. Raises `MachineError`."""
    with machine_checked() as observed:
        try:
            return work(task), observed.lack
        except ScenarioError as error:  # The client has accepted the scenario.
            raise MachineError(ExitCode.BAD_INPUT, one_line(str(error))) from error


class _Child:
    def __init__(self, client: str, work: Callable[[Any], Any]) -> None:
        self.client = client
        self._notes: list[str] = []
        self._pool = LocalPool[Any, Any](
            partial(result_and_lack, work), import_main=False, on_note=self._notes.append
        )

    def run(self, task: object) -> Reply:
        self._notes.clear()
        try:
            results, _ = self._pool.run_tasks(
                [task], lambda _result: None, is_overdue=lambda: self.client in _ended
            )
        except FailedError as error:
            return Reply(self._notes.copy(), error=error)
        return Reply(self._notes.copy(), *(results[0] if results else ()))

    def close(self) -> None:
        self._pool.__exit__()


_lock = threading.Lock()
_idle: dict[_Child, threading.Timer] = {}
_ended: set[str] = set()


def run_task(client: str, work: Callable[[Any], Any], task: object) -> Reply:
    """Run a task of a client in one of its children."""
    if client in _ended:
        return Reply([])
    child = _take(lambda idle: idle.client == client) or _Child(client, work)
    with ExitStack() as stack:
        stack.callback(child.close)
        with machine_checked():  # The child may fail to start.
            reply = child.run(task)
        with _lock:
            if client not in _ended:
                _idle[child] = timer = threading.Timer(
                    IDLE_TIMEOUT_S, _close, [partial(is_, child)]
                )
                timer.daemon = True
                timer.start()
                stack.pop_all()
    return reply


def end_client(client: str) -> None:
    """End the children of a client. A busy one is ended by its own thread, at its next poll."""
    with _lock:
        _ended.add(client)
    _close(lambda idle: idle.client == client)


def _take(selects: Callable[[_Child], bool]) -> _Child | None:
    with _lock:
        if (child := next(filter(selects, _idle), None)) is not None:
            _idle.pop(child).cancel()
        return child


def _close(selects: Callable[[_Child], bool]) -> None:
    while (child := _take(selects)) is not None:
        child.close()
