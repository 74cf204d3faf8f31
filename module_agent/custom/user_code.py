"""The distinction between the user's modules and those of Python, libraries and decmesh."""

import builtins
import os
from collections.abc import Collection, Iterable
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path
from types import ModuleType
from typing import NoReturn

_NEVER_FRESH = frozenset(
    {"__main__", "__mp_main__", "decmesh", "module_agent", "plant_server", "protocol"}
)
_DEBUGGERS = ("debugpy", "pydev", "_pydev")
"""Name prefixes of the modules that an IDE adds from its own folder."""
_LIBRARY_FOLDERS = frozenset({"site-packages", "dist-packages"})
_STANDARD_LIBRARY = Path(os.__file__).resolve().parent
_LAZY_IMPORT = compile("__lazy_import__(name)", __file__, "eval")


def is_user_code(name: str, locations: Iterable[str], packages: Collection[Path]) -> bool:
    """Return whether a module with this file, or these folders, is the user's.

    The folders in `packages` count as the user's even if they are installed.
    """
    top = name.partition(".")[0]
    if top in _NEVER_FRESH or top.startswith(_DEBUGGERS):
        return False
    return any(
        not is_installed(location) or any(map(Path(location).is_relative_to, packages))
        for location in locations
    )


def locations_of(module: object) -> list[str]:
    """Return a module's file, or the folders of a namespace package. A lazy module stays lazy."""
    if not issubclass(type(module), ModuleType):
        return []
    attributes = object.__getattribute__(module, "__dict__")
    if isinstance(file := attributes.get("__file__"), str):
        return [file] if attributes.get("__spec__") or Path(file).is_absolute() else []
    with suppress(ImportError, TypeError, AttributeError):  # It may have lost its parent.
        return [folder for folder in attributes.get("__path__", ()) if isinstance(folder, str)]
    return []


def lazy_module(name: str) -> object:
    """Do `lazy import name`, which Python allows only at the top level of a module."""
    return eval(_LAZY_IMPORT, {"name": name})  # noqa: S307 - constant code


def failing_import(kind: type[BaseException], message: str) -> object:
    """Return a lazy import whose use raises an exception. Python resolves it with `__import__`."""

    def fail(*_: object) -> NoReturn:
        raise kind(message)

    variables = {"name": "<failed>", "__builtins__": vars(builtins) | {"__import__": fail}}
    return eval(_LAZY_IMPORT, variables)  # noqa: S307 - constant code


@lru_cache(maxsize=16384)
def is_installed(location: str) -> bool:
    """Return whether a file or folder belongs to Python or to an installed library."""
    folder, name = os.path.split(location)
    return name in _LIBRARY_FOLDERS or name in _installed_in(folder) or _is_library_folder(folder)


@cache
def _is_library_folder(folder: str) -> bool:
    if Path(folder).resolve() == _STANDARD_LIBRARY:
        return True
    return os.path.dirname(folder) != folder and is_installed(folder)  # noqa: PTH120 - keeps strings


@cache
def _installed_in(folder: str) -> frozenset[str]:
    """Return the names that an installer put into an ordinary folder, as `pip --target` does."""
    names: set[str] = set()
    if not _is_library_folder(folder):
        with suppress(OSError):
            for record in Path(folder).glob("*.dist-info/RECORD"):
                lines = record.read_text(errors="replace").splitlines()
                names.update(line.partition(",")[0].partition("/")[0] for line in lines)
    return frozenset(names)
