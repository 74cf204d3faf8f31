"""Many independent pieces of work on all cores; one that is stopped keeps what is done.

Rule 1: a piece of work is a value, its result another, so what comes out does not depend on how
        many cores there were, or on who was first.
Rule 2: no worker outlives this process, and none is waited for in vain.
Rule 3: a worker that is killed is replaced, and its piece is done again. A piece that several die
        of, or that ends a worker by itself, is given up.
"""

import os
import signal
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from itertools import chain, islice
from multiprocessing import get_context, parent_process, resource_tracker
from multiprocessing.connection import Connection, wait
from multiprocessing.context import SpawnProcess
from threading import Thread
from typing import Any, Generic, Protocol, Self, TypeVar

from decmesh.failure import FailedError
from decmesh.launch import machine
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import StoppedError

Work = TypeVar("Work")
Result = TypeVar("Result")
DEATHS_MAX = 3
"""So many workers die of one piece before it is given up."""


class LostWorkError(FailedError):
    """A piece of work that ends whoever does it."""

    def __init__(self, code: int | None = None) -> None:
        """`code`: the exit code of the last who died of it, if that is known."""
        ended = "ended" if code is None else f"ended with code {code}"
        line = f"a worker {ended}; if there is no traceback above, it may have run out of memory"
        super().__init__(ExitCode.FAILED, line)


def insist(_piece: object, error: LostWorkError) -> Any:
    """Do not go on without the result of a piece. Raises `LostWorkError`."""
    raise error


class WorkerPool(Protocol[Work, Result]):
    """Somebody who does pieces of one kind of work. A context: on leaving it, all are sent home."""

    def __enter__(self) -> Self: ...

    def __exit__(self, *_error: object) -> None: ...

    def do(
        self,
        pieces: Iterable[Work],
        on_result: Callable[[Result], object],
        given_up: Callable[[Work, LostWorkError], Result] = insist,
    ) -> tuple[list[Result], bool]:
        """Do all pieces; return the results as they came, and whether they are all there.

        They are not when a `StoppedError` comes up meanwhile. `on_result` is called with each.
        Pieces are taken when there is somebody to do them. `given_up` says what stands for one that
        cannot be done; else `LostWorkError` is raised.
        """
        ...


class LocalPool(Generic[Work, Result]):
    """A process on each core of this machine, for as long as there is something to do."""

    def __init__(self, work: Callable[[Work], Result]) -> None:
        self._work = work
        self._workers: dict[Any, SpawnProcess] = {}
        self._idle: list[Any] = []
        self._busy: dict[Any, tuple[Work, int]] = {}
        """By connection: the piece, and how many have died of it before."""
        self._most = machine.cores()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        for connection, worker in self._workers.items():
            worker.terminate()
            worker.join()
            connection.close()

    def do(
        self,
        pieces: Iterable[Work],
        on_result: Callable[[Result], object],
        given_up: Callable[[Work, LostWorkError], Result] = insist,
    ) -> tuple[list[Result], bool]:
        """Do all pieces; see `WorkerPool.do`."""
        results: list[Result] = []
        todo = ((piece, 0) for piece in pieces)
        again: list[tuple[Work, int]] = []
        try:
            while True:
                room = self._most - len(self._busy)
                for piece, deaths in islice(chain(_taken(again), todo), room):
                    self._give(piece, deaths)
                if not self._busy:
                    return results, True
                for piece, deaths, answer in self._answers():
                    if not isinstance(answer, LostWorkError):
                        results.append(answer)
                    elif deaths < DEATHS_MAX:
                        again.append((piece, deaths))
                        continue
                    else:
                        results.append(given_up(piece, answer))
                    on_result(results[-1])
        except StoppedError:
            return results, False

    def _give(self, piece: Work, deaths: int) -> None:
        """Have a piece done by somebody who has nothing to do, or is new."""
        connection = self._idle.pop() if self._idle else self._hire()
        self._busy[connection] = piece, deaths
        with suppress(BrokenPipeError):  # It has died, and will be found.
            connection.send(piece)

    def _answers(self) -> Iterator[tuple[Work, int, Result | LostWorkError]]:
        """Wait until somebody is done: pieces, how many have died of each, and results."""
        ready: list[Any] = wait(list(self._busy))
        for connection in ready:
            piece, deaths = self._busy.pop(connection)
            try:
                answer = connection.recv()
                self._idle.append(connection)
            except (EOFError, ConnectionResetError):
                worker = self._workers.pop(connection)
                worker.join()
                connection.close()
                answer = LostWorkError(worker.exitcode)
                killed = worker.exitcode is not None and worker.exitcode < 0
                deaths = deaths + 1 if killed else DEATHS_MAX
            yield piece, deaths, answer

    def _hire(self) -> Any:
        resource_tracker.ensure_running()  # Its start lets interrupts through again.
        context = get_context("spawn")
        ours, theirs = context.Pipe()
        worker = context.Process(target=_serve, args=(self._work, theirs), daemon=True)
        with interrupts_held():
            worker.start()
        theirs.close()
        self._workers[ours] = worker
        return ours


def _taken(pieces: list[Work]) -> Iterator[Work]:
    """Take pieces off a list, as many as are wanted."""
    while pieces:
        yield pieces.pop()


def _serve(work: Callable[[Any], Any], connection: "Connection[Any, Any]") -> None:
    """Do one piece after the other, until this worker is ended; end with the parent."""
    parent = parent_process()
    assert parent is not None

    def watch() -> None:
        parent.join()
        os._exit(ExitCode.STOPPED)

    Thread(target=watch, daemon=True).start()
    while True:
        connection.send(work(connection.recv()))


@contextmanager
def interrupts_held() -> Iterator[None]:
    """Start processes that never see a Ctrl-C: it is their parent's to answer, from the first."""
    before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)
