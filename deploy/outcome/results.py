"""From a run's spool to its results. Imports numpy, so it is imported once the run is started.

Rule: the spool goes when `run.mcap` is whole, and not before. Whatever comes in between, a full
disk or Ctrl-C, what was recorded is there, and `decmesh recover` makes the file of it. The spool of
a run whose recording was cut off stays as well: it may hold more than could be read.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from rich.console import Group

from deploy.launch.processes import SPOOL
from deploy.launch.run import SUMMARY
from deploy.outcome.overview import overview
from deploy.outcome.realtime_table import realtime_table
from deploy.outcome.summary import Mode, Summary, summary, write_summary
from deploy.outcome.table_ii import report
from deploy.recording.files import MCAP
from deploy.recording.logical_digest import logical_sha256
from deploy.recording.mcap.replayed import Replayed
from deploy.recording.realtime_times import realtime_times
from deploy.recording.recovery import rescue
from deploy.recording.spools import read_spool_of
from deploy.recording.trajectory import Trajectory, recorded_trajectory
from plant_server.spool.spool import Spool, read_spool


class FinishedRun(NamedTuple):
    """A run that is over, as far as it was recorded."""

    spool: Spool
    trajectory: Trajectory
    summary: Summary


def read_run(folder: Path) -> Trajectory | None:
    """Read a run back from its folder; None if it never got as far as an end."""
    spool = read_spool_of(folder)
    if spool.outcome is None or spool.outcome.tick <= 0:
        return None
    return recorded_trajectory(spool)


def recorded(folder: Path) -> Spool | None:
    """Read the spool of a run that is over; None if not even its beginning was written."""
    try:
        return read_spool(folder / SPOOL)
    except (OSError, ValueError):
        return None


def summed_up(spool: Spool, mode: Mode) -> FinishedRun | None:
    """Sum up a run; None if its body was never free."""
    run = recorded_trajectory(spool) if spool.ticks else None
    if run is None or not run.ticks:
        return None
    digest, times = logical_sha256(spool), realtime_times(spool)
    return FinishedRun(spool, run, summary(run, mode=mode, logical_sha256=digest, realtime=times))


def write(
    concluded: FinishedRun,
    folder: Path,
    on_tick: Callable[[int], None],
    replayed: Replayed | None = None,
) -> Iterator[Path]:
    """Write `summary.json`, then `run.mcap`; give each when it is there.

    Raises OSError, or `UnreadableError` when what boards have said cannot have come from boards.
    """
    write_summary(folder / SUMMARY, concluded.summary)
    yield folder / SUMMARY
    spool, run, digest = concluded.spool, concluded.trajectory, concluded.summary["logical_sha256"]
    rescue(spool, folder / MCAP, on_tick, run, replayed=replayed, digest=digest)
    if concluded.spool.complete:
        with suppress(OSError):  # It does no harm if it stays.
            (folder / SPOOL).unlink()
    yield folder / MCAP


def run_output(run: Summary, title: str = "Result") -> Group:
    """Render the result of a run, followed by its timing table in realtime mode."""
    if run["realtime"] is None:
        return Group(overview(run, title))
    return Group(overview(run, title), "", realtime_table(run["realtime"]))


def paper_output(original: Summary, distributed: Summary) -> Group:
    """Render the results of both controllers, followed by Table II."""
    return Group(
        run_output(original, "Original"),
        "",
        run_output(distributed, "Distributed"),
        "",
        report(original, distributed),
    )
