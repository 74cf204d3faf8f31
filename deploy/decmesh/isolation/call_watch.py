"""The watch of a pool over the calls of custom code in one worker process.

1. The worker publishes the number of its running call in shared memory, and the pool polls it. A
   run can therefore take any time while its calls return. An import with its constructor is one
   call, with a longer timeout.
2. The pool counts only the time between its own polls in which the worker was not suspended.
3. The worker reports its stack from a signal handler in C. That works in any call, even one that
   holds the GIL, and after a segmentation fault.
4. A call is never timed out under a debugger.
5. A shorter timeout needs all of this evidence: the class has hung with the same parameters, at the
   same lines; none of its calls that returned came near that time; and the host is not the cause
   (`service_clock`).
"""

import ctypes
import faulthandler
import linecache
import os
import re
import signal
import sys
import traceback
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from itertools import takewhile
from math import ceil
from multiprocessing import Pipe
from multiprocessing.sharedctypes import RawValue
from pathlib import PurePath
from typing import Any, NamedTuple

from decmesh.isolation.service_clock import ServiceClock
from module_agent.custom import calls
from module_agent.custom.calls import START_TIMEOUT_S
from module_agent.custom.user_code import is_installed
from plant_server.process.process_state import is_suspended
from protocol.process.streams import one_line
from protocol.process.suspension import RunningClock

TIMEOUT_S = 60.0
REPEAT_TIMEOUT_S = 5.0
SEARCH_TIMEOUT_S = 2.0
"""The `REPEAT_TIMEOUT_S` of a search. It equals the timeout of C firmware."""
SLOW_CALL_MARGIN = 10.0
"""A shortened timeout is at least this multiple of the longest call that has returned."""
HUNG_STACKS = 20
"""The samples of a hung call's stack, which find the lines of an endless loop."""
POLL_S = 0.25
STACK_TIMEOUT_S = 5.0
STACK_GAP_S = 0.002
STACK_SIGNAL = signal.SIGURG
"""Programs hardly use it, and a process that has lost its handler ignores it."""
DEBUGGERS = "bdb.py", "pdb.py", "pydevd"
"""The beginnings of their file names."""
_FRAME = re.compile(r'File "(.*)", line (\d+) in (.*)')
_END_OF_CALL = re.compile(r'sandbox\.py", line \d+ in (_call|__init__)\n|\n  \.\.\.\n')
_STACK_HEADER = "(most recent call first)"
_SANDBOX = str(PurePath(calls.__file__).parent)


class _Published(ctypes.Structure):
    _fields_ = (
        ("call", ctypes.c_uint64),
        ("code", ctypes.c_int64),
        ("is_search", ctypes.c_bool),
        ("is_baseline", ctypes.c_bool),
    )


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


@dataclass
class _History:
    """The calls of one class with one set of parameters, or its constructors."""

    longest_s: float = 0.0
    hung_at: set[tuple[Frame, ...]] = field(default_factory=set)


class Hangs:
    """The observations that the watches of a pool share."""

    def __init__(self) -> None:
        self.by_code: defaultdict[int, _History] = defaultdict(_History)
        self.functions: set[tuple[str, str]] = set()
        """The file and name of each function that has hung."""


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

    def __init__(self, hangs: Hangs) -> None:
        self._stacks, stacks = Pipe(duplex=False)
        self.worker_end = WorkerEnd(RawValue(_Published), stacks)
        self._hangs = hangs
        self._call = self._code = 0
        self._service: ServiceClock | None = None
        self._clock = RunningClock()
        self._waited_s = self._examined_s = 0.0

    def close(self) -> None:
        """Release the pipe."""
        self._stacks.close()

    def hang(self, pid: int) -> str | None:
        """Poll the worker, and describe its call if that has timed out."""
        published = self.worker_end.published
        call = published.call
        if not call or call != self._call:
            history = self._hangs.by_code[self._code]
            history.longest_s = max(history.longest_s, self._waited_s)
            self._start_timing(call, pid)
            return None
        self._waited_s, self._code = self._clock.elapsed_s(), published.code
        history, is_start = self._hangs.by_code[self._code], self._code < 0
        limit_s = START_TIMEOUT_S if is_start else TIMEOUT_S
        if is_early := self._waited_s < limit_s:
            limit_s = max(self._repeat_timeout_s(), SLOW_CALL_MARGIN * history.longest_s)
            if not (history.hung_at and self._is_due(pid, limit_s)):
                return None
        stack = self._stack(pid)
        if _is_debugged() or _has_debugger(frame.file for frame in stack):
            self._start_timing(call, pid)
            return None
        if published.call != call or (is_early and _custom_frames(stack) not in history.hung_at):
            return None
        samples = range(HUNG_STACKS if stack and not is_early else 0)
        others = takewhile(bool, (self._stack(pid) for _ in samples if published.call == call))
        history.hung_at.update(map(_custom_frames, (stack, *others)))
        frame = _custom_frame(stack)
        self._hangs.functions.add((frame.file, frame.function) if frame else ("", ""))
        hung = "custom code hung again" if is_early else "custom code hung"
        what = "its import or constructor" if is_start else "a call"
        return f"{hung}: {what} did not return within {limit_s:.3g} s{self._place(frame)}"

    def stuck_call(self, pid: int) -> str | None:
        """Describe a call that is slow but has not timed out, if there is one."""
        if self._waited_s < SEARCH_TIMEOUT_S or self.worker_end.published.call != self._call:
            return None
        place = self._place(_custom_frame(self._stack(pid)))
        return f"a call of custom code did not return within {self._waited_s:.0f} s{place}"

    def crash_place(self) -> str:
        """Return ", at" and the source line of the custom code in which the worker has crashed."""
        return self._place(_custom_frame(_frames(self._read(0.0))))

    def _place(self, frame: Frame | None) -> str:
        is_baseline: bool = self.worker_end.published.is_baseline
        return ", in the baseline" * is_baseline + (f", at {frame}" if frame else "")

    def _repeat_timeout_s(self) -> float:
        if self._code < 0:
            return TIMEOUT_S
        return SEARCH_TIMEOUT_S if self.worker_end.published.is_search else REPEAT_TIMEOUT_S

    def _is_due(self, pid: int, interval_s: float) -> bool:
        """Return whether the call has had another interval, without its waits for the host."""
        self._service = self._service or ServiceClock(pid)
        served_s = self._service.served_s(self._waited_s)
        if is_due := served_s >= self._examined_s + interval_s:
            self._examined_s = served_s
        return is_due

    def _start_timing(self, call: int, pid: int) -> None:
        self._service = None
        self._call, self._waited_s, self._examined_s = call, 0.0, 0.0
        self._clock = RunningClock(2.0 * POLL_S, lambda: is_suspended(pid))

    def _stack(self, pid: int) -> list[Frame]:
        """Request the stack until it comes, as the worker ignores a request while it writes one."""
        while self._read(STACK_GAP_S):  # The rest of an earlier stack.
            pass
        text = ""
        for _ in range(ceil(STACK_TIMEOUT_S / POLL_S)):
            os.kill(pid, STACK_SIGNAL)
            while part := self._read(POLL_S):
                text += part
                if stack := next(filter(_END_OF_CALL.search, text.split(_STACK_HEADER)[1:]), None):
                    return _frames(stack)
        return _frames(text.rpartition(_STACK_HEADER)[2])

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


def _custom_frames(stack: list[Frame]) -> tuple[Frame, ...]:
    """Return the frames of the user's files, or else the one that the sandbox called."""
    depth = next((i for i, frame in enumerate(stack) if frame.file.startswith(_SANDBOX)), None)
    inner = [frame for frame in stack[:depth] if not frame.file.startswith("<")]
    return tuple([frame for frame in inner if not is_installed(frame.file)] or inner[-1:])


def _custom_frame(stack: list[Frame]) -> Frame | None:
    return next(iter(_custom_frames(stack)), None)


def _is_debugged() -> bool:
    """Return whether this process runs under a debugger, which may have attached to its workers."""
    files = (frame.f_code.co_filename for frame, _ in traceback.walk_stack(None))
    return calls.is_traced() or "pydevd" in sys.modules or _has_debugger(files)


def _has_debugger(files: Iterable[str]) -> bool:
    return any(PurePath(file).name.startswith(DEBUGGERS) for file in files)
