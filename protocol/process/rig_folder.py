"""The folder of this user's rigs, and in it the secret that the processes of each run share.

Rule 1: folder and files are ours and nobody else can read or write them (0700, 0600). What is a
        link or another user's is never used.
Rule 2: a run's secret is made by whichever of its processes comes first, and goes with the plant.
        Nobody has to be started by a launcher, nor in any order.
"""

import errno
import os
import secrets
import tempfile
from contextlib import suppress
from pathlib import Path

USER = "decmesh"
"""Of all processes: who has the password is one of them."""
SECRET_BYTES = 16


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


def _fallback_folder() -> Path:
    return Path(tempfile.gettempdir()) / f"decmesh-{os.geteuid()}"
