"""Locating a recording, given a run folder, its `run.mcap` or a spool."""

from pathlib import Path

from decmesh.failure import FailedError
from decmesh.launch.processes import SPOOL
from protocol.process.exit_codes import ExitCode

MCAP = "run.mcap"
HINTS_MAX = 3
"""Maximum number of subfolders with recordings that an error message suggests."""
MCAP_MAGIC = b"\x89MCAP0\r\n"


class UnreadableError(FailedError):
    """A file that is not a recording, is damaged, or has an unsupported version."""

    def __init__(self, line: str) -> None:
        super().__init__(ExitCode.BAD_INPUT, line)


def recording_file(path: Path) -> Path:
    """Return the recording file for a file or run folder. Raises `UnreadableError`."""
    if not path.is_dir():
        return path
    for name in (MCAP, SPOOL):
        if (path / name).exists():
            return path / name
    inner = sorted(
        str(part) for part in path.iterdir() if (part / MCAP).exists() or (part / SPOOL).exists()
    )
    more = ["..."] if len(inner) > HINTS_MAX else []
    hint = f"; found recordings in {', '.join(inner[:HINTS_MAX] + more)}" if inner else ""
    raise UnreadableError(f"{path} contains neither {MCAP} nor {SPOOL}{hint}")


def is_mcap(file: Path) -> bool:
    """Return whether a file is in MCAP format. Raises OSError."""
    with file.open("rb") as opened:
        return opened.read(len(MCAP_MAGIC)) == MCAP_MAGIC
