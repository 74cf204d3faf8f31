"""A board's private copies of the user's C libraries, whose static variables are its state.

The first board of a process gets the file itself. Each later one gets a copy, which finds its
dependencies already loaded. Those stay shared.
"""

import _ctypes
import ctypes
import os
import shutil
import sys
import weakref
from tempfile import NamedTemporaryFile

from module_agent.custom.user_code import is_installed

COPY_PREFIX = "decmesh-board-library-"
SYSTEM_FOLDERS = "/lib/", "/lib64/", "/usr/lib/", "/usr/lib64/", "/System/"
_loaded: set[str] = set()


def _dlopen(name: str | None, mode: int = os.RTLD_LOCAL) -> int:
    handle: int = _ctypes.dlopen(name, mode)
    board = sys.meta_path[0]  # While a board's code runs, this is its `BoardModules`.
    if (own := getattr(board, "libraries", None)) is None or os.sep not in str(name):
        return handle
    path = os.path.realpath(os.fsdecode(name or ""))
    if is_installed(path) or path.startswith(SYSTEM_FOLDERS):
        return handle
    if path in _loaded and path not in own:
        with NamedTemporaryFile(prefix=COPY_PREFIX) as copy:
            shutil.copyfile(path, copy.name)
            handle = _ctypes.dlopen(copy.name, os.RTLD_LOCAL)
        weakref.finalize(board, _ctypes.dlclose, handle).atexit = False
    _loaded.add(path)
    return int(own.setdefault(path, handle))


def use_private_libraries() -> None:
    """Make `ctypes` load a library once for each board."""
    ctypes._dlopen = _dlopen  # type: ignore[attr-defined]  # noqa: SLF001 - it has no hook
