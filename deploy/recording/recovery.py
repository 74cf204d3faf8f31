"""Recovery: `run.mcap` of a run that could not make it, from all that is whole of its recording.

Rule: what it is made from stays, for it may hold more than could be read.
"""

from collections.abc import Callable
from pathlib import Path

from deploy.failure import FailedError
from deploy.launch.processes import SPOOL
from deploy.recording.files import MCAP, UnreadableError, recording_file
from deploy.recording.mcap.file import write_mcap
from deploy.recording.mcap.replayed import Replayed
from deploy.recording.replay import UnplayableError
from deploy.recording.trajectory import Trajectory, recorded_trajectory
from plant_server.spool.spool import Spool
from protocol.process.exit_codes import ExitCode
from protocol.wire.frames import ProtocolError

ENDING = ".mcap"
RECOVERED_ENDING = ".recovered.mcap"
"""A damaged file is not written over."""


def places(path: Path, folder: Path | None = None) -> tuple[Path, Path]:
    """What to recover, and where to: beside it, or into a folder, which is then a run's.

    Raises `UnreadableError`, or `FailedError` if that folder is one already.
    """
    spool = path / SPOOL
    source = spool if spool.exists() else recording_file(path)
    damaged = source.suffix == ENDING
    if folder is None or folder.resolve() == source.parent.resolve():
        return source, source.with_suffix(RECOVERED_ENDING if damaged else ENDING)
    target = folder / MCAP
    if target.exists():
        line = f"{folder} holds a recording already; choose another --out"
        raise FailedError(ExitCode.NO_OUTPUT, line)
    return source, target


def rescue(
    spool: Spool,
    target: Path,
    on_tick: Callable[[int], None],
    run: Trajectory | None = None,
    *,
    replayed: Replayed | None = None,
    digest: str | None = None,
    source: Path | None = None,
) -> None:
    """Write what was recorded of a run, with what is known of it already (`write_mcap`).

    Raises `UnreadableError`, or OSError.
    """
    target.parent.mkdir(parents=True, exist_ok=True)
    try:
        run = run or recorded_trajectory(spool)
        write_mcap(spool, run, target, on_tick, replayed=replayed, digest=digest, source=source)
    except (UnplayableError, ProtocolError, OverflowError) as error:
        raise UnreadableError(f"what was recorded does not make a run: {error}") from error
