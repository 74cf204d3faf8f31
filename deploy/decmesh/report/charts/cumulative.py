"""Cumulative distributions of the rounds and latency of several runs, with one panel per quantity.

Equal curves are common, because rounds are small integers. Each run therefore has its own dashes,
and is drawn thinner than the runs below it.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import MaxNLocator, PercentFormatter

from decmesh.metrics.election_samples import ElectionSamples, Samples
from decmesh.metrics.measures.table import LATENCY, ROUNDS, WALL_LATENCY
from decmesh.plots.drawing import PALE
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.plots.limit_lines import draw_limits, range_with_limits
from decmesh.plots.text_size import wrapped
from decmesh.report.charts.distributions import log_limits, log_ms_axis
from decmesh.report.limits import on_series
from decmesh.scenario.requirements import Requirement
from decmesh.tabular.columns import Floats
from protocol.counts import counted

Run = tuple[str, ElectionSamples]
"""A label with its samples."""
COLOURS = ("#56B4E9", "#D55E00", "#009E73", "#000000", "#CC79A7", "#0072B2", "#E69F00")
DASHES = ("-", (0, (4, 1.5)), (0, (1.2, 1.2)), (0, (6, 1.5, 1.2, 1.5)))
THICKEST, THINNEST = 2.4, 1.0
LEFT_IN, RIGHT_IN, TOP_IN, PANEL_IN, AXIS_IN = 0.6, 0.15, 0.25, 1.5, 0.45
LEGEND_SIZE, LEGEND_LINE_IN = 6.5, 0.14
PANEL_SERIES = ROUNDS, LATENCY, WALL_LATENCY
STEPS_MAX = 1000
LINEAR_RATIO_MAX = 20.0
"""Times whose largest exceeds this multiple of the smallest get a logarithmic axis."""


def cumulative(runs: Sequence[Run], requirements: Sequence[Requirement] = ()) -> Figure:
    """Draw rounds and simulated latency, and wall-clock latency if a run has it."""
    panels: dict[str, list[Samples | None]] = {
        "Rounds to agreement": [samples.rounds for _, samples in runs],
        "Simulated latency": [samples.latency_ms for _, samples in runs],
    }
    wall = [samples.wall_latency_ms for _, samples in runs]
    if has_wall := any(one and len(one.values) for one in wall):
        panels["Wall-clock latency"] = wall
    labels = [
        wrapped(f"{label}: {_counts(samples, has_wall=has_wall)}", LEGEND_SIZE, WIDTH_IN - 0.8)
        for label, samples in runs
    ]
    legend_in = 0.1 + LEGEND_LINE_IN * sum(1 + label.count("\n") for label in labels)
    height_in = TOP_IN + PANEL_IN + AXIS_IN + legend_in
    figure = Figure(figsize=(WIDTH_IN, height_in), dpi=DOTS_PER_INCH)
    grid = figure.add_gridspec(
        1,
        len(panels),
        left=LEFT_IN / WIDTH_IN,
        right=1.0 - RIGHT_IN / WIDTH_IN,
        wspace=0.12,
        bottom=(AXIS_IN + legend_in) / height_in,
        top=1.0 - TOP_IN / height_in,
    )
    styles = [_style(index, len(runs)) for index in range(len(runs))]
    for column, (name, series) in enumerate(panels.items()):
        axes = figure.add_subplot(grid[column])
        limits = on_series(requirements, PANEL_SERIES[column])
        _format_quantity_axis(axes, name, [one.values for one in series if one], is_time=column > 0)
        if axes.get_xscale() == "linear":
            axes.set_xlim(right=range_with_limits(axes.get_xlim(), limits)[1])
        draw_limits(axes, limits, vertical=True)
        _format_share_axis(axes, labelled=column == 0)
        for samples, style in zip(series, styles, strict=True):
            if samples and samples.total:
                axes.step(*curve(samples, axes.get_xlim()), where="post", **style)
    handles = [Line2D([], [], **style) for style in styles]
    add_legend(figure, handles, labels, loc="lower left", fontsize=LEGEND_SIZE, handlelength=4.0)
    return figure


def curve(samples: Samples, limits: tuple[float, float]) -> tuple[Floats, Floats]:
    """Return values from limit to limit, and the share of all elections that needed no more."""
    ordered = np.sort(samples.values)
    steps = np.unique(ordered)
    if len(steps) > STEPS_MAX:
        steps = np.unique(ordered[np.linspace(0, len(ordered) - 1, STEPS_MAX).astype(np.int64)])
    values = np.concatenate([limits[:1], steps, limits[1:]])
    return values, np.searchsorted(ordered, values, side="right") / samples.total


def _counts(samples: ElectionSamples, *, has_wall: bool) -> str:
    """State what a run's curves cover, and what they leave out."""
    elections, wall = samples.rounds.total, samples.wall_latency_ms
    parts = [f"{samples.failed:,} of {counted(elections, 'election')} failed"] * bool(elections)
    if by_majority := elections - samples.failed - len(samples.rounds.values):
        parts.append(f"{by_majority:,} had a majority but no agreement")
    if samples.began_in_agreement:
        parts.append(f"epochs that began in agreement, not drawn: {samples.agreement_share}")
    if has_wall and wall is None:
        parts.append("no wall-clock times")
    elif wall and wall.total < elections:
        parts.append(f"{elections - wall.total:,} without a wall-clock time")
    if wall and samples.is_paced:
        parts.append("the wall clock includes pacing")
    return "; ".join(parts)


def _style(index: int, runs: int) -> dict[str, Any]:
    return {
        "color": COLOURS[index % len(COLOURS)],
        "linestyle": DASHES[index % len(DASHES)],
        "linewidth": THICKEST - (THICKEST - THINNEST) * index / max(runs - 1, 1),
    }


def _format_quantity_axis(
    axes: Axes, name: str, values: Sequence[Floats], *, is_time: bool
) -> None:
    low, high = log_limits(values) or (1.0, 1.0)
    if is_time and high > LINEAR_RATIO_MAX * low:
        log_ms_axis(axes, (low, high))
        axes.set_xlabel(f"{name} (ms, log scale)")
        return
    axes.set_xlim(0.0, high)
    axes.xaxis.set_major_locator(MaxNLocator(6, integer=not is_time, steps=[1, 2, 5, 10]))
    axes.set_xlabel(f"{name} (ms)" if is_time else name)


def _format_share_axis(axes: Axes, *, labelled: bool) -> None:
    axes.set_ylim(-0.03, 1.04)
    axes.set_yticks(np.linspace(0.0, 1.0, 5))
    axes.yaxis.set_major_formatter(PercentFormatter(1.0, decimals=0))
    axes.tick_params(axis="y", labelleft=labelled)
    axes.set_ylabel("Share of elections" if labelled else "")
    axes.grid(visible=True, axis="y", color=PALE, linewidth=0.4)
    axes.set_axisbelow(True)
