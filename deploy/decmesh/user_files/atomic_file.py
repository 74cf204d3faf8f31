"""Files that appear under their final name only when they are complete."""

import errno
import fcntl
import os
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import IO

from decmesh.user_files.kept_files import make_room

UNFINISHED = ".unfinished"


@contextmanager
def atomic_path(path: Path) -> Iterator[Path]:
    """Yield a temporary name whose file replaces `path` on success and is deleted on failure."""
    unfinished, descriptor = _claim_name(path)
    try:
        yield unfinished
        _sync(unfinished)
        make_room(path, unfinished)
        unfinished.replace(path)
    except BaseException as error:
        unfinished.unlink(missing_ok=True)
        if isinstance(error, OSError) and error.errno and error.filename in (None, str(unfinished)):
            error.filename = str(path)
        raise
    finally:
        os.close(descriptor)


def _claim_name(path: Path) -> tuple[Path, int]:
    """Lock a temporary name that no other command writes. That of a killed one is used again."""
    for number in count():
        unfinished = path.with_name(f"{path.name}{f'.{number}' if number else ''}{UNFINISHED}")
        try:
            descriptor = os.open(unfinished, os.O_WRONLY | os.O_CREAT, 0o666)
        except OSError as error:
            error.filename = str(path)
            raise
        with suppress(BlockingIOError, FileNotFoundError):
            _lock(descriptor)
            if os.path.samestat(os.fstat(descriptor), unfinished.stat()):  # Else it was renamed.
                return unfinished, descriptor
        os.close(descriptor)
    raise AssertionError("unreachable: count() is infinite")


def _lock(descriptor: int) -> None:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:  # Some network file systems have no locks.
        if isinstance(error, BlockingIOError):
            raise


@contextmanager
def atomic_file(path: Path) -> Iterator[IO[bytes]]:
    """Open a temporary file that replaces `path` on success and is deleted on any failure."""
    with atomic_path(path) as unfinished, unfinished.open("wb") as file:
        yield file


@contextmanager
def atomic_text(path: Path) -> Iterator[IO[str]]:
    """Like `atomic_file`, for UTF-8 text without newline translation."""
    with (
        atomic_path(path) as unfinished,
        unfinished.open("w", encoding="utf-8", newline="") as file,
    ):
        yield file


def write_all(texts: Mapping[Path, str]) -> None:
    """Write UTF-8 files, and rename none before all are on the disk. Raises OSError."""
    with ExitStack() as renames:
        for path, text in texts.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            unfinished = renames.enter_context(atomic_path(path))
            unfinished.write_bytes(text.encode())
            _sync(unfinished)


@contextmanager
def atomic_new(path: Path) -> Iterator[Path]:
    """Yield a temporary name for a file or folder that becomes `path` on success.

    Raises FileExistsError instead of replacing anything.
    """
    _require_absent(path)
    with TemporaryDirectory(prefix="decmesh-", suffix=UNFINISHED, dir=path.parent) as staging:
        unfinished = Path(staging, path.name)
        yield unfinished
        _sync(unfinished)
        try:
            path.hardlink_to(unfinished)  # Unlike a rename, this fails if the name is taken.
        except OSError:  # Folders and some file systems have no hard links.
            _require_absent(path)
            unfinished.rename(path)


def _require_absent(path: Path) -> None:
    if os.path.lexists(path):
        raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), str(path))


def _sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
