"""The recording of a robot that may still be running."""

import time
from contextlib import suppress
from pathlib import Path

from decmesh.cli.options.latest_run import latest_run
from decmesh.cli.recover_hint import note_missing_results
from decmesh.cli.terminal import log
from decmesh.failure import FailedError
from decmesh.launch import rigs
from decmesh.launch.processes import SPOOL
from decmesh.recording.files import UnreadableError
from decmesh.recording.source import RecordSource
from plant_server.spool.chunks import WRITE_EVERY_S
from plant_server.spool.spool import read_parts
from protocol.process.exit_codes import ExitCode
from protocol.process.shell import quote_path

POLL_S = 0.02
WRITE_WITHIN_S = 1.2 * WRITE_EVERY_S


def current_recording(recording: Path | None) -> RecordSource:
    """Open a recording; that of a running robot reaches to the present tick.

    The default is the latest run of the working folder or, if it has none, the only running robot.
    Raises `FailedError`.
    """
    running = _running_folders()
    recording = recording or _default_run(running)
    spool = recording / SPOOL if recording.is_dir() else recording
    if spool.resolve() not in [folder / SPOOL for folder in running]:
        source = RecordSource(recording)
        note_missing_results(recording)
        return source
    _wait_for_write(spool)
    if _has_no_tick(spool):
        line = f"the robot in {recording} has not completed a tick; decmesh status shows why"
        raise UnreadableError(line)
    return RecordSource(recording)


def _running_folders() -> list[Path]:
    with suppress(FailedError):  # Recordings are readable without the rig folder.
        return [Path(entry["run"]).resolve() for entry in rigs.running() if entry["run"]]
    return []


def _default_run(running: list[Path]) -> Path:
    folders = ", ".join(map(quote_path, running))
    try:
        latest = latest_run()
    except FailedError as error:
        if not running:
            raise
        if len(running) > 1:
            line = f"several robots are running; name one of their folders: {folders}"
            raise FailedError(ExitCode.BAD_INPUT, line) from error
        log(f"using the running robot: {running[0]}")
        return running[0]
    if running and latest.resolve() not in running:
        log(f"for a running robot, name its folder: {folders}")
    return latest


def _wait_for_write(spool: Path) -> None:
    """Wait until the plant has written its queued ticks. A paused robot may have none."""
    deadline_s = time.monotonic() + WRITE_WITHIN_S
    with suppress(OSError):  # The run has just ended, or is about to start.
        size = spool.stat().st_size
        while spool.stat().st_size == size and time.monotonic() < deadline_s:
            time.sleep(POLL_S)


def _has_no_tick(spool: Path) -> bool:
    try:
        return not any(part.ticks for part in read_parts(spool))
    except ValueError:  # Not even the scenario has been written.
        return True
    except OSError:  # The caller reports a folder without a recording.
        return False
