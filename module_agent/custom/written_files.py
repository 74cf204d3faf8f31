"""The files that custom Python code opens for writing, which are flushed after each of its calls.

No later moment is safe. An unplug kills the board's process, a worker is killed at its end, and
the garbage collector may close a descriptor before the buffer above it.
"""

import builtins
import io
from collections.abc import Callable
from typing import Any, TypeVar
from weakref import ref

T = TypeVar("T")


class WrittenFiles:
    """The open files of one class. A file that its code has closed or dropped is forgotten."""

    def __init__(self) -> None:
        self._files: list[ref[Any]] = []

    def call(self, function: Callable[..., T], *arguments: Any) -> T:
        """Call a function, and then flush all files that it has opened so far. Raises OSError."""
        previous = builtins.open, io.open

        def recording_open(*given: Any, **options: Any) -> Any:
            if (file := previous[0](*given, **options)).writable():
                self._files.append(ref(file))
            return file

        builtins.open = io.open = recording_open
        try:
            return function(*arguments)
        finally:
            builtins.open, io.open = previous
            if self._files:
                self._flush()

    def _flush(self) -> None:
        files = [file for each in self._files if (file := each()) is not None and _is_open(file)]
        self._files = list(map(ref, files))
        for file in files:
            file.flush()


def _is_open(file: Any) -> bool:
    try:
        return not file.closed
    except ValueError:  # Its buffer was detached.
        return False
