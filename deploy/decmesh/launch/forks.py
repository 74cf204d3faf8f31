"""Work that forks of this process do meanwhile, or pieces of work divided among them.

A fork has all that is loaded here.

Rule 1: what comes out does not depend on how many processes there were, or on who did which piece.
Rule 2: what no fork came back with is done here, so a fork that is killed costs time alone.
Rule 3: to be called where there is one thread: a fork has no other, nor what those have locked.
"""

import marshal
import os
import signal
import struct
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from itertools import islice
from multiprocessing import get_all_start_methods, get_context
from multiprocessing.connection import Connection
from typing import Any, TypeVar

from decmesh.launch.workers import interrupts_held

Result = TypeVar("Result")
_NUMBER = struct.Struct("<I")
ENDING_S = 0.05
"""How long a thread may take to end that was asked to."""
BATCH_ITEMS, BATCHES_AHEAD_MAX = 1, 16
PIECES_MAX = 4096
"""As many numbers as a pipe holds until somebody reads them, and a few less."""


def divided(work: Callable[[int], Result], pieces: int, processes: int) -> list[Result]:
    """Do the pieces 0 ... `pieces` - 1, whoever is free the next; return their results in order."""
    forks = min(processes, pieces) - 1 if _can_fork() and pieces <= PIECES_MAX else 0
    if forks < 1:
        return [work(piece) for piece in range(pieces)]
    reading, writing = os.pipe()
    os.write(writing, b"".join(map(_NUMBER.pack, range(pieces))))
    os.close(writing)
    started = []
    found: dict[int, Result] = {}
    try:
        started += [_start(partial(_done, work, reading)) for _ in range(forks)]
        found |= _done(work, reading)
        for connection, _process in started:
            with suppress(EOFError, OSError):
                found |= connection.recv()
    finally:
        os.close(reading)
        for connection, process in started:
            _end(connection, process)
    return [found[piece] if piece in found else work(piece) for piece in range(pieces)]


@contextmanager
def made_ahead(work: Callable[[], Iterator[Result]], processes: int) -> Iterator[Iterator[Result]]:
    """Let a fork make items before they are asked for, some thousands at most.

    They are of Python's own types. What a fork raises is raised by the work done here.
    """
    started = None
    if processes > 1 and _can_fork():
        with suppress(OSError):
            started = _start(work, _stream)
    if started is None:
        yield work()
        return
    try:
        yield _received(work, started[0])
    finally:
        _end(*started)


def _stream(work: Callable[[], Iterator[Any]], connection: "Connection[Any, Any]") -> None:
    """Send items in batches, and an empty one after the last. A thread waits for the reader."""
    items, sent = work(), deque[Future[None]]()
    with ThreadPoolExecutor(1) as sender:
        batch = [None]
        while batch:
            batch = list(islice(items, BATCH_ITEMS))
            sent.append(sender.submit(connection.send_bytes, marshal.dumps(batch)))
            if len(sent) > BATCHES_AHEAD_MAX or sent[0].done():
                sent.popleft().result()


def _received(
    work: Callable[[], Iterator[Result]], connection: "Connection[Any, Any]"
) -> Iterator[Result]:
    count = 0
    with suppress(EOFError, OSError):
        while batch := marshal.loads(connection.recv_bytes()):  # noqa: S302 - from our own fork
            count += len(batch)
            yield from batch
        return
    yield from islice(work(), count, None)


def _send(work: Callable[[], Any], connection: "Connection[Any, Any]") -> None:
    connection.send(work())


def _can_fork() -> bool:
    """Whether there is one thread; one that was asked to end, as by a status line, may do so."""
    until_s = time.monotonic() + ENDING_S
    while threading.active_count() > 1 and time.monotonic() < until_s:
        time.sleep(ENDING_S / 50)
    return threading.active_count() == 1 and "fork" in get_all_start_methods()


def _start(work: Callable[[], Any], send: Callable[..., None] = _send) -> tuple[Any, Any]:
    context = get_context("fork")
    ours, theirs = context.Pipe()
    process = context.Process(target=_serve, args=(partial(send, work, theirs), ours), daemon=True)
    with interrupts_held():
        process.start()
    theirs.close()
    return ours, process


def _end(connection: "Connection[Any, Any]", process: Any) -> None:
    process.kill()
    process.join()
    connection.close()


def _serve(send: Callable[[], None], parents_end: "Connection[Any, Any]") -> None:
    """Send what comes of it, if anything does; an interrupt is the parent's to answer."""
    parents_end.close()  # Else it would wait for ever to be read by a parent that is gone.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_DFL)
    with suppress(Exception):  # The parent finds out by doing it again.
        send()


def _done(work: Callable[[int], Result], queue: int) -> dict[int, Result]:
    """Do what is next until nothing is left."""
    return {piece: work(piece) for piece in _queued(queue)}


def _queued(queue: int) -> Iterator[int]:
    """Numbers that nobody else has taken; a read of so few bytes is whole."""
    while number := os.read(queue, _NUMBER.size):
        yield _NUMBER.unpack(number)[0]
