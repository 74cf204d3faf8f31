"""Protection of the files that custom code has written, while that code runs a second time.

1. A file that exists is copied to a temporary folder before its first change. From then on, its
   path leads to the copy. The original is never touched, so the process may be killed at any time.
2. New files and folders are created as usual, because they replace nothing.
3. A folder that exists is not removed, and may be created again. No other such folder takes its
   place. In a scratch copy, `shutil.rmtree` acts as usual.
4. `logging` writes to no file, because the handlers of the first run outlive it.
5. A symbolic link holds no data, so it is removed and renamed as usual. Rule 1 covers its target.
6. If another program rewrites a file whose copy was removed, its path leads to the original again.
7. With a scratch copy, the run's FIFOs lead to the null device, so that no reader is fed twice.
   A program starts there only if the code takes its output, as a reading `popen` does in C.

This replaces the functions of Python that take paths, and `runner_files` those of a host library.
It reaches neither other programs nor native modules, nor the threads that were running before.
"""

import builtins
import gc
import io
import logging
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from functools import partial, wraps
from pathlib import Path
from tempfile import mkdtemp
from typing import Any

from protocol.process.runner_files import RUNNER_FOLDERS

COPIES_PREFIX = "decmesh-copies-"
DEVICE_FOLDERS = "/dev/", "/proc/", "/sys/"
WITHHELD = "withheld"
"""The mark among the copies that `runner_files.c` makes too."""
_UNREAD_OUTPUTS = {None, subprocess.DEVNULL, subprocess.STDOUT}
_Function = Callable[..., Any]
IS_OWN_READ = ContextVar("is_own_read", default=False)
ON_OPEN: ContextVar[Callable[[Path], None] | None] = ContextVar("on_open", default=None)
"""It receives each file that the Python code of a block opens."""
_CURRENT: ContextVar[_Copies] = ContextVar("copies")


@contextmanager
def own_reads() -> Iterator[None]:
    """Keep the files that the block reads from counting as inputs of custom code."""
    with IS_OWN_READ.set(True):
        yield


class _Copies:
    """The copies of one `protected_files` block."""

    def __init__(self, scratch: Path | None) -> None:
        self._scratch = scratch
        self._spared: set[Path] = set()
        """The folders that the code takes for removed."""
        self.folder: str | None = None
        self._copies: dict[str, str] = {}
        self._modified_ns: dict[str, int] = {}
        self._created: set[str] = set()
        self._other_threads = set(threading.enumerate()) - {threading.current_thread()}
        self._inside = threading.local()
        self.has_ended = False

    def applies(self) -> bool:
        """Return whether the calling thread runs the code of the block."""
        return not self.has_ended and threading.current_thread() not in self._other_threads

    def redirected(self, function: _Function, redirect: _Function) -> _Function:
        """Wrap a function. A library that keeps the wrapper gets the original after the block."""

        @wraps(function)
        def wrapper(*arguments: Any, **options: Any) -> Any:
            is_exempt = (
                not self.applies()
                or vars(self._inside)
                or not arguments
                or not isinstance(arguments[0], str | bytes | os.PathLike)
                or any(name.endswith("dir_fd") and fd is not None for name, fd in options.items())
            )
            if is_exempt:
                return function(*arguments, **options)
            self._inside.active = True
            try:
                return redirect(function, *arguments, **options)
            finally:
                del self._inside.active

        return wrapper

    def open_file(self, function: _Function, file: Any, *rest: Any, **options: Any) -> Any:
        """Redirect `open` by its opener, so that the file keeps its name."""
        custom = options.pop("opener", None)
        opener = partial(self._call_opener, custom) if custom else partial(os.open, mode=0o666)
        return function(file, *rest, **options, opener=partial(self.open_fd, opener))

    def _call_opener(self, opener: _Function, path: Any, flags: int) -> Any:
        """Redirect the calls of a custom opener. That of `tempfile` creates another path."""
        del self._inside.active
        try:
            return opener(path, flags)
        finally:
            self._inside.active = True

    def open_fd(
        self, function: _Function, path: Any, flags: int, *rest: Any, **options: Any
    ) -> Any:
        """Redirect `os.open`."""
        _report_open(path)
        if self._is_old_fifo(path) and self._withhold():
            return function(os.devnull, flags, *rest, **options)
        if not flags & (os.O_WRONLY | os.O_RDWR):
            return self.read(function, path, flags, *rest, **options)
        is_replaced = flags & os.O_CREAT and flags & (os.O_TRUNC | os.O_EXCL)
        return function(self._writable(path, copied=not is_replaced), flags, *rest, **options)

    def read(self, function: _Function, path: Any, *rest: Any, **options: Any) -> Any:
        """Redirect a function that only reads a path."""
        if self._copies and (options.get("follow_symlinks", True) or not _is_link(path)):
            path = self._copy_of(_real(path)) or path
        return function(path, *rest, **options)

    def change(self, function: _Function, path: Any, *rest: Any, **options: Any) -> Any:
        """Redirect a function that changes a file."""
        _report_open(path)
        return function(self._writable(path), *rest, **options)

    def remove(self, function: _Function, path: Any, **options: Any) -> Any:
        """Redirect the removal of a file."""
        return function(path if _is_link(path) else self._writable(path), **options)

    def move(self, function: _Function, source: Any, target: Any, **options: Any) -> Any:
        """Redirect a rename. A copy may be on another file system."""
        place = Path(_real(target))  # `shutil.move` aims below a folder that it finds.
        if self._spared & {place, place.parent} and self._is_old_folder(source):
            self._spared.add(Path(_real(source)))
            return None
        if _is_link(source):
            paths = source, target if _is_link(target) else self._writable(target, copied=False)
        else:
            paths = self._writable(source), self._writable(target, copied=False)
        return function(*paths, **options) if paths == (source, target) else shutil.move(*paths)

    def make_folder(self, function: _Function, path: Any, *rest: Any, **options: Any) -> None:
        """Redirect `os.mkdir`."""
        if (real := _real(path)) in self._created or not Path(real).is_dir():
            function(path, *rest, **options)
            self._created.add(real)

    def remove_folder(self, function: _Function, path: Any, *rest: Any, **options: Any) -> None:
        """Redirect the removal of a folder."""
        if self._is_new(real := _real(path)) or not Path(real).is_dir():
            function(path, *rest, **options)
        else:
            self._spared.add(Path(real))

    def remove_tree(self, function: _Function, path: Any, *rest: Any, **options: Any) -> None:
        """Redirect `shutil.rmtree`. A folder that stays loses its symbolic links."""
        if self._scratch in Path(_real(path)).parents:
            function(path, *rest, **options)
            return
        self.remove_folder(function, path, *rest, **options)
        if not _is_link(path):
            for link in list(filter(_is_link, Path(_real(path)).rglob("*"))):
                with suppress(OSError):
                    link.unlink()

    def log(self, function: _Function, handler: Any, record: Any) -> Any:
        """Redirect a record of `logging.FileHandler`."""
        return self.applies() or function(handler, record)

    def run_command(self, function: _Function, command: Any) -> Any:
        """Redirect `os.system`."""
        return function(":" if self._withhold() else command)

    def start(self, function: _Function, process: Any, args: Any, *rest: Any, **given: Any) -> Any:
        """Redirect the constructor of `Popen`. The stand-in for a plotter must take its input."""
        is_unread = {given.get("stdout"), given.get("stderr")} <= _UNREAD_OUTPUTS and not rest
        if is_unread and self.applies() and self._withhold():
            args = "cat >/dev/null" if given.get("stdin") == subprocess.PIPE else ":"
            given |= {"shell": True, "executable": None}
        return function(process, args, *rest, **given)

    def runner_folders(self) -> tuple[Path, Path | None]:
        """Return the folders of `RUNNER_FOLDERS`. A scratch copy is removed even after a kill."""
        return (self._scratch or self._own_folder()) / ".decmesh-c-files", self._scratch

    def has_interfered(self) -> bool:
        """Return whether a listing, or a function that is not redirected, may contradict the code.

        Python creates new files as usual, so only its removals and renames can have that effect.
        """
        has_removed = not all(Path(copy).exists() for copy in self._copies.values())
        return has_removed or bool(self._spared) or self.runner_folders()[0].exists()

    def _own_folder(self) -> Path:
        if self.folder is None:
            self.folder = mkdtemp(prefix=COPIES_PREFIX)
            self._created.add(_real(self.folder))  # A custom opener must not copy a copy.
        return Path(self.folder)

    def _withhold(self) -> bool:
        """Return whether rule 7 applies, and leave its mark."""
        if self._scratch is not None:
            (self.runner_folders()[0] / WITHHELD).mkdir(parents=True, exist_ok=True)
        return self._scratch is not None

    def _is_old_fifo(self, path: Any) -> bool:
        if not Path(real := _real(path)).is_fifo():
            return False
        return not (self._is_new(real) or self._scratch in Path(real).parents)

    def _is_old_folder(self, path: Any) -> bool:
        return not (_is_link(path) or self._is_new(real := _real(path))) and Path(real).is_dir()

    def _is_new(self, real: str) -> bool:
        return not self._created.isdisjoint([real, *map(str, Path(real).parents)])

    def _copy_of(self, real: str) -> str | None:
        copy = self._copies.get(real)
        with suppress(OSError):
            is_removed = copy is not None and not Path(copy).exists()
            if is_removed and Path(real).stat().st_mtime_ns != self._modified_ns[real]:
                return None
        return copy

    def _writable(self, path: Any, *, copied: bool = True) -> Any:
        """Return the path to change instead of `path`."""
        if known := self._copy_of(real := _real(path)):
            return known
        if not Path(real).exists():
            self._created.add(real)
        if self._is_new(real) or not Path(real).is_file() or real.startswith(DEVICE_FOLDERS):
            return path
        copy = self._copies.get(real) or str(self._own_folder() / str(len(self._copies)))
        if copied:
            with own_reads():
                shutil.copy(real, copy)
        self._copies[real], self._modified_ns[real] = copy, Path(real).stat().st_mtime_ns
        return copy


@contextmanager
def protected_files(scratch: Path | None = None) -> Iterator[None]:
    """Keep the Python and C code in the block from changing or removing existing files."""
    gc.collect()  # The controllers of the first run may write their files when they are freed.
    copies = _Copies(scratch)
    with _CURRENT.set(copies), RUNNER_FOLDERS.set(copies.runner_folders), ExitStack() as stack:
        stack.enter_context(_wrapped_method(logging.FileHandler, "handle", copies.log))
        stack.enter_context(_wrapped_method(subprocess.Popen, "__init__", copies.start))
        for table, name, redirect in _redirects(copies):
            if name in table:
                stack.callback(table.__setitem__, name, table[name])
                table[name] = copies.redirected(table[name], redirect)
        try:
            yield
        finally:
            gc.collect()  # And so may those of this block.
            copies.has_ended = True
            if copies.folder is not None:
                shutil.rmtree(copies.folder, ignore_errors=True)


def has_interfered() -> bool:
    """Return whether the enclosing `protected_files` may have made its code fail."""
    return (copies := _CURRENT.get(None)) is not None and copies.has_interfered()


def has_withheld() -> bool:
    """Return whether it has kept the code from a FIFO or a command, as in a scratch copy."""
    return (folders := RUNNER_FOLDERS.get()) is not None and (folders()[0] / WITHHELD).exists()


@contextmanager
def _wrapped_method(owner: type, name: str, redirect: _Function) -> Iterator[None]:
    method = getattr(owner, name)
    setattr(owner, name, lambda *arguments, **options: redirect(method, *arguments, **options))
    try:
        yield
    finally:
        setattr(owner, name, method)


def _redirects(copies: _Copies) -> Iterator[tuple[dict[Any, Any], str | None, _Function]]:
    """Yield the table and key of each function, and its redirection."""
    for module in (builtins, io):
        yield vars(module), "open", copies.open_file
    yield vars(os), "open", copies.open_fd
    yield vars(os), "stat", copies.read
    yield vars(os), "system", copies.run_command
    yield vars(os), "truncate", copies.change
    yield from ((vars(os), name, copies.remove) for name in ("remove", "unlink"))
    yield from ((vars(os), name, copies.move) for name in ("rename", "replace"))
    yield vars(os), "mkdir", copies.make_folder
    yield vars(os), "rmdir", copies.remove_folder
    yield vars(shutil), "rmtree", copies.remove_tree
    with suppress(ImportError):
        import sqlite3  # noqa: PLC0415 - Python can be built without it

        yield vars(sqlite3), "connect", copies.change
    # These libraries have kept the original `open` since their import.
    kept = {
        "tarfile": "bltn_open",
        "bz2": "_builtin_open",
        "IPython.core.interactiveshell": "io_open",
    }
    for module_name, name in kept.items():
        yield getattr(sys.modules.get(module_name), "__dict__", {}), name, copies.open_file
    numpy_openers = getattr(sys.modules.get("numpy.lib._datasource"), "_file_openers", None)
    yield getattr(numpy_openers, "_file_openers", {}), None, copies.open_file


def _report_open(path: Any) -> None:
    if (on_open := ON_OPEN.get()) and not IS_OWN_READ.get():
        on_open(Path(_real(path)))


def _is_link(path: Any) -> bool:
    return os.path.islink(path)  # noqa: PTH114 - accepts bytes


def _real(path: Any) -> str:
    return os.path.realpath(os.fsdecode(path))
