"""The hint for a run whose results were not written."""

from contextlib import suppress
from pathlib import Path

from decmesh.cli.terminal import log
from decmesh.launch.processes import SPOOL
from decmesh.recording.files import MCAP
from protocol.process.shell import quote_path


def recover_hint(folder: Path) -> str:
    """Return the command that converts the spool in a run folder, and its purpose."""
    return (
        f"run decmesh recover {quote_path(folder)} to build {MCAP} from the recorded data (--out"
        " selects another folder)"
    )


def note_missing_results(*runs: Path) -> None:
    """Print the hint for each run folder that has only a spool, as a killed command leaves it."""
    for run in runs:
        with suppress(OSError):  # The command reports an unreadable path.
            if (run / SPOOL).exists() and not (run / MCAP).exists():
                log(f"{run} has no {MCAP}; unless it is still running, {recover_hint(run)}")
