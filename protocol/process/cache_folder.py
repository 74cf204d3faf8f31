"""The folder of all caches.

It is `$DECMESH_CACHE`, or else the first writable one of `$XDG_CACHE_HOME/decmesh` and
`~/.cache/decmesh`. A cache holds programs, so the last resort is a private folder with a random
name, in which no other user can have placed a file.
"""

import atexit
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from protocol.process.xdg import xdg_folder

CACHE = "DECMESH_CACHE"
NO_CACHE = "neither XDG_CACHE_HOME nor HOME names a writable cache folder"
REMEDY = "set XDG_CACHE_HOME to an absolute path to keep the builds"
_temporary_by_pid: dict[int, str] = {}


def lasting_cache_folder() -> Path | None:
    """Return the user's cache folder, or None if there is none. `CACHE` is not checked."""
    if chosen := os.environ.get(CACHE):
        return Path(chosen).absolute()
    for parent in _parents():
        folder = parent.absolute() / "decmesh"
        with suppress(OSError):
            folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            if os.access(folder, os.W_OK | os.X_OK):
                return folder
    return None


def cache_folder() -> Path:
    """Return the user's cache folder, or a temporary one that children inherit. Raises OSError."""
    if (folder := lasting_cache_folder()) is not None:
        return folder
    os.environ[CACHE] = temporary = tempfile.mkdtemp(prefix="decmesh-cache-")
    _temporary_by_pid[os.getpid()] = temporary
    atexit.register(remove_temporary_cache)
    sys.stderr.write(f"{NO_CACHE}; using a temporary one; {REMEDY}\n")
    return Path(temporary)


def _parents() -> Iterator[Path]:
    if parent := xdg_folder("XDG_CACHE_HOME"):
        yield parent
    with suppress(RuntimeError):  # The user has neither HOME nor an account.
        yield Path.home() / ".cache"


def remove_temporary_cache() -> None:
    """Delete the temporary folder if this process, and not its parent, has created one."""
    if folder := _temporary_by_pid.pop(os.getpid(), None):
        shutil.rmtree(folder, ignore_errors=True)
