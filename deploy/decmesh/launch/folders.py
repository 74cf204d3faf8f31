"""The folder for the results of a run, or of anything else that a command makes.

Rule: a folder is claimed, and then used. Of two commands that are given the same, one gets it.
"""

import atexit
import time
from contextlib import suppress
from itertools import count
from pathlib import Path

from decmesh.launch.processes import RunFailedError
from protocol.process.exit_codes import ExitCode

RUNS = Path("runs")
CLAIM = ".claimed"
"""A file that only one can make. Not a lock: file systems of a network have none, or false ones."""
_CLAIMS: list[Path] = []


def new_folder(out: Path | None, name: str) -> Path:
    """Make a folder for results, and have it alone until this process ends.

    Raises `RunFailedError` if that cannot be.
    """
    try:
        folder = out or _folder_of_its_own(f"{name}-{time.strftime('%Y%m%d-%H%M%S')}")
        folder.mkdir(parents=True, exist_ok=True)
        if not _claimed(folder):
            line = f"{folder} is not empty; choose another folder with --out"
            raise RunFailedError(ExitCode.NO_OUTPUT, line)
    except OSError as error:
        line = f"cannot write to {out or RUNS}: {error.strerror}; choose another --out"
        raise RunFailedError(ExitCode.NO_OUTPUT, line) from error
    return folder


def give_up_claims() -> None:
    """Let others have the folders of this process, if they are empty still."""
    while _CLAIMS:
        with suppress(OSError):
            _CLAIMS.pop().unlink(missing_ok=True)


atexit.register(give_up_claims)


def _claimed(folder: Path) -> bool:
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


def _folder_of_its_own(name: str) -> Path:
    """Make a folder that nobody else has, also when another run begins in the same second."""
    RUNS.mkdir(parents=True, exist_ok=True)
    for number in count(1):
        folder = RUNS / (name if number == 1 else f"{name}-{number}")
        with suppress(FileExistsError):
            folder.mkdir()
            return folder
    raise AssertionError("unreachable: count() is infinite")
