"""The folder of this user's rigs, and in it the secret that the processes of each run share.

Rule 1: folder and files are ours and nobody else can read or write them (0700, 0600). What is a
        link or another user's is never used.
Rule 2: a run's secret is made by whichever of its processes comes first, and goes with the plant.
        Nobody has to be started by a launcher, nor in any order.
Rule 3: a running robot has a rig file, locked by its launcher or else by its plant. An unlocked
        file is stale.
"""

import errno
import fcntl
import json
import os
import secrets
import stat
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import IO, Any

from protocol.wire.wiring import Rig

USER = "decmesh"
"""Of all processes: who has the password is one of them."""
SECRET_BYTES = 16

_OPEN = os.O_RDWR | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC


def rig_folder() -> Path:
    """Make the folder if need be. Raises `OSError` if it is a link or somebody else's."""
    runtime = os.environ.get("XDG_RUNTIME_DIR")
    found = Path(runtime) / "decmesh" if runtime else _fallback_folder()
    with suppress(FileExistsError):
        found.mkdir(mode=0o700, parents=True)
    if found.is_symlink():
        raise PermissionError(errno.EPERM, "it is a symbolic link", str(found))
    descriptor = os.open(found, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        about = os.fstat(descriptor)
        if about.st_uid != os.geteuid():
            line = f"it belongs to another user (uid {about.st_uid})"
            raise PermissionError(errno.EPERM, line, str(found))
        if about.st_mode & 0o077:
            os.fchmod(descriptor, 0o700)
    finally:
        os.close(descriptor)
    return found


def secret_file(base_port: int) -> Path:
    """Where the secret of the run on these ports is, or will be: `USER:PASSWORD`, for Zenoh.

    Raises `OSError`.
    """
    return rig_folder() / f"{base_port}.secret"


def shared_secret(base_port: int) -> str:
    """Read the secret of the run on these ports; make it if none of its processes has yet.

    Raises `OSError`.
    """
    place = secret_file(base_port)
    while True:
        with suppress(FileNotFoundError):
            return place.read_text()
        descriptor, unfinished = tempfile.mkstemp(dir=place.parent)  # 0600, and whole when linked.
        try:
            with os.fdopen(descriptor, "w") as file:
                file.write(f"{USER}:{secrets.token_hex(SECRET_BYTES)}")
            with suppress(FileExistsError):
                os.link(unfinished, place)
        finally:
            Path(unfinished).unlink()


def describe_rig(rig: Rig, scenario: str, run_folder: Path | None) -> dict[str, Any]:
    """Return the content of the rig file for a robot that this process runs."""
    return {
        "name": rig.name,
        "host": rig.host,
        "base_port": rig.base_port,
        "ports": rig.boards + 1,
        "pid": os.getpid(),
        "security": rig.security,
        "keys": rig.keys,
        "scenario": scenario,
        "run": "not recorded" if run_folder is None else str(run_folder.resolve()),
    }


@contextmanager
def registered(about: dict[str, Any]) -> Iterator[None]:
    """Hold a rig file for a plant without a launcher, so that commands find it.

    Does nothing if another process holds the file of that port, or the rig folder is unusable; the
    plant remains reachable by its address.
    """
    with ExitStack() as stack:
        with suppress(OSError), folder_locked():
            path = rig_folder() / f"{about['base_port']}.json"
            if not _is_held(path):
                stack.enter_context(locked_rig_file(path, about))
                stack.callback(path.unlink, missing_ok=True)
        yield


def _is_held(path: Path) -> bool:
    with suppress(OSError), open_rig_file(path) as file:
        return not try_lock(file.fileno())
    return False


@contextmanager
def folder_locked() -> Iterator[None]:
    """Keep other processes from choosing ports or adding rig files. Raises `OSError`."""
    descriptor = os.open(rig_folder(), os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


def locked_rig_file(path: Path, about: dict[str, Any]) -> IO[str]:
    """Write a rig file atomically, and return it open and locked. Raises `OSError`."""
    unfinished = path.with_name(f"{path.name}.{os.getpid()}")
    unfinished.unlink(missing_ok=True)
    file = os.fdopen(os.open(unfinished, _OPEN | os.O_CREAT | os.O_EXCL, 0o600), "r+")
    try:
        fcntl.flock(file, fcntl.LOCK_EX)
        json.dump(about, file)
        file.flush()
        unfinished.replace(path)
    except BaseException:
        file.close()
        unfinished.unlink(missing_ok=True)
        raise
    return file


def open_rig_file(path: Path) -> IO[str]:
    """Open a rig file. Raises `OSError` for a link, a pipe or a file of another user."""
    file = os.fdopen(os.open(path, _OPEN), "r+")
    about = os.fstat(file.fileno())
    if not stat.S_ISREG(about.st_mode) or about.st_uid != os.geteuid():
        file.close()
        raise OSError(errno.EPERM, "not a regular file owned by this user", str(path))
    return file


def try_lock(descriptor: int) -> bool:
    """Lock a file without waiting; False if another process holds the lock."""
    with suppress(BlockingIOError):
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        return True
    return False


def _fallback_folder() -> Path:
    return Path(tempfile.gettempdir()) / f"decmesh-{os.geteuid()}"
