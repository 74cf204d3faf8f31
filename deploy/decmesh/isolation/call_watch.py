"""The watch of a pool over the calls of custom code in one worker process.

1. The worker publishes the number of its running call in shared memory, and the pool polls it. A
   run can therefore take any time while its calls return, and so can a constructor.
2. The pool counts only the time between its own polls in which the worker was not suspended.
3. The worker reports its stack from a signal handler in C. That works in any call, even one that
   holds the GIL, and after a segmentation fault.
4. A call is never timed out under a debugger.
"""

import ctypes
import faulthandler
import linecache
import os
import re
import signal
import sys
import traceback
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from multiprocessing import Pipe
from multiprocessing.sharedctypes import RawValue
from pathlib import PurePath
from typing import Any, NamedTuple

from module_agent.custom import calls
from module_agent.custom.user_code import is_installed
from plant_server.process.process_state import is_suspended
from protocol.process.streams import one_line
from protocol.process.suspension import RunningClock

TIMEOUT_S = 60.0
REPEAT_TIMEOUT_S = 2.0
"""The timeout in a search for a function that has hung before. It equals that of C firmware."""
POLL_S = 0.25
STACK_TIMEOUT_S = 5.0
STACK_SIGNAL = signal.SIGURG
"""Programs hardly use it, and a process that has lost its handler ignores it."""
DEBUGGERS = "bdb.py", "pdb.py", "pydevd"
"""The beginnings of their file names."""
_FRAME = re.compile(r'File "(.*)", line (\d+) in (.*)')
_END_OF_CALL = re.compile(r'sandbox\.py", line \d+ in _call\n|\n  \.\.\.\n')
_SANDBOX = str(PurePath(calls.__file__).parent)


class _Published(ctypes.Structure):
    _fields_ = (("call", ctypes.c_uint64), ("is_search", ctypes.c_bool))


class Frame(NamedTuple):
    """A source line of a worker's stack."""

    file: str
    line: int
    function: str

    def __str__(self) -> str:
        place = f"{PurePath(self.file).name}:{self.line} in {self.function}"
        linecache.checkcache(self.file)
        source = linecache.getline(self.file, self.line).strip()
        return one_line(f"{place}: {source}" if source else place)


class WorkerEnd(NamedTuple):
    """The part of a `CallWatch` that the worker inherits."""

    published: Any
    stacks: Any

    def install(self) -> None:
        """Publish the calls of this process, and report its stack on request or in a crash."""
        calls.call_counter.published = self.published
        faulthandler.enable(self.stacks.fileno(), all_threads=False)
        faulthandler.register(STACK_SIGNAL, self.stacks.fileno(), all_threads=False)


@contextmanager
def searching() -> Iterator[None]:
    """Mark a run as one of a search, which provokes a hang again and again to narrow it down."""
    calls.call_counter.published.is_search = True
    try:
        yield
    finally:
        calls.call_counter.published.is_search = False


class CallWatch:
    """The pool's view of the calls in one worker."""

    def __init__(self, hung: set[tuple[str, str]]) -> None:
        """`hung` has the file and name of each function that has hung in a worker of the pool."""
        self._stacks, stacks = Pipe(duplex=False)
        self.worker_end = WorkerEnd(RawValue(_Published), stacks)
        self._hung = hung
        self._call = 0
        self._clock = RunningClock()
        self._waited_s = self._examined_s = 0.0

    def close(self) -> None:
        """Release the pipe."""
        self._stacks.close()

    def hang(self, pid: int) -> str | None:
        """Poll the worker, and describe its call if that has timed out."""
        published = self.worker_end.published
        call = published.call
        if call and call == self._call:
            self._waited_s = self._clock.elapsed_s()
        else:
            self._start_timing(call, pid)
        limits_s = (REPEAT_TIMEOUT_S, TIMEOUT_S) if published.is_search else (TIMEOUT_S,)
        limit_s = max((each for each in limits_s if each <= self._waited_s), default=0.0)
        if limit_s <= self._examined_s or not (limit_s >= TIMEOUT_S or self._hung):
            return None
        stack, self._examined_s = self._stack(pid), limit_s
        if _is_debugged() or _has_debugger(frame.file for frame in stack):
            self._start_timing(call, pid)
            return None
        frame = _custom_frame(stack)
        function = (frame.file, frame.function) if frame else ("", "")
        if published.call != call or not (limit_s >= TIMEOUT_S or function in self._hung):
            return None
        self._hung.add(function)
        again = "" if limit_s >= TIMEOUT_S else " again"
        return f"custom code hung{again}: a call did not return within {limit_s:g} s{_at(frame)}"

    def stuck_call(self, pid: int) -> str | None:
        """Describe a call that is slow but has not timed out, if there is one."""
        if self._waited_s < REPEAT_TIMEOUT_S or self.worker_end.published.call != self._call:
            return None
        place = _at(_custom_frame(self._stack(pid)))
        return f"a call of custom code did not return within {self._waited_s:.0f} s{place}"

    def crash_place(self) -> str:
        """Return ", at" and the source line of the custom code in which the worker has crashed."""
        return _at(_custom_frame(_frames(self._read(0.0))))

    def _start_timing(self, call: int, pid: int) -> None:
        self._call, self._waited_s, self._examined_s = call, 0.0, 0.0
        self._clock = RunningClock(2.0 * POLL_S, lambda: is_suspended(pid))

    def _stack(self, pid: int) -> list[Frame]:
        self._read(0.0)  # The rest of an earlier stack.
        os.kill(pid, STACK_SIGNAL)
        text = ""
        while not _END_OF_CALL.search(text) and (part := self._read(STACK_TIMEOUT_S)):
            text += part
        return _frames(text)

    def _read(self, timeout_s: float) -> str:
        if not self._stacks.poll(timeout_s):
            return ""
        return os.read(self._stacks.fileno(), 1 << 16).decode("ascii", "replace")


def _frames(text: str) -> list[Frame]:
    """Parse a stack of `faulthandler`, which is innermost first and escapes all but ASCII."""

    def unescaped(name: str) -> str:
        with suppress(UnicodeError):
            return name.encode().decode("unicode_escape")
        return name

    return [
        Frame(unescaped(file), int(line), unescaped(function))
        for file, line, function in _FRAME.findall(text)
    ]


def _custom_frame(stack: list[Frame]) -> Frame | None:
    """Return the innermost frame of the user's files, or else the one that the sandbox called."""
    depth = next((i for i, frame in enumerate(stack) if frame.file.startswith(_SANDBOX)), None)
    inner = [frame for frame in stack[:depth] if not frame.file.startswith("<")]
    own = (frame for frame in inner if not is_installed(frame.file))
    return next(own, inner[-1] if inner else None)


def _at(frame: Frame | None) -> str:
    return f", at {frame}" if frame else ""


def _is_debugged() -> bool:
    """Return whether this process runs under a debugger, which may have attached to its workers."""
    files = (frame.f_code.co_filename for frame, _ in traceback.walk_stack(None))
    return calls.is_traced() or "pydevd" in sys.modules or _has_debugger(files)


def _has_debugger(files: Iterable[str]) -> bool:
    return any(PurePath(file).name.startswith(DEBUGGERS) for file in files)
