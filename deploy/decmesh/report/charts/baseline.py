"""The torques of a law and of its baseline, and their difference."""

from collections.abc import Sequence

import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import MaxNLocator

from decmesh.metrics.measures.mismatch import compared_torques
from decmesh.plots.drawing import INK, SEGMENT_COLOURS, time_limits_s
from decmesh.plots.legends import add_legend
from decmesh.plots.limit_lines import LIMIT_COLOUR, LINE, draw_limits, range_with_limits
from decmesh.plots.signal_steps import Steps, signal_steps
from decmesh.report.charts import strips
from decmesh.report.charts.signals import LEGEND_ROW_IN, Style, value_limits
from decmesh.report.runs import ReportedRun
from decmesh.verdict.rules.first_mismatch import ALREADY, limited_joint, mismatch_tick

PANEL_IN = 1.1
LAW: Style = {"color": SEGMENT_COLOURS[0], "linewidth": 0.9}
BASELINE: Style = {"color": SEGMENT_COLOURS[1], "linewidth": 0.9, "linestyle": (0, (3, 2))}
DIFFERENCE: Style = {"color": INK, "linewidth": 0.7}
MARK: Style = {"color": LIMIT_COLOUR, "linewidth": 1.0, "zorder": 4}


def baseline_chart(run: ReportedRun, joint: str) -> Figure:
    """Draw a joint that has `compared_torques`."""
    trajectory, board = run.recording.trajectory, run.joints.index(joint)
    tick_s, time_s = trajectory.tick_s, time_limits_s(trajectory)
    torques = compared_torques(trajectory, board)
    assert torques is not None
    law, baseline, difference = (signal_steps(each, trajectory.start_tick) for each in torques)
    heights, spans = [LEGEND_ROW_IN, PANEL_IN, PANEL_IN], run.analysis.spans
    left_in = strips.left_margin_in((), spans)
    figure, (key, both, apart) = strips.stacked_panels(heights, time_s, left_in, spans, tick_s)
    limits = [each for each in run.limits if limited_joint(each) == joint]
    _draw_curves(both, f"Torque of {joint} (N m)", [(law, LAW), (baseline, BASELINE)], tick_s)
    _draw_curves(apart, "Law minus baseline (N m)", [(difference, DIFFERENCE)], tick_s)
    mirrored = [each._replace(limit=-each.limit) for each in limits]
    apart.set_ylim(range_with_limits(apart.get_ylim(), [*limits, *mirrored]))
    draw_limits(apart, limits)
    for each in mirrored:
        apart.axhline(each.limit, **LINE)
    styles = {"law": LAW, "baseline": BASELINE}
    if (tick := mismatch_tick(trajectory, board)) is not None:
        first_s = tick * tick_s
        first = trajectory.scoped(f"first mismatch at {first_s:.9g} s")
        label = ALREADY if trajectory.may_be_earlier(tick) else first
        styles[label] = MARK | {"marker": "^", "markersize": 4}
        for axes in (both, apart):
            axes.axvline(first_s, marker="^", markersize=4, markevery=[0], clip_on=False, **MARK)
    key.set_axis_off()
    handles = [Line2D([], [], **style) for style in styles.values()]
    add_legend(key, handles, [*styles], ncols=len(styles), loc="center left", borderaxespad=0.0)
    return figure


def _draw_curves(
    axes: Axes, title: str, curves: Sequence[tuple[Steps, Style]], tick_s: float
) -> None:
    strips.strip_title(axes, title)
    axes.set_ylim(value_limits(curve for curve, _ in curves))
    axes.yaxis.set_major_locator(MaxNLocator(5, steps=[1, 2, 5, 10]))
    axes.yaxis.set_major_formatter("{x:.6g}")
    for curve, style in curves:
        values = np.where(curve.on_scale, curve.values, np.nan)
        axes.plot(curve.ticks * tick_s, values, drawstyle="steps-post", **style)
