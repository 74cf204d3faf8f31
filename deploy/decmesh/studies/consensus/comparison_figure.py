"""The figure that compares protocols, buses and delays.

Each variant is a line and each quantity a row of panels. The horizontal axis is the number of
boards, or the loss if that has more values; the other one and the graph select the column.
"""

from collections.abc import Callable, Sequence
from math import nan
from pathlib import Path
from typing import Any, NamedTuple

from matplotlib import style
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import FuncFormatter, LogLocator, NullLocator, PercentFormatter

from decmesh.plots.drawing import INK
from decmesh.plots.figures import DOTS_PER_INCH, STYLE, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.studies.consensus.figure import (
    NOTE_IN,
    NOTE_POINTS,
    Layout,
    figure_notes,
    line_style_for,
    network_title,
    scale_x,
)
from decmesh.studies.consensus.run import ConsensusRow, Quantiles, agreed_rounds
from decmesh.studies.consensus.table import variant_columns
from decmesh.studies.figure_files import save_figure
from decmesh.studies.labels import loss_label

ROW_IN, SINGLE_ROW_IN, COLUMN_IN, MARGIN_IN = 1.35, 2.6, 1.35, 0.8
WIDTH_IN_MAX = 60.0
LEGEND_CHARACTERS_PER_IN, LEGEND_HANDLE_CHARACTERS = 16, 9
DECADES_WITH_SUBTICKS = 1000.0


class Quantity(NamedTuple):
    """One row of panels."""

    label: str
    value: Callable[[ConsensusRow], Quantiles | float | None]
    is_fraction: bool = False


ROUNDS = Quantity("Rounds to agreement", agreed_rounds)
LATENCY = Quantity("Consensus latency (ms)", lambda row: row.latency_ms)
DECISION = Quantity("Time to decision (ms)", lambda row: row.decision_ms)
BYTES = Quantity("kB per election", lambda row: (row.bytes_per_election or nan) / 1e3)
UNAGREED = Quantity("No agreement by R", lambda row: 1.0 - row.agreed_in_rounds, is_fraction=True)
SEVERAL = Quantity(
    "Several winners", lambda row: row.enabled_2_or_more / row.epochs, is_fraction=True
)
NONE = Quantity("No winner", lambda row: row.enabled_0 / row.epochs, is_fraction=True)
WRONG = Quantity("Wrong winner", lambda row: _fraction(row.wrong_winner, row), is_fraction=True)
FAULTED = Quantity("Faulted", lambda row: row.faulted_epochs / row.epochs, is_fraction=True)


def comparison_figure(rows: Sequence[ConsensusRow], stem: Path) -> list[Path]:
    """Draw the comparison and return its files. Raises OSError."""
    layout, quantities = _layout(rows), _quantities(rows)
    columns = list(dict.fromkeys(map(layout.column_of, rows)))
    lines = list(dict.fromkeys(map(layout.line_of, rows)))
    width_in = min(max(WIDTH_IN, COLUMN_IN * len(columns)), WIDTH_IN_MAX)
    notes = figure_notes(rows, "Rounds and latency cover only those that did.")
    height_in = MARGIN_IN + max(SINGLE_ROW_IN, ROW_IN * len(quantities)) + NOTE_IN * len(notes)
    with style.context(["default", STYLE]):
        figure = Figure(figsize=(width_in, height_in), dpi=DOTS_PER_INCH, layout="constrained")
        panels = figure.subplots(
            len(quantities), len(columns), sharex="col", sharey="row", squeeze=False
        )
        for name, column in zip(columns, panels.T, strict=True):
            for order, line in enumerate(lines):
                series = sorted(
                    (r for r in rows if layout.place(r) == (name, line)), key=layout.x_of
                )
                xs = [layout.x_of(row, (order - (len(lines) - 1) / 2) / 2) for row in series]
                for axes, quantity in zip(column, quantities, strict=True):
                    _draw(axes, xs, [quantity.value(row) for row in series], order)
            shown = [row for row in rows if layout.column_of(row) == name]
            scale_x(column[0], shown, over_loss=layout.over_loss)
            if len({layout.x_of(row) for row in shown}) == 1:
                column[0].margins(x=1.0)
            column[0].set_title(name, loc="left", weight="bold")
            column[-1].set_xlabel("Packet loss" if layout.over_loss else "Boards")
        for axes, quantity in zip(panels[:, 0], quantities, strict=True):
            _scale_y(axes, quantity)
        figure.align_ylabels(panels[:, 0])
        _legend(figure, lines)
        if notes:
            figure.supxlabel("\n".join(notes), x=0.01, ha="left", size=NOTE_POINTS)
        return save_figure(figure, stem)


def _layout(rows: Sequence[ConsensusRow]) -> Layout:
    over_loss = len({row.loss for row in rows}) > len({row.boards for row in rows})
    cells = variant_columns(rows).values()

    def column_of(row: ConsensusRow) -> str:
        fixed = f"{row.boards:,} boards" if over_loss else f"{loss_label(row.loss)} loss"
        return f"{network_title(row)}, {fixed}"

    return Layout(over_loss, column_of, lambda row: ", ".join(cell(row) for cell in cells))


def _quantities(rows: Sequence[ConsensusRow]) -> list[Quantity]:
    """Select the rows of panels. Buses and delays alone change little but the latency."""
    if "protocol" in variant_columns(rows):
        failures = [each for each in (WRONG, FAULTED) if any(map(each.value, rows))]
        return [ROUNDS, LATENCY, DECISION, BYTES, UNAGREED, SEVERAL, NONE, *failures]
    return [LATENCY, SEVERAL] if any(row.enabled_2_or_more for row in rows) else [LATENCY]


def _fraction(count: int | None, row: ConsensusRow) -> float | None:
    return None if count is None else count / row.epochs


def _draw(
    axes: Axes, xs: Sequence[float], values: Sequence[Quantiles | float | None], order: int
) -> None:
    line_style = line_style_for(order)
    medians = [value.p50 if isinstance(value, Quantiles) else value for value in values]
    axes.plot(xs, [nan if value is None else value for value in medians], **line_style)
    for x, value in zip(xs, values, strict=True):
        if isinstance(value, Quantiles) and value.p50 is not None and value.p99 is not None:
            axes.plot((x, x), (value.p50, value.p99), color=line_style["color"], linewidth=0.8)


def _scale_y(axes: Axes, quantity: Quantity) -> None:
    axes.set_ylabel(quantity.label)
    low, high = axes.get_ylim()
    if quantity.is_fraction:
        high = max(1.04 * high, 0.1)
        axes.set_ylim(-0.04 * high, high)
        axes.yaxis.set_major_formatter(PercentFormatter(1.0))
    elif axes.dataLim.y0 > 0.0 and high > 5.0 * axes.dataLim.y0 and low < high:
        axes.set_yscale("log")
        is_narrow = high < DECADES_WITH_SUBTICKS * axes.dataLim.y0
        axes.yaxis.set_major_locator(LogLocator(subs=(1.0, 3.0) if is_narrow else (1.0,)))
        axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _place: f"{value:g}"))
        axes.yaxis.set_minor_locator(NullLocator())
    else:
        axes.set_ylim(0.0, 1.05 * high)


def _legend(figure: Figure, lines: Sequence[str]) -> None:
    bar: dict[str, Any] = {"color": INK, "marker": "|", "markersize": 7.0, "linestyle": "none"}
    handles = [Line2D([], [], **line_style_for(order)) for order in range(len(lines))]
    labels = [*lines, "median to p99"]
    widths = [len(label) + LEGEND_HANDLE_CHARACTERS for label in labels]
    available = figure.get_figwidth() * LEGEND_CHARACTERS_PER_IN
    columns = len(labels) if sum(widths) <= available else available // max(widths)
    add_legend(
        figure,
        [*handles, Line2D([], [], **bar)],
        labels,
        loc="outside upper left",
        ncols=max(1, int(columns)),
    )
