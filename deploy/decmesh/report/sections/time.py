"""Where the wall time of a run went: ticks, the board that was waited for, and the processes."""

from collections.abc import Sequence

from decmesh.metrics.latency import gaps_ns, ticks_ns, waits
from decmesh.report.charts import distributions as charts
from decmesh.report.charts.distributions import Group, log_limits
from decmesh.report.page import Block, PageTable, Section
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
)


def effort(runs: Sequence[ReportedRun], pictures: Pictures) -> Section:
    """Times and effort, as figures and as numbers; or why there are none."""
    ticking = [run for run in runs if not run.in_realtime]
    timed = [run for run in ticking if run.timed]
    taken_ms = {run.number: in_ms(ticks_ns(run.recording)) for run in timed}
    shared = log_limits(list(taken_ms.values()))
    blocks: list[Block] = []
    if shared is not None:
        blocks += pictures.each(
            "ticks",
            timed,
            lambda run: charts.histogram(
                [Group("", "0.6", taken_ms[run.number])], shared, "Tick duration (ms, log scale)"
            ),
            title="Wall time per tick",
            reading=(
                "Histogram of the time from the start of a tick until the plant received the "
                "last response."
            ),
        )
        blocks += pictures.each(
            "waits",
            timed,
            lambda run: charts.waited_for(waits(run.recording).last, run.joints),
            title="Slowest board per tick",
            reading=(
                "Fraction of ticks in which each board responded last. Equally fast boards have "
                "bars of similar length."
            ),
        )
        blocks += [_time_table(runs, timed), _waits_table(runs, timed)]
        blocks += _effort_table(runs, timed)
    blocks += remarks(runs, [run for run in ticking if not run.timed], NO_WALL_TIME)
    blocks += remarks(runs, [run for run in runs if run.in_realtime], NO_BARRIER)
    return Section("time", "Timing and resources", blocks)


def _time_table(runs: Sequence[ReportedRun], timed: Sequence[ReportedRun]) -> PageTable:
    rows = [
        (run, [name, *spread_cells(in_ms(values_ns), ".3f")])
        for run in timed
        for name, values_ns in (
            ("tick", ticks_ns(run.recording)),
            ("between ticks", gaps_ns(run.recording)),
        )
    ]
    return run_table(
        runs,
        "Wall time per tick (ms)",
        "During a tick, the boards compute and send. Between ticks, the plant integrates the "
        "body and waits for any board that is being plugged or unplugged.",
        ["interval", *SPREAD_HEADER],
        rows,
    )


def _waits_table(runs: Sequence[ReportedRun], timed: Sequence[ReportedRun]) -> PageTable:
    rows = []
    for run in timed:
        found = waits(run.recording)
        for board, joint in enumerate(run.joints):
            share = 100.0 * found.last[board] / max(found.ticks, 1)
            _known, *alone = spread_cells(in_ms(found.of_board_ns(board)), ".3f")
            rows.append((run, [joint, f"{found.last[board]:,}", f"{share:.1f} %", *alone]))
    return run_table(
        runs,
        "Wait for the slowest board (ms)",
        "Ticks in which each board responded last, and how long the plant waited for it after "
        "all other boards had responded.",
        ["board", "ticks", "share", *SPREAD_HEADER[1:]],
        rows,
    )


def _effort_table(runs: Sequence[ReportedRun], timed: Sequence[ReportedRun]) -> list[PageTable]:
    rows = []
    for run in timed:
        wall_s = run.summary["wall_s"]
        for name, (cpu_s, memory_mb) in run.recording.processes.items():
            share = f"{100.0 * cpu_s / wall_s:.0f} %" if wall_s and not run.is_excerpt else NONE
            rows.append((run, [name, f"{cpu_s:.2f}", share, f"{memory_mb:.1f}"]))
    if not rows:
        return []
    return [
        run_table(
            runs,
            "CPU and memory per process",
            "CPU time including start-up, its ratio to the wall time since the release of the "
            "body, and peak memory.",
            ["process", "CPU (s)", "CPU / wall time", "memory (MB)"],
            rows,
        )
    ]
