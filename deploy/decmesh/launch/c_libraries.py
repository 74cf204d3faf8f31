"""The user's C libraries that Python code loads by path with `ctypes`.

A process loads a library once, so its boards share the static variables. That gets a note and
changes no verdict, because many libraries have no state. A private copy for each board would break
`$ORIGIN`, still share the state of its dependencies, and never be unloaded.
"""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from pathlib import Path
from typing import Any

from module_agent.custom.private_libraries import COPY_PREFIX

SYSTEM_FOLDERS = "/lib", "/lib64", "/usr/lib", "/usr/lib64", "/System"
PACKAGE_FOLDERS = frozenset({"site-packages", "dist-packages"})
Listener = Callable[[Path], object]
_LISTENERS: ContextVar[tuple[Listener, ...]] = ContextVar("library_listeners", default=())


def shared_state_note(name: str) -> str:
    """Return the note on the library with this file name."""
    return (
        f"in-process, all boards and runs share the static variables of {name}, and an unplug keeps"
        " them; if it has any, confirm the result in separate processes with decmesh run, or name"
        " the C file as the controller"
    )


@contextmanager
def on_library_load(listener: Listener) -> Iterator[None]:
    """Call a listener with the absolute path of each library that the block loads, once."""
    _add_hook()
    token = _LISTENERS.set((*_LISTENERS.get(), cache(listener)))
    try:
        yield
    finally:
        _LISTENERS.reset(token)


@cache
def _add_hook() -> None:
    """Add the hook once, because it cannot be removed."""
    sys.addaudithook(_audit)


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "ctypes.dlopen" and (path := _user_library(arguments[0])):
        for listener in _LISTENERS.get():
            listener(path)


def _user_library(name: str | bytes | None) -> Path | None:
    """Return None for an installed library, and for a name that the system's loader looks up."""
    if name is None or os.sep not in (text := os.fsdecode(name)) or not os.access(text, os.F_OK):
        return None
    if (path := Path(text).absolute()).name.startswith(COPY_PREFIX):
        return None
    installed = *SYSTEM_FOLDERS, f"{sys.prefix}/lib", f"{sys.base_prefix}/lib"
    if PACKAGE_FOLDERS.intersection(path.parts) or any(map(path.is_relative_to, installed)):
        return None
    return path
