"""Small charts of the report: how rounds, times and fates of frames are spread.

Rule 1: a chart is as wide as a telephone, and several of them stand beside each other elsewhere.
Rule 2: times are drawn on a logarithmic scale: what matters is in the tail. p50, p90 and p99 are
        lines with their names.
Rule 3: limits are given, so that charts of several runs compare.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.colors import LinearSegmentedColormap, PowerNorm
from matplotlib.figure import Figure
from matplotlib.image import AxesImage
from matplotlib.ticker import FixedLocator, FuncFormatter, NullLocator, PercentFormatter

from decmesh.metrics.latency import Distribution, spread
from decmesh.metrics.link_counts import FATES, LinkCounts
from decmesh.plots.decimation import worst_cells
from decmesh.plots.drawing import INK, PALE, board_colour
from decmesh.plots.figures import DOTS_PER_INCH
from decmesh.plots.legends import add_legend, legend_entries
from decmesh.plots.text_size import legend_columns, names_in, rows_of, width_in
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.epochs import NOT_KNOWN, Epochs
from decmesh.report.charts.strips import MISSED
from decmesh.report.delivery import delivery_label
from decmesh.tabular.column_statistics import (
    parts,
)
from decmesh.tabular.columns import Floats, Integers

WIDTH_IN, HEIGHT_IN = 3.5, 1.9
ROW_IN, TWO_LINES_IN = 0.18, 0.27
"""Height of a row, and of one whose name has two lines."""
ROW_SIZE = 6.0
NAME_LETTERS_MAX = 18
"""A name that is longer and has two parts is written in two lines."""
BOTTOM_IN, RIGHT_IN, LEGEND_ROW_IN = 0.4, 0.16, 0.15
BINS = 60
ROUNDS_LARGE_MAX, ROUNDS_SHOWN_MAX = 12, 16
LEGEND_MAX, LEGEND_COLUMNS_MAX, LEGEND_SIZE = 6, 4, 6.5
KEY_IN = 1.3
KEY_SHARES = (0.0, 0.01, 0.1, 0.5, 1.0)
"""Width of the key to shares over time, and what is marked on it."""
DIGITS = {
    0.9: (1.0, 1.5, 2.0, 3.0, 4.0, 5.0, 6.0, 8.0),
    2.5: (1.0, 2.0, 5.0),
    np.inf: (1.0,),
}
"""Numbers on a logarithmic scale of at most so many decades: two to eight have room."""
FEW_SHOW = 0.4
"""Exponent of the scale of shares over time."""
DARK = 0.5
"""Of the largest share, from which numbers are white."""
SHARES = LinearSegmentedColormap.from_list("shares", ["#ffffff", "#dbe3e8", "#7f97a6", "#2b4352"])
FATE_LOOKS: dict[DeliveryStatus, dict[str, Any]] = {
    DeliveryStatus.HEARD: {"color": "#d9dfe3"},
    DeliveryStatus.LATE: {"color": "#ddcc77"},
    DeliveryStatus.LOST: {"color": "#882255"},
    DeliveryStatus.CORRUPT: {"color": "#999933"},
    DeliveryStatus.CUT: {"color": "#222222"},
    DeliveryStatus.DROPPED: {"color": "#cc6677"},
    DeliveryStatus.SKIPPED: {"color": "#88ccee"},
    DeliveryStatus.NOBODY: {"facecolor": "white", "edgecolor": "0.55", "hatch": "/////"},
    DeliveryStatus.VOID: {"facecolor": "white", "edgecolor": "0.55", "hatch": "....."},
    DeliveryStatus.PENDING: {"color": "0.7"},
}


class Group(NamedTuple):
    """Values that are drawn in one colour, in milliseconds or NaN."""

    label: str
    """Empty: it needs none, as there is no other."""
    colour: Any
    values_ms: Floats


def log_limits(values_ms: Sequence[Floats]) -> tuple[float, float] | None:
    """Limits of a logarithmic scale that holds all positive values; None if there are none."""
    low, high = np.inf, 0.0
    for part in parts(*values_ms):
        known = part[np.isfinite(part) & (part > 0.0)]
        low, high = float(known.min(initial=low)), float(known.max(initial=high))
    return (0.8 * low, 1.25 * high) if high else None


def histogram(groups: Sequence[Group], limits_ms: tuple[float, float], label: str) -> Figure:
    """Draw how often which time was taken, groups on top of each other, with percentiles."""
    figure, axes = _curves(groups)
    edges, counts = _binned(groups, limits_ms)
    colours = [group.colour for group in groups]
    labels = [group.label for group in groups]
    axes.hist(
        [edges[:-1]] * len(groups),
        weights=counts,
        bins=edges.tolist(),
        stacked=True,
        color=colours,
        label=labels,
        linewidth=0,
    )
    _explain_times(axes, groups, limits_ms, label)
    _place_legend(figure, axes, groups)
    return figure


def tails(groups: Sequence[Group], limits_ms: tuple[float, float], label: str) -> Figure:
    """Draw how often which time was taken, a line for each group, so that what is rare shows."""
    figure, axes = _curves(groups)
    edges, counts = _binned(groups, limits_ms)
    for group, own in zip(groups, counts, strict=True):
        axes.stairs(own, edges, color=group.colour, label=group.label, linewidth=0.9)
    _explain_times(axes, groups, limits_ms, label)
    axes.set_yscale("log")
    axes.set_ylim(bottom=0.7)
    axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _position: f"{value:.0f}"))
    axes.yaxis.set_minor_locator(NullLocator())
    _place_legend(figure, axes, groups)
    return figure


def _curves(groups: Sequence[Group]) -> tuple[Figure, Axes]:
    """A figure with a curve for each group, and room for their names below it."""
    legend_in = LEGEND_ROW_IN * rows_of(groups, _columns(groups)) if _named(groups) else 0.0
    bottom_in = BOTTOM_IN + legend_in
    return _figure(HEIGHT_IN + legend_in, left_in=0.5, top_in=0.34, bottom_in=bottom_in)


def _named(groups: Sequence[Group]) -> bool:
    """Whether there is more than one group, and not more than colours can show."""
    return 1 < len(groups) <= LEGEND_MAX


def _columns(groups: Sequence[Group]) -> int:
    return legend_columns([group.label for group in groups], LEGEND_SIZE, WIDTH_IN - RIGHT_IN)


def _place_legend(figure: Figure, axes: Axes, groups: Sequence[Group]) -> None:
    """Name the curves below the axes, where there is none."""
    if _named(groups):
        add_legend(
            figure,
            *legend_entries(axes),
            loc="lower left",
            bbox_to_anchor=(0.0, 0.0),
            ncols=_columns(groups),
            handlelength=0.8,
            columnspacing=1.0,
            fontsize=LEGEND_SIZE,
        )


def _binned(groups: Sequence[Group], limits_ms: tuple[float, float]) -> tuple[Floats, list[Floats]]:
    """Return the edges of logarithmic bins, and each group's counts in them."""
    edges = np.geomspace(*limits_ms, BINS + 1)
    return edges, [
        np.sum([np.histogram(part, edges)[0] for part in parts(group.values_ms)], axis=0)
        for group in groups
    ]


def _explain_times(
    axes: Axes, groups: Sequence[Group], limits_ms: tuple[float, float], label: str
) -> None:
    """Add percentiles, scale and names to how often which time was taken."""
    found = spread(*(group.values_ms for group in groups))
    assert found is not None, "limits come from values, so there are some"
    _mark_percentiles(axes, found)
    _log_ms(axes, limits_ms)
    axes.set(xlabel=label, ylabel="Count")


def over_time(
    share: Floats, bin_s: float, limits_s: tuple[float, float], names: Sequence[str]
) -> Figure:
    """Draw shares over time, a row for each name: white none, black all; (names, bins).

    A small share is darker than its part of black, or one in a hundred would not be seen.
    """
    figure, axes = _rows_figure(names, 0.8, least_left_in=0.62, top_in=0.36)
    share, cells = worst_cells(share)
    end_s = limits_s[0] + share.shape[1] * cells * bin_s
    shown = axes.imshow(
        np.ma.masked_invalid(share),
        aspect="auto",
        interpolation="nearest",
        origin="lower",
        cmap=MISSED,
        norm=PowerNorm(FEW_SHOW, 0.0, 1.0),
        extent=(limits_s[0], end_s, -0.5, len(names) - 0.5),
    )
    axes.set_xlim(limits_s)
    axes.set_xlabel("Time (s)")
    _draw_key(figure, shown)
    return figure


def _draw_key(figure: Figure, shown: AxesImage) -> None:
    """Draw which shade stands for which share, above the rows."""
    height_in = figure.get_size_inches()[1]
    left, bottom = 1.0 - (RIGHT_IN + KEY_IN) / WIDTH_IN, 1.0 - 0.14 / height_in
    place = figure.add_axes((left, bottom, KEY_IN / WIDTH_IN, 0.08 / height_in))
    bar = figure.colorbar(shown, cax=place, orientation="horizontal")
    bar.set_ticks(KEY_SHARES, labels=[f"{100.0 * share:g} %" for share in KEY_SHARES])
    bar.minorticks_off()
    bar.outline.set_linewidth(0.4)
    place.tick_params(length=1.5, pad=1.0, labelsize=5.0)
    figure.text(left - 0.02, bottom, "missed", size=ROW_SIZE, ha="right", va="bottom")


def _mark_percentiles(axes: Axes, found: Distribution) -> None:
    """Lines from low to high, named above; names that would touch go higher."""
    for row, (name, value) in enumerate(zip(("p50", "p90", "p99", "max"), found[1:], strict=True)):
        axes.axvline(value, color=INK, linewidth=0.7, linestyle=(0, (3, 2)))
        axes.annotate(
            name,
            (value, 1.0),
            (0.0, 2.0 + 6.5 * (row % 2)),
            xycoords=axes.get_xaxis_transform(),
            textcoords="offset points",
            size=6.0,
            ha="center",
            color=INK,
        )


def rounds_matrix(epochs: Epochs, joints: Sequence[str], rounds: int) -> Figure:
    """Draw after how many rounds each board held the agreed value: a shaded row per board."""
    columns = [*range(rounds + 1), NOT_KNOWN]
    known = [epochs.known_after[epochs.members[:, board], board] for board in range(len(joints))]
    counted = np.array([[int((of == column).sum()) for column in columns] for of in known])
    share = counted / np.maximum(counted.sum(axis=1, keepdims=True), 1)
    figure, axes = _rows_figure(joints, 0.62, least_left_in=0.62, top_in=0.08)
    axes.imshow(share, aspect="auto", origin="lower", cmap=SHARES, vmin=0.0)
    size = 6.0 if len(columns) <= ROUNDS_LARGE_MAX else 4.8
    for row, column in np.argwhere(counted > 0) if len(columns) <= ROUNDS_SHOWN_MAX else ():
        colour = "white" if share[row, column] > DARK * share.max() else INK
        number = f"{counted[row, column]}"
        axes.text(column, row, number, size=size, ha="center", va="center", color=colour)
    step = 1 + rounds // ROUNDS_LARGE_MAX
    column_in = axes.get_position().width * WIDTH_IN / len(columns)
    last_fits = step == 1 and width_in("never", ROW_SIZE) < 1.4 * column_in
    shown = list(range(0, rounds + last_fits, step))
    axes.set_xticks([*shown, rounds + 1], [*map(str, shown), "never"])
    axes.set_xlabel("Rounds to reach the agreed value")
    return figure


def ranges(
    rows: Sequence[tuple[str, Distribution]], limits_ms: tuple[float, float], label: str
) -> Figure:
    """Draw a row for each spread: a line from p50 to the most, with dots at the percentiles."""
    names = [name for name, _found in rows]
    figure, axes = _rows_figure(names, 0.72, least_left_in=0.95, top_in=0.26)
    for row, (_name, found) in enumerate(rows):
        axes.plot([found.p50, found.most], [row, row], color="0.7", linewidth=0.8, zorder=1)
    for name, marker, face in (("p50", "o", INK), ("p90", "s", "0.55"), ("p99", "D", "white")):
        values = [getattr(found, name) for _name, found in rows]
        axes.plot(
            values, range(len(rows)), marker, markersize=3.4, markeredgecolor=INK,
            markerfacecolor=face, markeredgewidth=0.6, linestyle="none", label=name,
        )  # fmt: skip
    most = [found.most for _name, found in rows]
    axes.plot(most, range(len(rows)), "|", color=INK, markersize=5.0, label="max")
    add_legend(axes,
        loc="lower right", bbox_to_anchor=(1.0, 1.0), ncols=4, borderaxespad=0.0,
        handletextpad=0.2, columnspacing=1.0, handlelength=1.0,
    )  # fmt: skip
    _log_ms(axes, limits_ms)
    axes.set_ylim(-0.6, len(rows) - 0.4)
    axes.grid(visible=True, axis="x", color=PALE, linewidth=0.4)
    axes.set_axisbelow(True)
    axes.set_xlabel(label)
    return figure


def fates(links: Sequence[LinkCounts], joints: Sequence[str]) -> Figure:
    """Draw what became of the frames of each directed link, as shares of those sent."""
    used = [fate for fate in FATES if any(link.fates[fate] for link in links)]
    columns = len(used) if len(used) <= LEGEND_COLUMNS_MAX else (len(used) + 1) // 2
    legend_in = 0.16 * rows_of(used, max(columns, 1))
    names = [f"{joints[link.sender]} → {joints[link.receiver]}" for link in links]
    figure, axes = _rows_figure(names, 0.5 + legend_in, least_left_in=0.95, top_in=legend_in)
    left = np.zeros(len(links))
    for fate in used:
        share = np.array([link.fates[fate] / max(link.sent, 1) for link in links])
        name, look = delivery_label(fate), FATE_LOOKS[fate]
        axes.barh(range(len(links)), share, 0.74, left, label=name, linewidth=0.0, **look)
        left += share
    axes.set_xlim(0.0, 1.0)
    axes.xaxis.set_major_formatter(PercentFormatter(1.0, decimals=0))
    add_legend(figure,
        *legend_entries(axes),
        loc="upper left", bbox_to_anchor=(0.01, 1.0), ncols=max(columns, 1), borderaxespad=0.0,
        handlelength=1.0, handletextpad=0.4, columnspacing=1.0,
    )  # fmt: skip
    axes.set_xlabel("Frames sent")
    return figure


def waited_for(last: Integers, joints: Sequence[str]) -> Figure:
    """Draw in which share of the ticks each board was the last to answer."""
    figure, axes = _rows_figure(joints, 0.5, least_left_in=0.62, top_in=0.06)
    share = last / max(int(last.sum()), 1)
    colours = [board_colour(board, len(joints)) for board in range(len(joints))]
    axes.barh(range(len(joints)), share, 0.74, color=colours, linewidth=0.0)
    axes.set_xlim(0.0, max(1.05 * float(share.max()), 0.05))
    axes.xaxis.set_major_formatter(PercentFormatter(1.0, decimals=0))
    axes.set_xlabel("Ticks in which the board responded last")
    return figure


def _figure(
    height_in: float, *, left_in: float, top_in: float, bottom_in: float = BOTTOM_IN
) -> tuple[Figure, Axes]:
    figure = Figure(figsize=(WIDTH_IN, height_in), dpi=DOTS_PER_INCH)
    width = (WIDTH_IN - left_in - RIGHT_IN) / WIDTH_IN
    height = (height_in - bottom_in - top_in) / height_in
    return figure, figure.add_axes((left_in / WIDTH_IN, bottom_in / height_in, width, height))


def _rows_figure(
    names: Sequence[str], around_in: float, *, least_left_in: float, top_in: float
) -> tuple[Figure, Axes]:
    """A figure with a row for each name, from the bottom up; `around_in` is its other height."""
    shown = [_in_two_lines(name) for name in names]
    row_in = TWO_LINES_IN if any("\n" in name for name in shown) else ROW_IN
    left_in = names_in(shown, ROW_SIZE, least_left_in)
    figure, axes = _figure(around_in + row_in * len(shown), left_in=left_in, top_in=top_in)
    axes.set_yticks(range(len(shown)), shown)
    axes.tick_params(axis="y", length=0.0, labelsize=ROW_SIZE)
    axes.spines["left"].set_visible(False)
    return figure, axes


def _in_two_lines(name: str) -> str:
    """Write a long name that has two parts in two lines."""
    if len(name) <= NAME_LETTERS_MAX:
        return name
    return name.replace(" → ", " →\n").replace(": ", ":\n")


def _log_ms(axes: Axes, limits_ms: tuple[float, float]) -> None:
    """A logarithmic scale with as many round numbers as have room."""
    axes.set_xscale("log")
    axes.set_xlim(limits_ms)
    decades = np.log10(limits_ms[1] / limits_ms[0])
    digits = next(digits for most, digits in DIGITS.items() if decades <= most)
    powers = 10.0 ** np.arange(np.floor(np.log10(limits_ms[0])), np.ceil(np.log10(limits_ms[1])))
    ticks = [digit * power for power in powers for digit in digits]
    axes.xaxis.set_major_locator(FixedLocator(ticks))
    axes.xaxis.set_minor_locator(NullLocator())
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _position: f"{value:g}"))
