"""The Python interpreter: the command line of a child process, and the import state of this one."""

import sys
from pathlib import Path
from threading import RLock

PACKAGES = ("protocol", "module_agent", "plant_server", "decmesh")
ROOT = Path(__file__).resolve().parents[2]
IMPORT_STATE_LOCK = RLock()
"""Held while `sys.modules` and `sys.path` are a board's, as robots may run in several threads."""


def module_command(module: str, *arguments: str) -> list[str]:
    """Return `python -m module`, which must not import a user's file in place of our packages.

    `-m` searches the working directory first. `-P` turns that off, but only where it is needed,
    because custom controllers may import from there.
    """
    flags = ["-P"] if _shadows_a_package() else []
    return [sys.executable, *flags, "-m", module, *arguments]


def _shadows_a_package() -> bool:
    """Return whether a module in the working directory would shadow a decmesh package."""
    try:
        folder = Path.cwd()
        if folder == ROOT:
            return False
        # A folder without `__init__.py` is preferred only to an editable installation.
        editable = all(Path(entry).resolve() != ROOT for entry in sys.path)
        suffixes = (".py", "" if editable else "/__init__.py")
        return any((folder / (name + suffix)).exists() for name in PACKAGES for suffix in suffixes)
    except OSError:
        return False
