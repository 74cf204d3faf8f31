"""The report's section on the named signals of custom code."""

from collections.abc import Iterator, Sequence
from functools import partial

import numpy as np

from decmesh.metrics.measures.mismatch import LASTING_TICKS, LOAD_SHARE, is_compared
from decmesh.plots.drawing import time_limits_s
from decmesh.plots.limit_lines import range_with_limits
from decmesh.plots.signal_steps import SCALE_MAX, signal_steps, signals_by_name
from decmesh.recording.signal_columns import Signal
from decmesh.report.charts.baseline import baseline_chart
from decmesh.report.charts.signals import Panel, signal_chart, value_limits
from decmesh.report.limits import on_signal
from decmesh.report.page import Block, Figure, PageTable, Remark, Section
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, remarks
from decmesh.tabular.columns import blocks
from protocol.wire.signals import SIGNALS_MAX

PANELS_PER_FIGURE = 8
FOLDED_FROM = 16
CAPTION = (
    "Values that custom code recorded, with one panel per name and one line per board. A line has "
    "a gap before the first value and while its board is absent. A cross at the top marks NaN, "
    f"an infinity or a magnitude above {SCALE_MAX:g}. A point marks an isolated value."
)
BASELINE_CAPTION = (
    "Both laws get the same inputs. The mark shows where they part before they first exceed the "
    f"limit on the mismatch, or {100 * LOAD_SHARE:g} % of the joint's m g h if there is none. A "
    f"difference that lasts under {LASTING_TICKS} ticks counts less, so it can cross the limit."
)


def signals(runs: Sequence[ReportedRun], pictures: Pictures) -> Iterator[Section]:
    """Yield the section if any of the runs has a signal."""
    names = [*dict.fromkeys(n for run in runs for n in signals_by_name(run.recording.trajectory))]
    found: list[Block] = [*_dropped(runs)]
    if names:
        without = [run for run in runs if not run.recording.trajectory.signals]
        found += remarks(runs, without, "No signal was recorded.")
        if len(names) > SIGNALS_MAX:
            shown = f"The figures show the first {SIGNALS_MAX} of {len(names):,} names."
            found.append(Remark(f"{shown} The table, decmesh live and decmesh export have all."))
        found += _baseline_figures(runs, pictures)
        found += [*_figures(runs, names[:SIGNALS_MAX], pictures), _table(runs)]
    if found:
        yield Section("signals", "Signals", found)


def _dropped(runs: Sequence[ReportedRun]) -> Iterator[Remark]:
    for run in runs:
        counts = run.recording.trajectory.dropped_signals.items()
        if text := ", ".join(f"{count:,} of {joint}" for joint, count in counts if count):
            effect = "The previous values hold in their place, so an extreme can be missing."
            yield from remarks(runs, [run], f"Signal reports were dropped: {text}. {effect}")


def _baseline_figures(runs: Sequence[ReportedRun], pictures: Pictures) -> Iterator[Figure]:
    by_joint: dict[str, list[ReportedRun]] = {}
    for run in runs:
        for board, joint in enumerate(run.joints):
            if is_compared(run.recording.trajectory, board):
                by_joint.setdefault(joint, []).append(run)
    for joint, compared in by_joint.items():
        yield from pictures.add_per_run(
            f"baseline-{joint}",
            compared,
            partial(baseline_chart, joint=joint),
            title=f"The law of {joint} and its baseline",
            reading=BASELINE_CAPTION,
            wide=True,
        )


def _figures(runs: Sequence[ReportedRun], names: list[str], pictures: Pictures) -> Iterator[Figure]:
    panels = {run: _panels(run, names) for run in runs}
    time_s = time_limits_s(*(run.recording.trajectory for run in runs))
    required = [limit for run in runs for limit in run.limits]
    for part, first in enumerate(range(0, len(names), PANELS_PER_FIGURE), 1):
        limits = {
            name: range_with_limits(
                value_limits(c for run in runs for c in panels[run].get(name, {}).values()),
                on_signal(required, name),
            )
            for name in names[first : first + PANELS_PER_FIGURE]
        }
        yield from pictures.add_per_run(
            f"signals-part{part}" if first else "signals",
            [run for run in runs if limits.keys() & panels[run]],
            partial(lambda shown, run: signal_chart(run, panels[run], shown, time_s), limits),
            title=f"Signals over time, part {part}" if first else "Signals over time",
            reading=CAPTION,
            wide=True,
        )


def _panels(run: ReportedRun, names: list[str]) -> dict[str, Panel]:
    trajectory = run.recording.trajectory
    return {
        name: {board: signal_steps(one, trajectory.start_tick) for board, one in group.items()}
        for name, group in signals_by_name(trajectory).items()
        if name in names
    }


def _table(runs: Sequence[ReportedRun]) -> PageTable:
    several = len(runs) > 1
    rows = [
        [name, *[run.label] * several, *_cells(run.recording.trajectory.signals.get(name))]
        for name in dict.fromkeys(n for run in runs for n in run.recording.trajectory.signals)
        for run in runs
    ]
    return PageTable(
        "Signal values",
        "The extremes cover the finite values. A dash means that there is no such value.",
        ["signal", *["run"] * several, "min", "max", "last", "non-finite ticks"],
        rows,
        text_columns=frozenset(range(1 + several)),
        folded=len(rows) > FOLDED_FROM,
    )


def _cells(signal: Signal | None) -> list[str]:
    if signal is None:
        return ["-"] * 4
    low, high, last, non_finite = np.inf, -np.inf, "-", 0
    for block in blocks(len(signal.values)):
        if len(values := signal.values[block][signal.is_set[block]]):
            finite = values[np.isfinite(values)]
            low, high = finite.min(initial=low), finite.max(initial=high)
            last, non_finite = f"{values[-1]:.7g}", non_finite + len(values) - len(finite)
    return [*(f"{end:.7g}" if low <= high else "-" for end in (low, high)), last, f"{non_finite:,}"]
