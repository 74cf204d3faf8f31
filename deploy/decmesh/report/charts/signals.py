"""Named signals above the elections and faults of their run, with one panel per name."""

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import MaxNLocator

from decmesh.plots.drawing import INK, SEGMENT_COLOURS, SEGMENT_STYLES
from decmesh.plots.figures import WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.plots.limit_lines import draw_limits
from decmesh.plots.signal_steps import Steps
from decmesh.plots.text_size import legend_columns, legend_rows
from decmesh.report.charts import strips
from decmesh.report.limits import on_signal
from decmesh.report.runs import ReportedRun, by_leg

PANEL_IN, LEGEND_ROW_IN = 0.7, 0.13
MARKS_MAX = 150
POINT_COLUMNS, POINT_ROWS = 300, 40
"""A grid over a panel, whose cells are slightly smaller than a point."""
Panel = Mapping[int, Steps]
"""The curves of one name, by board."""
Style = dict[str, Any]
Range = tuple[float, float]


def value_limits(curves: Iterable[Steps]) -> Range:
    """Return limits that contain all curves, with room above them for off-scale marks."""
    values = np.concatenate([curve.values[curve.on_scale] for curve in curves])
    low, high = (float(values.min()), float(values.max())) if len(values) else (0.0, 0.0)
    margin = max(0.08 * (high - low), 1e-9 * abs(high)) if high > low else 0.1 * abs(high)
    return low - (margin or 1.0), high + 2.0 * (margin or 1.0)


def signal_chart(
    run: ReportedRun, panels: Mapping[str, Panel], limits: Mapping[str, Range], time_s: Range
) -> Figure:
    """Draw a panel for each name in `limits`. The run must have at least one of them."""
    spans, tick_s = run.analysis.spans, run.recording.trajectory.tick_s
    legs = [leg for leg in by_leg([run]) if leg.epochs is not None]
    left_in = strips.left_margin_in(run.joints, spans)
    plot_in = WIDTH_IN - left_in - strips.RIGHT_IN
    boards = sorted({board for name in limits for board in panels.get(name, ())})
    labels = [run.joints[board] for board in boards]
    columns = legend_columns(labels, strips.TITLE_SIZE, plot_in)
    heights = [LEGEND_ROW_IN * legend_rows(labels, columns), *[PANEL_IN] * len(limits)]
    heights += [strips.BOARD_ROW_IN * (len(leg.joints) + 1) for leg in legs]
    figure, (key, *rows) = strips.stacked_panels(heights, time_s, left_in, spans, tick_s)
    key.set_axis_off()
    styles = {board: _style(board, order) for order, board in enumerate(boards)}
    handles = [Line2D([], [], **style) for style in styles.values()]
    add_legend(key, handles, labels, ncols=columns, loc="center left", borderaxespad=0.0)
    for axes, (name, value_range) in zip(rows, limits.items(), strict=False):
        axes.set_ylim(value_range)
        _draw_panel(axes, run, name, panels.get(name, {}), styles)
        draw_limits(axes, on_signal(run.limits, name))
    for axes, leg in zip(rows[len(limits) :], legs, strict=False):
        strips.draw_winners(axes, strips.Strips(leg.recording, leg.epochs, ()))
    return figure


def _style(board: int, order: int) -> Style:
    """Keep the first line solid, since dashes hide short gaps. A repeated colour changes dashes."""
    repeats, colour = divmod(board, len(SEGMENT_COLOURS))
    dashes = SEGMENT_STYLES[(order + repeats) % len(SEGMENT_STYLES) if order else 0]
    return {"color": SEGMENT_COLOURS[colour], "linestyle": dashes, "linewidth": 0.9}


def _draw_panel(
    axes: Axes, run: ReportedRun, name: str, panel: Panel, styles: Mapping[int, Style]
) -> None:
    only = f"{run.joints[next(iter(panel))]}." if len(panel) == 1 else ""
    strips.strip_title(axes, only + name)
    axes.yaxis.set_major_locator(MaxNLocator(5, steps=[1, 2, 5, 10]))
    axes.yaxis.set_major_formatter("{x:.11g}")  # An offset or a factor would cover the title.
    if not panel:
        axes.text(0.5, 0.5, "not recorded", transform=axes.transAxes, ha="center", color=INK)
    mark_s = np.ptp(axes.get_xlim()) / MARKS_MAX
    for board, curve in panel.items():
        times_s, style = curve.ticks * run.recording.trajectory.tick_s, styles[board]
        values = np.where(curve.on_scale, curve.values, np.nan)
        axes.plot(times_s, values, drawstyle="steps-post", **style)
        _draw_points(axes, curve, run.recording.trajectory.tick_s, style["color"])
        if len(marks_s := times_s[curve.off_scale]):
            marks_s = marks_s[np.unique(marks_s // mark_s, return_index=True)[1]]
            top, place = np.full(len(marks_s), 0.96), axes.get_xaxis_transform()
            axes.plot(marks_s, top, "x", color=style["color"], ms=3, transform=place, clip_on=False)


def _draw_points(axes: Axes, curve: Steps, tick_s: float, colour: str) -> None:
    """Mark single values, and lines too short to see. One point per cell bounds the file's size."""
    cell_ticks = max(float(np.ptp(axes.get_xlim())) / tick_s / POINT_COLUMNS, 1.0)
    ticks, values, _ = curve.isolated(cell_ticks)
    if len(ticks):
        cells = ticks // cell_ticks, values // (np.ptp(axes.get_ylim()) / POINT_ROWS)
        rows = np.unique(cells, axis=1, return_index=True)[1]
        axes.plot(ticks[rows] * tick_s, values[rows], "o", color=colour, ms=2.2, mew=0)
