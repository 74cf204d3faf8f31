"""The files that custom Python code opens for writing, which are flushed after each of its calls.

No later moment is safe. An unplug kills the board's process, a worker is killed at its end, and
the garbage collector may close a descriptor before the buffer above it.

1. Only regular files are flushed. A pipe can block, and its reader may leave at any time.
2. Only the process that opened a file flushes it. A fork would write the same buffer again.
3. The files of other threads are left alone, because they may be the calling script's.
4. A compressor keeps its buffer, because each flush would enlarge its output.
"""

import builtins
import io
import os
import stat
from collections.abc import Callable
from contextvars import ContextVar
from functools import update_wrapper
from typing import Any, TypeVar
from weakref import ref

T = TypeVar("T")
_Files = dict[ref[Any], int]
"""Each file, and the process that opened it."""
_CALL_FILES: ContextVar[_Files | None] = ContextVar("call_files", default=None)
"""The files of the call that this thread is running."""


class _RecordingOpen:
    """Replaces `open` during a call. Like `open`, and unlike a function, it binds to no instance.

    A module that is imported during a call may keep it, so it belongs to no board.
    """

    def __init__(self, original: Callable[..., Any]) -> None:
        update_wrapper(self, original, updated=())
        self.original = original

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        file = self.original(*arguments, **options)
        if (files := _CALL_FILES.get()) is not None and is_buffered_on_disk(file):
            files[ref(file, lambda dropped: files.pop(dropped, None))] = os.getpid()
        return file


class WrittenFiles:
    """The open files of one board. A file that its code has closed or dropped is forgotten."""

    def __init__(self) -> None:
        self._files: _Files = {}
        self._opens = _RecordingOpen(builtins.open), _RecordingOpen(io.open)

    def call(self, function: Callable[..., T], arguments: tuple[Any, ...]) -> T:
        """Call a function, and then flush all files that it has opened so far. Raises OSError.

        The caller must hold `IMPORT_STATE_LOCK`, as `open` is replaced for the whole process.
        """
        previous, previous_io, (builtin_open, io_open) = builtins.open, io.open, self._opens
        if builtin_open.original is not previous or io_open.original is not previous_io:
            self._opens = _RecordingOpen(previous), _RecordingOpen(previous_io)
            builtin_open, io_open = self._opens
        token = _CALL_FILES.set(self._files)
        try:
            builtins.open, io.open = builtin_open, io_open
            result = function(*arguments)
        finally:
            _CALL_FILES.reset(token)
            if builtins.open is builtin_open:  # Otherwise the code has replaced it for good.
                builtins.open = previous
            if io.open is io_open:
                io.open = previous_io
            error = self._flush() if self._files else None
        if error is not None:  # The function's own exception takes precedence.
            raise error
        return result

    def _flush(self) -> OSError | None:
        """Flush every file, and return the first error."""
        first, process = None, os.getpid()
        for key, opener in self._files.copy().items():
            if opener == process and (file := key()) is not None:
                try:
                    file.flush()
                except ValueError:  # It was closed or detached.
                    self._files.pop(key, None)
                except OSError as error:
                    error.filename = file.name
                    first = first or error
        return first


def is_buffered_on_disk(file: object) -> bool:
    """Return whether an object is an open buffer for writing directly to a regular file."""
    try:
        buffer = file.buffer if type(file) is io.TextIOWrapper else file
        return (
            (type(buffer) is io.BufferedWriter or type(buffer) is io.BufferedRandom)
            and type(buffer.raw) is io.FileIO
            and stat.S_ISREG(os.fstat(buffer.fileno()).st_mode)
        )
    except (ValueError, OSError):  # It was closed or detached.
        return False
