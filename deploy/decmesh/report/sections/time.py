"""The report's section on wall time: tick durations, the slowest board, and process resources."""

from collections.abc import Callable, Mapping, Sequence

from matplotlib.figure import Figure as Drawing

from decmesh.metrics.network.latency import gaps_ns, ticks_ns, waits
from decmesh.plots.drawing import board_colour
from decmesh.recording.changing_body import used_joints
from decmesh.report.charts import distributions as charts
from decmesh.report.charts.distributions import Group, log_limits
from decmesh.report.page import Block, Figure, PageTable, Section
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, remarks
from decmesh.report.sections.run_table import (
    NO_BARRIER,
    NO_WALL_TIME,
    NONE,
    SPREAD_HEADER,
    in_ms,
    run_table,
    spread_cells,
    times_table,
)
from decmesh.tabular.columns import Floats


def timing_and_resources(runs: Sequence[ReportedRun], pictures: Pictures) -> Section:
    """Build the section on timing and resources, with remarks on runs that have no wall times."""
    lockstep = [run for run in runs if not run.in_realtime]
    timed = [run for run in lockstep if run.timed]
    durations_ms = {run.number: in_ms(ticks_ns(run.recording)) for run in timed}
    limits_ms = log_limits(list(durations_ms.values()))
    blocks: list[Block] = []
    if limits_ms is not None:
        blocks += pictures.add_per_run(
            "ticks",
            timed,
            lambda run: charts.histogram(
                [Group("", "0.6", durations_ms[run.number])],
                limits_ms,
                "Tick duration (ms, log scale)",
            ),
            title="Wall time per tick",
            reading=(
                "Histogram of the time from the start of a tick until the plant received the "
                "last response."
            ),
        )
        blocks += pictures.add_per_run(
            "waits",
            timed,
            lambda run: charts.last_responders(waits(run.recording).last, run.joints),
            title="Slowest board per tick",
            reading=(
                "Fraction of ticks in which each board responded last. Equally fast boards have "
                "bars of similar length."
            ),
        )
        blocks += _time_table(runs, timed) + _waits_table(runs, timed)
        blocks += _resources_table(runs, timed)
    blocks += remarks(runs, [run for run in lockstep if not run.timed], NO_WALL_TIME)
    blocks += remarks(runs, [run for run in runs if run.in_realtime], NO_BARRIER)
    return Section("time", "Timing and resources", blocks)


def board_histograms(
    name: str,
    times_ms: Mapping[ReportedRun, Sequence[Floats]],
    pictures: Pictures,
    chart: Callable[[Sequence[Group], tuple[float, float]], Drawing],
    **texts: str,
) -> list[Figure]:
    """Add a histogram of each run's times, with one group per board, on a common axis."""
    limits_ms = log_limits([values for by_board in times_ms.values() for values in by_board])
    if limits_ms is None:
        return []

    def draw(run: ReportedRun) -> Drawing:
        groups = [
            Group(run.joints[i], board_colour(i, len(run.joints)), times_ms[run][i])
            for i in used_joints(run.recording.trajectory)
        ]
        return chart(groups, limits_ms)

    return pictures.add_per_run(name, [*times_ms], draw, **texts)


def _time_table(runs: Sequence[ReportedRun], timed: Sequence[ReportedRun]) -> list[PageTable]:
    intervals = {"tick": ticks_ns, "between ticks": gaps_ns}
    return times_table(
        runs,
        "Wall time per tick (ms)",
        "During a tick, the boards compute and send. Between ticks, the plant integrates the "
        "body and waits for any board that is being plugged or unplugged.",
        "interval",
        {
            run: [(name, in_ms(ns(run.recording))) for name, ns in intervals.items()]
            for run in timed
        },
    )


def _waits_table(runs: Sequence[ReportedRun], timed: Sequence[ReportedRun]) -> list[PageTable]:
    rows = []
    for run in timed:
        run_waits = waits(run.recording)
        for board, joint in enumerate(run.joints):
            share = 100.0 * run_waits.last[board] / max(run_waits.ticks, 1)
            _samples, *percentiles = spread_cells(in_ms(run_waits.board_lag_ns(board)))
            rows.append(
                (run, [joint, f"{run_waits.last[board]:,}", f"{share:.1f} %", *percentiles])
            )
    return run_table(
        runs,
        "Wait for the slowest board (ms)",
        "Ticks in which each board responded last, and how long the plant waited for it after "
        "all other boards had responded.",
        ["board", "ticks", "share", *SPREAD_HEADER[1:]],
        rows,
    )


def _resources_table(runs: Sequence[ReportedRun], timed: Sequence[ReportedRun]) -> list[PageTable]:
    rows = []
    for run in timed:
        wall_s = run.recording.trajectory.wall_s
        for name, (cpu_s, memory_mb) in run.recording.processes.items():
            share = f"{100.0 * cpu_s / wall_s:.0f} %" if wall_s and not run.is_excerpt else NONE
            rows.append((run, [name, f"{cpu_s:.2f}", share, f"{memory_mb:.1f}"]))
    return run_table(
        runs,
        "CPU and memory per process",
        "CPU time including start-up, its ratio to the wall time since the release of the "
        "body, and peak memory.",
        ["process", "CPU (s)", "CPU / wall time", "memory (MB)"],
        rows,
    )
