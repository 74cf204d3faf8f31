"""The consensus figure: rounds to agreement, elections with several winners, and wall time.

By default the horizontal axis is the number of boards, each network has a column of panels, and
each loss has a line. If there are wireless cases, columns and lines are swapped. With more losses
than board counts, the axis is the loss, each board count has a column, and each network has a line.

As in `decmesh.plots.figures`, the same results give a byte-identical file.
"""

from collections.abc import Callable, Sequence
from math import nan
from pathlib import Path
from typing import Any, NamedTuple

from matplotlib import style
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import (
    FixedLocator,
    LogFormatter,
    LogLocator,
    NullLocator,
    PercentFormatter,
)

from decmesh.plots.drawing import INK, PALE, series_style
from decmesh.plots.figures import DOTS_PER_INCH, STYLE, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.studies.consensus.graphs import GRAPHS
from decmesh.studies.consensus.run import ConsensusRow, Quantiles, observed_beyond_r
from decmesh.studies.figure_files import save_figure
from decmesh.studies.labels import loss_label

ROW_IN, ABOVE_IN, BELOW_IN = 1.55, 0.52, 0.4
NOTE_IN, NOTE_POINTS = 0.14, 7.0
OFFSET = 0.04
"""Horizontal offset between lines that would overlap, as a fraction of the number of boards."""
OFFSET_LOSS = 0.003
"""The same offset on the loss axis."""
TICKS_MAX = 7
WIDE_RATIO = 300.0
"""An axis with at least this ratio between its limits has ticks only at powers of ten."""
DIAMETER: dict[str, Any] = {"color": PALE, "linewidth": 3.0, "zorder": 0}
LABELS = ("Rounds to agreement", "Several winners after R rounds", "Wall time to agreement (ms)")


class Layout(NamedTuple):
    """The assignment of results to the horizontal axis, columns of panels and lines."""

    over_loss: bool
    """Whether the horizontal axis is the loss instead of the number of boards."""
    column_of: Callable[[ConsensusRow], str]
    line_of: Callable[[ConsensusRow], str]

    def place(self, row: ConsensusRow) -> tuple[str, str]:
        """Return the column and the line of a row."""
        return self.column_of(row), self.line_of(row)

    def x_of(self, row: ConsensusRow, offset: float = 0.0) -> float:
        """Return the horizontal position of a row, shifted by `offset` steps."""
        if self.over_loss:
            return row.loss + OFFSET_LOSS * offset
        return row.boards * (1.0 + OFFSET * offset)


def consensus_figure(rows: Sequence[ConsensusRow], stem: Path) -> list[Path]:
    """Draw all results and return the files written. Raises OSError."""
    layout = _layout(rows)
    ordered = sorted(rows, key=lambda row: (row.loss, row.boards))
    columns = list(dict.fromkeys(map(layout.column_of, ordered)))
    lines = list(dict.fromkeys(map(layout.line_of, ordered)))
    painters = [draw_rounds, draw_several]
    if any(row.wall_ms.p50 is not None for row in rows):
        painters.append(draw_wall)
    notes = figure_notes(rows, "Percentiles that fall on the others are not drawn.")
    below_in = BELOW_IN + NOTE_IN * len(notes)
    height_in = ABOVE_IN + ROW_IN * len(painters) + below_in
    with style.context(["default", STYLE]):
        figure = Figure(figsize=(WIDTH_IN, height_in), dpi=DOTS_PER_INCH)
        figure.subplots_adjust(
            left=0.075,
            right=0.99,
            bottom=below_in / height_in,
            top=1.0 - ABOVE_IN / height_in,
            wspace=0.08,
            hspace=0.14,
        )
        panels = figure.subplots(
            len(painters), len(columns), sharex=True, sharey="row", squeeze=False
        )
        for name, column in zip(columns, panels.T, strict=True):
            for order, line in enumerate(lines):
                series = [row for row in rows if layout.place(row) == (name, line)]
                series.sort(key=layout.x_of)
                xs = [layout.x_of(row, order - (len(lines) - 1) / 2) for row in series]
                for axes, draw in zip(column, painters, strict=True):
                    draw(axes, series, order, xs)
                hops = [row.diameter for row in series]
                column[0].plot([layout.x_of(row) for row in series], hops, **DIAMETER)
            column[0].set_title(name, loc="left", weight="bold")
            column[-1].set_xlabel("Packet loss" if layout.over_loss else "Boards")
        _format_axes(panels, rows, over_loss=layout.over_loss)
        figure.align_ylabels(panels[:, 0])
        _draw_legend(figure, lines)
        figure.text(0.075, 0.04 / height_in, "\n".join(notes), size=NOTE_POINTS, va="bottom")
        return save_figure(figure, stem)


def figure_notes(rows: Sequence[ConsensusRow], consequence: str) -> list[str]:
    """Return notes on differences from a run, and on elections that never agreed."""
    notes = []
    if observed_beyond_r(rows):
        notes.append("Agreement is observed beyond R rounds. In a run, an election ends after R.")
    worst = min(rows, key=lambda row: row.agreed_epochs / row.epochs, default=None)
    if worst is not None and worst.agreed_epochs < worst.epochs:
        count = f"{worst.agreed_epochs:,} of {worst.epochs:,}"
        notes.append(f"At the worst point, {count} elections agreed. {consequence}")
    return notes


def _layout(rows: Sequence[ConsensusRow]) -> Layout:
    if len({row.loss for row in rows}) > len({row.boards for row in rows}):
        return Layout(over_loss=True, column_of=_boards, line_of=network_title)
    if all(row.weakest is None for row in rows):
        return Layout(over_loss=False, column_of=network_title, line_of=_loss)
    return Layout(over_loss=False, column_of=_loss, line_of=network_title)


def _boards(row: ConsensusRow) -> str:
    return f"{row.boards:,} boards"


def network_title(row: ConsensusRow) -> str:
    """Capitalise a built-in name. The names of files may differ only in case."""
    built_in = row.graph in GRAPHS or row.weakest is not None
    return row.graph.capitalize() if built_in else row.graph


def _loss(row: ConsensusRow) -> str:
    return f"{loss_label(row.loss)} packet loss"


def draw_rounds(axes: Axes, rows: Sequence[ConsensusRow], order: int, xs: Sequence[float]) -> None:
    """Draw one line of the rounds until all boards had the maximum."""
    _draw_quantiles(axes, xs, [row.agreement_rounds for row in rows], order)


def draw_several(axes: Axes, rows: Sequence[ConsensusRow], order: int, xs: Sequence[float]) -> None:
    """Draw one line of the fraction of epochs that enabled more than one board."""
    axes.plot(xs, [row.enabled_2_or_more / row.epochs for row in rows], **line_style_for(order))


def draw_wall(axes: Axes, rows: Sequence[ConsensusRow], order: int, xs: Sequence[float]) -> None:
    """Draw one line of the wall time until all boards had the maximum."""
    _draw_quantiles(axes, xs, [row.wall_ms for row in rows], order)


def _draw_quantiles(
    axes: Axes, xs: Sequence[float], quantiles: Sequence[Quantiles], order: int
) -> None:
    """Draw a line through the medians, with a bar from each up to its 99th percentile."""
    line_style = line_style_for(order)
    axes.plot(xs, [nan if point.p50 is None else point.p50 for point in quantiles], **line_style)
    for x, point in zip(xs, quantiles, strict=True):
        if point.p50 is not None and point.p99 is not None:
            axes.plot((x, x), (point.p50, point.p99), color=line_style["color"], linewidth=0.8)


def line_style_for(order: int) -> dict[str, Any]:
    """Return the style of the line at a position in the legend."""
    return {**series_style(order), "linewidth": 0.9, "markersize": 2.8}


def _format_axes(panels: Any, rows: Sequence[ConsensusRow], *, over_loss: bool) -> None:
    """Scale boards, rounds and time logarithmically, with plain numbers."""
    for axes, label in zip(panels[:, 0], LABELS, strict=False):
        axes.set_ylabel(label)
        if label == LABELS[1]:
            axes.yaxis.set_major_formatter(PercentFormatter(1.0))
            axes.set_ylim(bottom=-0.03 * axes.get_ylim()[1])
            continue
        axes.set_yscale("log")
        low, high = axes.get_ylim()
        is_narrow = high < WIDE_RATIO * low
        axes.yaxis.set_major_locator(LogLocator(subs=(1.0, 2.0, 5.0) if is_narrow else (1.0,)))
        axes.yaxis.set_major_formatter(_format_tick)
        axes.yaxis.set_minor_locator(NullLocator())
    scale_x(panels[0, 0], rows, over_loss=over_loss)


def scale_x(axes: Axes, rows: Sequence[ConsensusRow], *, over_loss: bool) -> None:
    """Label the horizontal axis with percentages, or logarithmically with numbers of boards."""
    if over_loss:
        axes.xaxis.set_major_formatter(PercentFormatter(1.0))
        return
    boards = sorted({row.boards for row in rows})
    axes.set_xscale("log")
    if len(boards) <= TICKS_MAX:
        axes.xaxis.set_major_locator(FixedLocator(boards))
        axes.xaxis.set_minor_locator(NullLocator())
    axes.xaxis.set_major_formatter(_format_tick)
    axes.xaxis.set_minor_formatter(LogFormatter())  # The default writes mathtext.


def _format_tick(value: float, _place: float) -> str:
    return f"{value:g}"


def _draw_legend(figure: Figure, lines: Sequence[str]) -> None:
    """Draw one legend for all panels, above them."""
    handles = [Line2D([], [], **line_style_for(order)) for order in range(len(lines))]
    bar = Line2D([], [], color=INK, linewidth=0.8, marker="|", markersize=7.0, linestyle="none")
    add_legend(
        figure,
        [*handles, Line2D([], [], **DIAMETER), bar],
        [
            *lines,
            "diameter",
            "median to p99",
        ],
        loc="upper left",
        bbox_to_anchor=(0.065, 1.0),
        ncols=len(lines) + 2,
        columnspacing=1.6,
        handletextpad=0.5,
    )
