"""Output folders for runs and other commands.

A folder is claimed before it is used, so if two commands are given the same one, only one gets it.
"""

import atexit
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path

from decmesh.launch.processes import RunFailedError
from decmesh.option_names import spelled
from protocol.process.exit_codes import ExitCode

RUNS = Path("runs")
CLAIM = ".claimed"
"""Marker file, created exclusively. Locks are missing or unreliable on network file systems."""
_CLAIMS: list[Path] = []


def new_folder(out: Path | None, name: str) -> Path:
    """Create an output folder and claim it until this process exits.

    Raises `RunFailedError` if the folder is not empty or not writable.
    """
    try:
        folder = out or _unique_folder(f"{name}-{time.strftime('%Y%m%d-%H%M%S')}")
        folder.mkdir(parents=True, exist_ok=True)
        if not _try_claim(folder):
            line = f"{folder} is not empty; choose another folder with {spelled('--out')}"
            raise RunFailedError(ExitCode.NO_OUTPUT, line)
    except OSError as error:
        line = f"cannot write to {out or RUNS}: {error.strerror}; choose another {spelled('--out')}"
        raise RunFailedError(ExitCode.NO_OUTPUT, line) from error
    return folder


@contextmanager
def claimed_folder(out: Path) -> Iterator[Path]:
    """Yield a `new_folder`, and release its claim on exit, for a process that lives on."""
    folder = new_folder(out, "")
    claim = _CLAIMS.pop()
    try:
        yield folder
    finally:
        with suppress(OSError):
            claim.unlink()


@contextmanager
def subfolders(parent: Path, names: Sequence[str]) -> Iterator[list[Path]]:
    """Yield new folders in a claimed one. If all are still empty after an error, remove them."""
    folders = [new_folder(parent / name, name) for name in names]
    try:
        yield folders
    except BaseException:
        with suppress(OSError):
            if all(path.name == CLAIM for folder in folders for path in folder.iterdir()):
                for folder in folders:
                    (folder / CLAIM).unlink(missing_ok=True)
                    folder.rmdir()
        raise


def release_claims() -> None:
    """Release the claims of this process, so that folders that are still empty can be reused."""
    while _CLAIMS:
        with suppress(OSError):
            _CLAIMS.pop().unlink(missing_ok=True)


atexit.register(release_claims)


def _try_claim(folder: Path) -> bool:
    claim = Path.cwd() / folder / CLAIM
    try:
        claim.open("x").close()
    except FileExistsError:
        return False
    if any(path.name != CLAIM for path in folder.iterdir()):
        claim.unlink()
        return False
    _CLAIMS.append(claim)
    return True


def _unique_folder(name: str) -> Path:
    """Create a folder with a unique name, even if another run starts in the same second."""
    RUNS.mkdir(parents=True, exist_ok=True)
    for number in count(1):
        folder = RUNS / (name if number == 1 else f"{name}-{number}")
        with suppress(FileExistsError):
            folder.mkdir()
            return folder
    raise AssertionError("unreachable: count() is infinite")
