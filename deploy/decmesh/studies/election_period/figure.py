"""The T_e figure: (A) overshoot, (B) rise time, (C) settling time and (D) energy over the period.

As in `decmesh.plots.figures`, the same results give a byte-identical file. A threshold that was
never reached is marked in a band above the data, and a fall is marked with a cross.
"""

from collections.abc import Callable, Sequence
from math import nan
from typing import Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import FuncFormatter, LogLocator, MaxNLocator, NullFormatter, NullLocator

from decmesh.plots.drawing import INK, PALE, series_style
from decmesh.plots.figures import DOTS_PER_INCH, STYLE, WIDTH_IN
from decmesh.plots.legends import add_legend, legend_entries
from decmesh.plots.text_size import legend_columns, legend_rows
from decmesh.studies.election_period.run import PERIOD, variables
from decmesh.studies.figure_files import set_caption
from decmesh.studies.study.task import Row
from plant_server.session.record import COMPLETE

HEIGHT_IN, BOTTOM, TOP = 4.0, 0.095, 0.875
"""The height with a one-row legend, and the lower and upper edge of the panels as fractions of it.
"""
LEGEND_ROW_IN = 0.14
INDICES = (
    ("A", "Overshoot (°)", "overshoot_deg", False),
    ("B", "Rise time to the reference (s)", "rise_s", True),
    ("C", "Settling time, 2 % of peak error (s)", "settling_band_s", False),
)
"""Letter, title, summary key, and whether the scale is logarithmic."""
ENERGIES = {"positive": "energy_j", "absolute": "energy_absolute_j", "|net|": "energy_net_j"}
BASELINE_STYLE: dict[str, Any] = {"linewidth": 0.8, "linestyle": (0, (5, 3)), "zorder": 1}
DATA_FRACTION = 0.82
"""Fraction of a panel's height below the band of "never" markers."""
ROW = 0.055
LOG_LOW_S = 0.03
LOG_TICKS = [step * 10.0**decade for decade in range(-3, 4) for step in (1.0, 2.0, 5.0)]


class Line(NamedTuple):
    """One line of a panel."""

    label: str
    order: int
    """The index of the colour, line style and marker."""
    value_of: Callable[[Row], float | None]


def te_drawing(rows: Sequence[Row], default_s: float) -> Figure:
    """Draw all panels, in the plot style. `default_s` is the scenario's own T_e."""
    figure = Figure(figsize=(WIDTH_IN, HEIGHT_IN), dpi=DOTS_PER_INCH)
    figure.subplots_adjust(left=0.05, right=0.99, bottom=BOTTOM, top=TOP, wspace=0.11, hspace=0.24)
    panels = figure.subplots(2, 2, sharex=True).ravel()
    names = variables(rows)
    for axes, (letter, title, key, log) in zip(panels, INDICES, strict=False):
        axes.set_title(rf"$\bf{{{letter}}}$  {title}", loc="left", parse_math=True)
        lines = [Line(name, i, _index(name, key)) for i, name in enumerate(names)]
        draw(axes, lines, rows, log=log)
    panels[3].set_title(r"$\bf{D}$  Energy: work of all joints (J)", loc="left", parse_math=True)
    energies = [
        Line(label, len(names) + i, _energy(key)) for i, (label, key) in enumerate(ENERGIES.items())
    ]
    draw(panels[3], energies, rows, log=False)
    add_legend(panels[3], loc="best", ncols=3, columnspacing=1.2)
    for axes in panels:
        _period_axis(axes, rows, default_s)
    _draw_legend(figure, panels[0], default_s)
    set_caption(figure, "Step response and energy by election period, with one run per point.")
    return figure


def draw(axes: Axes, lines: Sequence[Line], rows: Sequence[Row], *, log: bool) -> None:
    """Draw lines over T_e, and their values without elections as dashed lines."""
    completed = [row for row in rows if row["ending"] == COMPLETE]
    values = [line.value_of(row) for line in lines for row in completed]
    _scale(axes, [value for value in values if value is not None], log=log, never=None in values)
    for order, line in enumerate(lines):
        line_style = _line_style(line.order)
        for row in completed:
            value = line.value_of(row)
            if PERIOD not in row and value is not None:
                axes.axhline(value, color=line_style["color"], **BASELINE_STYLE)
        by_period = {row[PERIOD]: line.value_of(row) for row in completed if PERIOD in row}
        ys = [nan if value is None else value for value in by_period.values()]
        axes.plot(list(by_period), ys, label=line.label, **line_style)
        never = [period_s for period_s, value in by_period.items() if value is None]
        heights = [1.0 - (order + 0.4) * ROW] * len(never)
        hollow = {**line_style, "linestyle": "none", "markerfacecolor": "white"}
        axes.plot(never, heights, transform=axes.get_xaxis_transform(), **hollow)
    fallen = [row[PERIOD] for row in rows if row["ending"] != COMPLETE and PERIOD in row]
    cross: dict[str, Any] = {
        "color": INK,
        "linestyle": "none",
        "marker": "x",
        "markersize": 5.0,
        "clip_on": False,
    }
    axes.plot(fallen, [0.0] * len(fallen), transform=axes.get_xaxis_transform(), **cross)


def _scale(axes: Axes, values: Sequence[float], *, log: bool, never: bool) -> None:
    """Fit the vertical axis to the values and, with `never`, to the band of markers above them."""
    top, fraction = max(values, default=1.0), DATA_FRACTION if never else 0.95
    if log:
        low = min([LOG_LOW_S, *values])
        axes.set_yscale("log")
        axes.set_yticks([tick for tick in LOG_TICKS if low <= tick <= top])
        axes.yaxis.set_minor_locator(NullLocator())
        axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _place: f"{value:g}"))
        axes.set_ylim(low, low * (top / low) ** (1.0 / fraction))
    else:
        ticks = MaxNLocator(6, steps=[1, 2, 5, 10]).tick_values(0.0, top)
        axes.set_yticks([tick for tick in ticks if 0.0 <= tick <= top])
        axes.set_ylim(-0.04 * top, top / fraction)
    if never:
        height = (1.0 + DATA_FRACTION) / 2.0
        axes.text(-0.01, height, "never", transform=axes.transAxes, ha="right", va="center")


def _index(name: str, key: str) -> Callable[[Row], float | None]:
    return lambda row: row.get(f"{name}_{key}")


def _energy(key: str) -> Callable[[Row], float | None]:
    return lambda row: abs(row[key])


def _line_style(order: int) -> dict[str, Any]:
    sizes = {"linewidth": 0.9, "markersize": 2.8, "markeredgewidth": 0.7}
    return {**series_style(order), **sizes}


def _period_axis(axes: Axes, rows: Sequence[Row], default_s: float) -> None:
    """Scale T_e logarithmically, with plain numbers, and mark the scenario's own value."""
    periods_s = [row[PERIOD] for row in rows if PERIOD in row]
    low, high = min(periods_s, default=default_s), max(periods_s, default=default_s)
    axes.set_xscale("log")
    axes.set_xlim(low / 1.06, high * 1.06)
    axes.xaxis.set_major_locator(LogLocator(subs=(1.0, 2.0, 5.0)))
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _place: f"{value:g}"))
    axes.xaxis.set_minor_formatter(NullFormatter())
    if low <= default_s <= high:
        axes.axvline(default_s, color=PALE, linewidth=0.8, zorder=0)
    if axes.get_subplotspec().is_last_row():  # type: ignore[union-attr]
        axes.set_xlabel("Election period Tₑ (s)")


def _draw_legend(figure: Figure, axes: Axes, default_s: float) -> None:
    """Draw one legend for all panels, above them."""
    handles, labels = legend_entries(axes)
    grey: dict[str, Any] = {"color": INK, "linestyle": "none", "markersize": 3.4}
    marks = {
        "without elections": Line2D([], [], color=INK, **BASELINE_STYLE),
        f"Tₑ = {default_s:g} s": Line2D([], [], color=PALE, linewidth=0.8),
        "never": Line2D([], [], **grey, marker="o", markerfacecolor="white"),
        "fell": Line2D([], [], **grey, marker="x"),
    }
    all_labels = [*labels, *marks]
    columns = legend_columns(all_labels, STYLE["legend.fontsize"], 0.9 * WIDTH_IN)
    extra_in = LEGEND_ROW_IN * (legend_rows(all_labels, columns) - 1)
    figure.set_size_inches(WIDTH_IN, HEIGHT_IN + extra_in)
    figure.subplots_adjust(
        bottom=BOTTOM * HEIGHT_IN / (HEIGHT_IN + extra_in),
        top=1.0 - ((1.0 - TOP) * HEIGHT_IN + extra_in) / (HEIGHT_IN + extra_in),
    )
    add_legend(
        figure,
        [*handles, *marks.values()],
        all_labels,
        loc="upper left",
        bbox_to_anchor=(0.045, 1.0),
        ncols=columns,
        columnspacing=1.6,
        handletextpad=0.5,
    )
