"""The report's table of hot-plug times."""

from collections.abc import Iterator, Sequence

from deploy.outcome.plugs import PlugTiming
from deploy.report.page import Section
from deploy.report.runs import ReportedRun
from deploy.report.sections.run_table import NONE, run_table

ROWS_MAX = 200
"""For each run."""


def plugs(runs: Sequence[ReportedRun]) -> Iterator[Section]:
    """Yield the section if a board or module was plugged in during any of the runs."""
    rows = [
        (run, _cells(PlugTiming(**plug), run.recording.trajectory.tick_s))
        for run in runs
        for plug in run.summary["plugs"][:ROWS_MAX]
    ]
    if not rows:
        return
    reading = (
        "Simulated time from each plug until the board first drove its joint, and until the "
        "decision of the first election that it took part in."
    )
    if any(len(run.summary["plugs"]) > ROWS_MAX for run in runs):
        reading += f" The table shows the first {ROWS_MAX} of a run; summary.json has all."
    header = ["joint", "time (s)", "first torque (ms)", "first election (ms)", "module"]
    table = run_table(runs, "Start-up times", reading, header, rows, last_is_text=True)
    yield Section("plugs", "Hot-plug", [table])


def _cells(plug: PlugTiming, tick_s: float) -> list[str]:
    module = plug.module or NONE
    if plug.rejected is not None:
        module += f", rejected: {plug.rejected}"
    times_s = plug.first_torque_s, plug.first_election_s
    times = [NONE if time_s is None else f"{1e3 * time_s:g}" for time_s in times_s]
    return [plug.joint, f"{plug.tick * tick_s:.3f}", *times, module]
