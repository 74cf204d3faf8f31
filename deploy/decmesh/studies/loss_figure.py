"""The figure of the loss study: (A) agreement and (B) balance over the frame loss.

If a run fell, a third panel (C) shows the fall rate. As in `decmesh.plots.figures`, the same
results give a byte-identical file.
"""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import PercentFormatter

from decmesh.metrics.measures.table import STANDING_FROM_S
from decmesh.plots.drawing import INK, draw_range, nested_marker_size, series_style
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.studies.consensus.theory import several_enabled
from decmesh.studies.fall_rate_figure import TITLE, draw_fall_rates, mark_point
from decmesh.studies.figure_files import set_caption
from decmesh.studies.loss import LOSS, LOSSES, ROUNDS
from decmesh.studies.study.groups import MeasureSpread, StudyGroup
from decmesh.studies.study.table import mark_legend, marks

HEIGHT_IN = 2.7
CLOSED_FORMS = (
    ("R = 2, ends: 1 - p²", (0, (5, 3)), True),
    ("R = 2, middle: 1 - (1 - q²)²", (0, (2, 1.5)), False),
)
"""Label, dashes, and whether maximum and runner-up sit at the two ends."""
STANDING_LABEL = f"filled: from upright, after {STANDING_FROM_S:g} s"
DEVIATION_LABEL = "hollow: from the loss-free run"
CAPTION = "Markers: mean over the seeds. Bars in B: their range. Thin lines in A: theory."


def loss_drawing(groups: Sequence[StudyGroup]) -> Figure:
    """Draw all panels. The caller must have activated the plot style."""
    falls = any(group.fell for group in groups)
    figure = Figure(figsize=(WIDTH_IN, HEIGHT_IN * (2 if falls else 1)), dpi=DOTS_PER_INCH)
    grid = figure.add_gridspec(2 if falls else 1, 2)
    bottom, top = (0.1, 0.95) if falls else (0.15, 0.9)
    figure.subplots_adjust(0.075, bottom, 0.985, top, wspace=0.22, hspace=0.3)
    draw_agreement(figure.add_subplot(grid[0, 0]), groups)
    draw_balance(figure.add_subplot(grid[0, 1]), groups)
    if falls:
        draw_falls(figure.add_subplot(grid[1, :]), groups)
    set_caption(figure, CAPTION, *mark_legend(groups))
    for axes in figure.axes:
        last = float(LOSSES[-1])
        axes.set(xlabel="Frame loss on every link", xlim=(-0.015, last + 0.015))
        axes.xaxis.set_major_formatter(PercentFormatter(1.0))
    return figure


def draw_agreement(axes: Axes, groups: Sequence[StudyGroup]) -> None:
    """Draw how often more than one board was enabled, one line per R (A)."""
    loss = np.linspace(0.0, max(group.values[LOSS] for group in groups), 101)
    for label, dashes, ends in CLOSED_FORMS:
        rate = several_enabled(loss, ends=ends)
        axes.plot(loss, rate, label=label, color=INK, linewidth=0.7, linestyle=dashes, zorder=1)
    for rounds, line, line_style in _lines(groups):
        spreads = _spreads(line, "several_enabled")
        means = [spread.mean for spread in spreads.values()]
        axes.plot(list(spreads), means, label=f"R = {rounds}", **line_style)
        _mark(axes, line, "several_enabled", line_style)
    axes.set(ylabel="Elections with several winners", ylim=(-0.02, 0.82))
    axes.yaxis.set_major_formatter(PercentFormatter(1.0))
    axes.set_title(r"$\bf{A}$  Agreement", loc="left", parse_math=True)
    add_legend(axes, loc="best", borderaxespad=0.2)


def draw_balance(axes: Axes, groups: Sequence[StudyGroup]) -> None:
    """Draw the deviation from upright and from the loss-free motion (B)."""
    top = 0.1
    for _rounds, line, line_style in _lines(groups):
        for name, face in (("standing_deg", line_style["color"]), ("astray_deg", "white")):
            spreads = _spreads(line, name)
            _draw_spreads(axes, spreads, line_style | {"markerfacecolor": face})
            _mark(axes, line, name, line_style)
            top = max([top, *(spread.most for spread in spreads.values())])
        fallen = [group.values[LOSS] for group in line if group.complete < group.runs]
        axes.plot(fallen, [0.0] * len(fallen), "x", color=line_style["color"], markersize=6.0)
    axes.set(ylabel="Largest segment deviation, RMS (°)", ylim=(-0.02 * top, 1.25 * top))
    for text, height in ((STANDING_LABEL, 1.14), (DEVIATION_LABEL, 0.8)):
        axes.text(0.0, height * top, text, color=INK, size=6.5, va="center")
    axes.set_title(r"$\bf{B}$  Balance", loc="left", parse_math=True)


def draw_falls(axes: Axes, groups: Sequence[StudyGroup]) -> None:
    """Draw the fall rate, one line per R (C)."""
    for _rounds, line, line_style in _lines(groups):
        rates = [(group.values[LOSS], group.fall_rate) for group in line]
        draw_fall_rates(axes, rates, **line_style)
    axes.set_title(rf"$\bf{{C}}$  {TITLE}", loc="left", parse_math=True)


def _mark(axes: Axes, line: Sequence[StudyGroup], name: str, line_style: dict[str, Any]) -> None:
    """Mark the means that leave runs out or include a fall."""
    for group in line:
        if (spread := group.spreads[name]) is not None:
            x, text = group.values[LOSS], marks(group, name)
            mark_point(axes, x, spread.mean, text, line_style["color"])


def _draw_spreads(
    axes: Axes, spreads: Mapping[float, MeasureSpread], line_style: dict[str, Any]
) -> None:
    """Draw a line through the means, with a bar from each minimum to its maximum."""
    for x, spread in spreads.items():
        draw_range(axes, x, (spread.least, spread.most), line_style)
    axes.plot(list(spreads), [spread.mean for spread in spreads.values()], **line_style)


def _spreads(line: Sequence[StudyGroup], name: str) -> dict[float, MeasureSpread]:
    """Return the statistics of a measure by loss, where the measure is defined."""
    by_loss = {group.values[LOSS]: group.spreads[name] for group in line}
    return {loss: spread for loss, spread in by_loss.items() if spread is not None}


def _lines(groups: Sequence[StudyGroup]) -> list[tuple[int, list[StudyGroup], dict[str, Any]]]:
    """Return each R with its groups and its style, in ascending order of R."""
    round_counts = sorted({group.values[ROUNDS] for group in groups})
    return [
        (
            rounds,
            [group for group in groups if group.values[ROUNDS] == rounds],
            _line_style(order, len(round_counts)),
        )
        for order, rounds in enumerate(round_counts)
    ]


def _line_style(order: int, count: int) -> dict[str, Any]:
    size = nested_marker_size(order, count)
    return {**series_style(order), "markersize": size, "markeredgewidth": 0.8}
