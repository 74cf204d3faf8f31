"""The report's table of the start-up times of plugged boards."""

from collections.abc import Iterator, Sequence

from decmesh.metrics.network.plugs import PlugTiming
from decmesh.report.page import Section
from decmesh.report.runs import ReportedRun
from decmesh.report.sections.run_table import NONE, run_table

ROWS_MAX = 200
"""The largest number of table rows per run."""


def plugs(runs: Sequence[ReportedRun]) -> Iterator[Section]:
    """Yield the section if a board or module was plugged in during any of the runs."""
    rows = [
        (run, _cells(plug, run.recording.trajectory.tick_s))
        for run in runs
        for plug in run.analysis.plugs[:ROWS_MAX]
    ]
    if not rows:
        return
    caption = (
        "Simulated time from each plug until the board first drove its joint, and until the "
        "decision of the first election, and of the first correct one, that it took part in. A "
        "correct election has agreement and exactly one winner, which is not a stale leader."
    )
    if any(len(run.analysis.plugs) > ROWS_MAX for run in runs):
        caption += f" The table shows the first {ROWS_MAX} of a run; summary.json has all."
    header = [
        "joint",
        "time (s)",
        "first torque (ms)",
        "first election (ms)",
        "correct election (ms)",
        "module",
    ]
    tables = run_table(runs, "Start-up times", caption, header, rows, last_is_text=True)
    yield Section("plugs", "Hot-plug", tables)


def _cells(plug: PlugTiming, tick_s: float) -> list[str]:
    module = plug.module or NONE
    if plug.rejected is not None:
        module += f", rejected: {plug.rejected}"
    times_s = plug.first_torque_s, plug.first_election_s, plug.correct_election_s
    times = map(_ms, times_s)
    return [plug.joint, f"{plug.tick * tick_s:.3f}", *times, module]


def _ms(time_s: float | None) -> str:
    return NONE if time_s is None else f"{1e3 * time_s:g}"
