"""How every process of a rig is stopped: a signal, or the end of the one that started it.

A stop comes as an exception, at whatever the main thread is doing. What must be done whole or not
at all, such as to close a tick and record it, is done `with undisturbed:`; the stop comes after it.
"""

import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from types import FrameType, TracebackType

from protocol.process.exit_codes import ExitCode

STOP_PATIENCE_S = 1.5
"""How long a process may take to close its session before it is ended from within."""


STOPS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
"""Ctrl-C, whoever manages processes, and the end of the terminal."""
AGAIN_S = 0.01
"""After so long a stop that was lost comes again."""
START_PATIENCE_S = 5.0
"""How long opening a session and declaring everything may take: it needs a tenth of a second."""


def _working_folder() -> Path:
    with suppress(OSError):
        return Path.cwd()
    return Path("/")


_FOLDER = _working_folder()
"""Where this process was started."""


class StoppedError(BaseException):
    """The user, or whoever started this process, wants it to end.

    Not an `Exception`, so that nobody who handles those keeps it for himself.
    """


class StopsHeld:
    """Keeps a stop waiting; a context, for the main thread, not to be entered twice."""

    def __init__(self) -> None:
        self._entered = False
        self._stopped = False

    def __enter__(self) -> None:
        self._entered = True

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        stopped, self._entered, self._stopped = self._stopped, False, False
        if stopped and error is None:
            raise StoppedError

    def stop(self) -> None:
        """Raise `StoppedError`, now or when it no longer disturbs."""
        if not self._entered:
            raise StoppedError
        self._stopped = True


signals_deferred = StopsHeld()
"""The one of this process."""


def stop_on_signals() -> None:
    """Turn the first of `STOPS` into a `StoppedError` in the main thread; later ones do nothing.

    A terminal that closes stops what runs in it, unless it was started to outlive it (`nohup`). A
    stop that comes up in what Python calls by itself, where it would be printed and lost, comes
    again.
    """

    def stop(_number: int, _frame: FrameType | None) -> None:
        ignore_signals()
        signals_deferred.stop()

    print_lost = sys.unraisablehook

    def again(lost: "sys.UnraisableHookArgs") -> None:
        if not isinstance(lost.exc_value, StoppedError):
            print_lost(lost)
            return
        _answer_stops(stop)
        later = threading.Timer(AGAIN_S, os.kill, (os.getpid(), signal.SIGTERM))
        later.daemon = True
        later.start()

    sys.unraisablehook = again
    _answer_stops(stop)


def end_at_signal(last_words: Callable[[], None]) -> None:
    """Have the next of `STOPS` end this process at once, after `last_words`.

    For work that loads libraries and computes for long: an exception would come up wherever that is
    at the moment, in what Python calls by itself among others, and be printed there, and lost.
    """

    def end(_number: int, _frame: FrameType | None) -> None:
        ignore_signals()
        try:
            last_words()
            sys.stdout.flush()
            sys.stderr.flush()
        finally:
            os._exit(ExitCode.STOPPED)

    _answer_stops(end)


def _answer_stops(handler: Callable[[int, FrameType | None], None]) -> None:
    outlives_terminal = signal.getsignal(signal.SIGHUP) is signal.SIG_IGN
    for number in STOPS:
        if not (number is signal.SIGHUP and outlives_terminal):
            signal.signal(number, handler)


def ignore_signals() -> None:
    """Close in peace: from here on the process is ending anyway."""
    for number in STOPS:
        signal.signal(number, signal.SIG_IGN)


def stop_at_end_of_input(hear: Callable[[str], None] = lambda _line: None) -> None:
    """End with whoever holds the other end of standard input, however that one ended.

    What that one says meanwhile, line by line, is for `hear`, on another thread.
    """

    def watch() -> None:
        part = b""
        while content := os.read(sys.stdin.fileno(), 1024):
            *lines, part = (part + content).split(b"\n")
            for line in lines:
                hear(line.decode("utf-8", "replace"))
        os.kill(os.getpid(), signal.SIGTERM)
        time.sleep(STOP_PATIENCE_S)
        os._exit(signal.SIGTERM)

    threading.Thread(target=watch, name="lifeline", daemon=True).start()


@contextmanager
def restarted_when_stuck(patience_s: float = START_PATIENCE_S) -> Iterator[None]:
    """Start this process anew if what is done within takes too long, as a watchdog resets a board.

    Zenoh can lock itself up when a link comes up in the middle of a declaration (zenoh-c issue
    1308): rare, but for ever, and no signal ends it.
    """

    def restart() -> None:
        with suppress(OSError):
            os.chdir(_FOLDER)  # A controller may have gone to another.
        print("timed out while joining the network; restarting", file=sys.stderr, flush=True)
        os.execv(sys.executable, sys.orig_argv)  # noqa: S606 - it is this very program

    watchdog = threading.Timer(patience_s, restart)
    watchdog.daemon = True
    watchdog.start()
    try:
        yield
    finally:
        watchdog.cancel()
