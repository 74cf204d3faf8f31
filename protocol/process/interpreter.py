"""The Python interpreter: the command line of a child process, and the import state of this one."""

import sys
from pathlib import Path
from threading import RLock

ROOT = Path(__file__).resolve().parents[2]
IMPORT_STATE_LOCK = RLock()
"""Held while `sys.modules` and `sys.path` are a board's, as robots may run in several threads."""


def module_command(module: str, *arguments: str) -> list[str]:
    """Return `python -m module`, which imports nothing from the working directory.

    Without `-P`, a user's `random.py` or `protocol.py` would run in place of the module of that
    name. Custom classes have their own search path, which ends with the working directory. Unlike
    `PYTHONSAFEPATH`, the flag does not reach the programs that the child starts.
    """
    flags = [] if _runs_from_working_directory() else ["-P"]
    return [sys.executable, *flags, "-m", module, *arguments]


def _runs_from_working_directory() -> bool:
    """Return whether this process takes decmesh from the working directory, as a deployed one does.

    The packages need not be installed then, and that folder is already searched first.
    """
    try:
        return Path.cwd() == ROOT == Path(sys.path[0]).resolve()
    except OSError:
        return False
