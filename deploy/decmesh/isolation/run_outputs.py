"""The restoration of a run's outputs after repeats whose native code or program rewrites them.

The writer of a file cannot be observed, so a file is restored only if all of this holds:

1. The code names it (`named_paths`), and it has changed during the user's own run. So an input that
   the user edits during a repeat keeps that edit.
2. Python has not opened it in a repeat. Otherwise it is an input, or `protected_files` has taken
   the writes, and the change is that of another writer.
3. No other own run that names it was active meanwhile, whose results would be lost. Each such run
   holds a shared lock on the file's `STARTS` in the cache, and appends a byte to it.
4. It is no SQLite database with an open journal, which would not match the restored file.

An input of native code that is edited both during the run and during a repeat passes for an output.
So the cache keeps the version that was replaced last, unless it exceeds `BYTES_MAX`.

The backups are in the command's place in the cache (`real_folder`), and describe themselves. So the
main process can restore those of a worker that it has killed.
"""

import fcntl
import filecmp
import gc
import os
import shutil
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from functools import cache, partial
from hashlib import sha256
from pathlib import Path
from typing import IO

lazy import psutil

from decmesh.user_files.protected_files import ON_OPEN, own_reads
from protocol.process.cache_folder import cache_folder, lasting_cache_folder
from protocol.process.line_process import EXIT_TIMEOUT_S, START_FOLDER
from protocol.process.stop_signals import STOP_SIGNALS
lazy from decmesh.isolation import real_folder
lazy from decmesh.isolation.folder_mirror import BYTES_MAX
lazy from decmesh.isolation.workers import interrupts_blocked, print_note

BACKUP = "outputs"
"""A backup is named `outputs-TIME-PID`. For each file, it has a folder with these entries:"""
ORIGINAL, COPY, STARTS = "original", "copy", "starts"
JOURNAL_SUFFIXES = "-journal", "-wal"
REPEAT = "DECMESH_REPEAT"
"""The environment variable that marks the programs of a repeat with the place of its command."""
POLL_S = 0.02
_CHANGED: ContextVar[Callable[[], list[Path]]] = ContextVar("changed_outputs", default=list)


class RunOutputs:
    """The files that a run's code names. Create it before that run starts."""

    def __init__(self, paths: Iterable[Path]) -> None:
        self._before = {path: _status(path) for path in paths}

    def changed(self) -> list[Path]:
        """Return the files that have been created or changed since."""
        if self._before:
            gc.collect()  # The controllers may write their files when they are freed.
        return [path for path, old in self._before.items() if _status(path) not in (old, None)]

    @contextmanager
    def own_run(self) -> Iterator[None]:
        """Mark the block as the run. Each repeat restores the files changed before the first."""
        if START_FOLDER.get() is not None:  # A run within a repeat is not the user's own.
            yield
            return
        with ExitStack() as locks, _CHANGED.set(cache(self.changed)):
            for path in self._before:
                with suppress(OSError):  # Without a cache, no other run has a backup either.
                    starts = locks.enter_context(_open_starts(path))
                    starts.write(b".")
                    fcntl.lockf(starts, fcntl.LOCK_SH)
            yield


def changed_outputs() -> list[Path]:
    """Return the files that the enclosing `own_run` has changed."""
    return _CHANGED.get()()


@contextmanager
def restored(paths: Sequence[Path]) -> Iterator[None]:
    """Undo the changes that the repeats of the block make to some files. Raises `MachineError`."""
    if (backup := back_up(paths)) is None:
        yield
        return
    try:
        with _CHANGED.set(list):  # The repeats within a repeat need no backup of their own.
            yield
    except BaseException:
        _await_programs(backup.parent)
        raise
    finally:
        _restore(backup)


def back_up(paths: Sequence[Path]) -> Path | None:
    """Copy files for `restored` or `backups_restored`. Raises `MachineError`."""
    if not paths:
        return None
    with real_folder.copy_errors(), own_reads():
        backup = real_folder.created_place() / f"{BACKUP}-{time.time_ns()}-{os.getpid()}"
        backup.mkdir()
        for path in paths:
            with suppress(FileNotFoundError), _open_starts(path) as starts:
                if _is_alone(starts) and not _has_journal(path):
                    (entry := backup / _key(path)).mkdir()
                    (entry / ORIGINAL).symlink_to(path)
                    (entry / STARTS).write_text(str(starts.seek(0, os.SEEK_END)))
                    Path(shutil.copy2(path, entry / f"{COPY}.unfinished")).rename(entry / COPY)
    return backup


@contextmanager
def backups_restored() -> Iterator[None]:
    """Restore the backups of this process and of its dead workers after the block."""
    try:
        yield
    finally:
        _restore_all(_backups())


def restore_before_exit() -> None:
    """End the repeat that a signal has interrupted, and restore its files."""
    if backups := _backups():
        for child in psutil.Process().children(recursive=True):
            with suppress(psutil.Error):
                child.kill()
        _restore_all(backups)


def sparing_opened_files[Result](work: Callable[[], Result]) -> Callable[[], Result]:
    """Return the work of a repeat, which now discards the backup of each file that Python opens."""
    backups = _backups()
    return partial(_spare_opened_files, backups, work) if backups else work


def _spare_opened_files[Result](backups: Sequence[Path], work: Callable[[], Result]) -> Result:
    def discard(path: Path) -> None:
        for backup in backups:
            with suppress(OSError):
                (backup / _key(path) / COPY).unlink()

    with ON_OPEN.set(discard), ExitStack() as stack:
        if REPEAT not in os.environ:
            os.environ[REPEAT] = str(backups[0].parent)
            stack.callback(os.environ.pop, REPEAT, None)
        return work()


def _backups() -> list[Path]:
    """Return the backups of this command, the latest first."""
    if (folder := lasting_cache_folder()) is None:
        return []
    return sorted(real_folder.place_in(folder).glob(f"{BACKUP}-*"), reverse=True)


def _restore_all(backups: Sequence[Path]) -> None:
    for backup in backups:
        owner = int(backup.name.rpartition("-")[2])
        if owner == os.getpid() or not psutil.pid_exists(owner):
            _await_programs(backup.parent)
            _restore(backup)


def _await_programs(place: Path) -> None:
    """Wait for the programs of a killed repeat, which may write their logs as they exit."""
    deadline_s = time.monotonic() + EXIT_TIMEOUT_S
    while time.monotonic() < deadline_s and any(
        (each.info["environ"] or {}).get(REPEAT) == str(place)
        for each in psutil.process_iter(["environ"])
    ):
        time.sleep(POLL_S)


def _restore(backup: Path) -> None:
    """Restore the files and remove the backup. After an error, it stays."""
    with interrupts_blocked(STOP_SIGNALS), own_reads():
        try:
            for copy in list(backup.glob(f"*/{COPY}")):
                _restore_file(copy, copy.with_name(ORIGINAL).readlink())
        except OSError as error:
            print_note(f"note: cannot restore a log: {error}; it is in {backup}")
        else:
            shutil.rmtree(backup, ignore_errors=True)


def _restore_file(copy: Path, path: Path) -> None:
    with _open_starts(path) as starts:
        has_other_run = str(starts.seek(0, os.SEEK_END)) != copy.with_name(STARTS).read_text()
    if has_other_run or _has_journal(path) or (path.is_file() and filecmp.cmp(path, copy)):
        return
    with suppress(OSError):
        if path.stat().st_size <= BYTES_MAX:
            shutil.copyfile(path, _folder_of(path) / f"replaced{path.suffix}")
    shutil.copy2(copy, path)  # In place, because the run's code may still have the file open.


def _open_starts(path: Path) -> IO[bytes]:
    (folder := _folder_of(path)).mkdir(mode=0o700, parents=True, exist_ok=True)
    os.utime(folder)  # It expires like the place of a command.
    return (folder / STARTS).open("a+b", buffering=0)


def _is_alone(starts: IO[bytes]) -> bool:
    """Return whether no other process is in an `own_run` that names the file."""
    with suppress(OSError):  # Some network file systems have no locks.
        try:
            fcntl.lockf(starts, fcntl.LOCK_EX | fcntl.LOCK_NB)
            fcntl.lockf(starts, fcntl.LOCK_UN)
        except BlockingIOError, PermissionError:
            return False
    return True


def _has_journal(path: Path) -> bool:
    return any(Path(f"{path}{suffix}").exists() for suffix in JOURNAL_SUFFIXES)


def _folder_of(path: Path) -> Path:
    return cache_folder() / real_folder.EARLIER_FILES / _key(path)


def _key(path: Path) -> str:
    return f"{path.name[:40]}-{sha256(os.fsencode(path)).hexdigest()[:16]}"


def _status(path: Path) -> tuple[int, int, int] | None:
    """Return what a write changes; None unless the path is a regular file."""
    with suppress(OSError):
        if path.is_file():
            status = path.stat()
            return status.st_ino, status.st_size, status.st_mtime_ns
    return None
