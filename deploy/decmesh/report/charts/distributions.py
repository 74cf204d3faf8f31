"""Small charts of the report: distributions of rounds, times and delivery statuses.

A chart fits the width of a phone; wider screens show several side by side. Times use a logarithmic
scale, because the tail matters most, with labelled lines at p50, p90 and p99. The caller supplies
the limits, so that charts of several runs are comparable.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.colors import LinearSegmentedColormap, PowerNorm
from matplotlib.figure import Figure
from matplotlib.image import AxesImage
from matplotlib.ticker import FixedLocator, FuncFormatter, NullLocator, PercentFormatter

from decmesh.metrics.network.latency import Distribution, spread
from decmesh.metrics.network.link_counts import SENT_STATUSES, LinkCounts
from decmesh.plots.decimation import worst_cells
from decmesh.plots.drawing import INK, PALE, board_colour
from decmesh.plots.figures import DOTS_PER_INCH, axes_at
from decmesh.plots.legends import add_legend, legend_above
from decmesh.plots.text_size import legend_columns, legend_rows, names_width_in, width_in
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.epochs import NOT_KNOWN, Epochs
from decmesh.report.charts.strips import draw_missed_shares
from decmesh.report.delivery import delivery_label
from decmesh.tabular.column_statistics import parts
from decmesh.tabular.columns import Floats, Integers

WIDTH_IN, HEIGHT_IN = 3.5, 1.9
ROW_IN, TWO_LINES_IN = 0.18, 0.27
"""The height of a row with a one-line name, and with a two-line name."""
ROWS_IN_MAX, DENSE_ROW_IN = 2.7, 0.1
"""One-line rows shrink to fit the first height, but each keeps the second for its name."""
ROW_SIZE = 6.0
NAME_LETTERS_MAX = 18
"""Longer two-part names are split into two lines."""
BOTTOM_IN, RIGHT_IN, LEGEND_ROW_IN = 0.4, 0.16, 0.15
BINS = 60
ROUNDS_LARGE_MAX, ROUND_COLUMNS_MAX = 12, 15
ROUND_GROUPS_MAX, GROUP_SIZE = 8, 5.5
GROUPED_GAMMA = 0.6
"""The elections of a long chain spread over many columns, which a linear scale leaves pale."""
LEGEND_MAX, LEGEND_COLUMNS_MAX, LEGEND_SIZE = 6, 4, 6.5
COLOUR_BAR_IN = 1.3
COLOUR_BAR_TICKS = (0.0, 0.01, 0.1, 0.5, 1.0)
"""The width and the tick positions of the colour bar in `over_time`."""
DIGITS = {
    0.9: (1.0, 1.5, 2.0, 3.0, 4.0, 5.0, 6.0, 8.0),
    2.5: (1.0, 2.0, 5.0),
    np.inf: (1.0,),
}
"""Leading digits of the ticks on a logarithmic axis, by the largest number of decades.

An axis has room for two to eight ticks.
"""
SHARE_GAMMA = 0.4
"""The exponent of the colour scale in `over_time`, which makes small shares visible."""
DARK_SHARE = 0.5
"""Cell labels are white above this share."""
SHARES = LinearSegmentedColormap.from_list("shares", ["#ffffff", "#dbe3e8", "#7f97a6", "#2b4352"])
DELIVERY_STYLES: dict[DeliveryStatus, dict[str, Any]] = {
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
    """A series of values in milliseconds, possibly NaN, that is drawn in one colour."""

    label: str
    """The legend label; empty if this is the only group."""
    colour: Any
    values_ms: Floats


def log_limits(values_ms: Sequence[Floats]) -> tuple[float, float] | None:
    """Return logarithmic axis limits for all positive values, or None if there are none."""
    low, high = np.inf, 0.0
    for part in parts(*values_ms):
        positive = part[np.isfinite(part) & (part > 0.0)]
        low, high = float(positive.min(initial=low)), float(positive.max(initial=high))
    return (0.8 * low, 1.25 * high) if high else None


def histogram(groups: Sequence[Group], limits_ms: tuple[float, float], label: str) -> Figure:
    """Draw a stacked histogram of times, with percentiles."""
    figure, axes = _histogram_figure(groups)
    edges, counts = _binned(groups, limits_ms)
    axes.hist(
        [edges[:-1]] * len(groups),
        weights=counts,
        bins=edges.tolist(),
        stacked=True,
        color=[group.colour for group in groups],
        label=[group.label for group in groups],
        linewidth=0,
    )
    _format_time_axis(axes, groups, limits_ms, label)
    _place_legend(figure, groups)
    return figure


def tails(groups: Sequence[Group], limits_ms: tuple[float, float], label: str) -> Figure:
    """Draw a histogram of times with one outline per group and a log count axis to show tails."""
    figure, axes = _histogram_figure(groups)
    edges, counts = _binned(groups, limits_ms)
    for group, group_counts in zip(groups, counts, strict=True):
        axes.stairs(group_counts, edges, color=group.colour, label=group.label, linewidth=0.9)
    _format_time_axis(axes, groups, limits_ms, label)
    axes.set_yscale("log")
    axes.set_ylim(bottom=0.7)
    axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _position: f"{value:.0f}"))
    axes.yaxis.set_minor_locator(NullLocator())
    _place_legend(figure, groups)
    return figure


def _histogram_figure(groups: Sequence[Group]) -> tuple[Figure, Axes]:
    """Create the figure and axes of a histogram, with room for a legend below."""
    columns = _columns(groups)
    legend_in = LEGEND_ROW_IN * legend_rows(groups, columns) if columns else 0.0
    bottom_in = BOTTOM_IN + legend_in
    return _figure(HEIGHT_IN + legend_in, left_in=0.5, top_in=0.34, bottom_in=bottom_in)


def _columns(groups: Sequence[Group]) -> int:
    """Return the legend's columns; 0 for one group, or for too many to distinguish by colour."""
    if not 1 < len(groups) <= LEGEND_MAX:
        return 0
    return legend_columns([group.label for group in groups], LEGEND_SIZE, WIDTH_IN - RIGHT_IN)


def _place_legend(figure: Figure, groups: Sequence[Group]) -> None:
    """Add a legend below the axes if the groups need one."""
    if columns := _columns(groups):
        add_legend(
            figure,
            loc="lower left",
            bbox_to_anchor=(0.0, 0.0),
            ncols=columns,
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


def _format_time_axis(
    axes: Axes, groups: Sequence[Group], limits_ms: tuple[float, float], label: str
) -> None:
    """Add the percentiles, the logarithmic time scale and the axis labels to a histogram."""
    distribution = spread(*(group.values_ms for group in groups))
    assert distribution is not None, "limits come from values, so there are some"
    _mark_percentiles(axes, distribution)
    log_ms_axis(axes, limits_ms)
    axes.set(xlabel=label, ylabel="Count")


def over_time(
    share: Floats, bin_s: float, limits_s: tuple[float, float], names: Sequence[str]
) -> Figure:
    """Draw a heat map of shares, (names, bins), over time: white is 0 and black is 1.

    The colour scale is non-linear, so that a share of 1 % is still visible.
    """
    figure, axes = _rows_figure(names, 0.8, min_left_in=0.62, top_in=0.36)
    share, cells = worst_cells(share)
    end_s = limits_s[0] + share.shape[1] * cells * bin_s
    image = draw_missed_shares(axes, share, (limits_s[0], end_s), PowerNorm(SHARE_GAMMA, 0.0, 1.0))
    axes.set_xlim(limits_s)
    axes.set_xlabel("Time (s)")
    _draw_colour_bar(figure, image, "missed", COLOUR_BAR_TICKS)
    return figure


def _draw_colour_bar(figure: Figure, image: AxesImage, label: str, ticks: Sequence[float]) -> None:
    """Draw a colour bar of shares above the rows."""
    height_in = figure.get_size_inches()[1]
    left, bottom = 1.0 - (RIGHT_IN + COLOUR_BAR_IN) / WIDTH_IN, 1.0 - 0.14 / height_in
    bar_axes = figure.add_axes((left, bottom, COLOUR_BAR_IN / WIDTH_IN, 0.08 / height_in))
    bar = figure.colorbar(image, cax=bar_axes, orientation="horizontal")
    bar.set_ticks(ticks, labels=[f"{100.0 * share:g} %" for share in ticks])
    bar.minorticks_off()
    bar.outline.set_linewidth(0.4)
    bar_axes.tick_params(length=1.5, pad=1.0, labelsize=5.0)
    figure.text(left - 0.02, bottom, label, size=ROW_SIZE, ha="right", va="bottom")


def _mark_percentiles(axes: Axes, distribution: Distribution) -> None:
    """Draw a labelled line at each percentile. Labels alternate in height to avoid overlap."""
    for row, (name, value) in enumerate(
        zip(("p50", "p90", "p99", "max"), distribution[1:], strict=True)
    ):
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
    """Draw a heat map of the rounds that each board needed to reach the agreed value.

    Each cell needs room for its count, so a long election omits its unused rounds, and groups the
    others if they are still too many.
    """
    if rounds >= ROUND_COLUMNS_MAX:
        rounds = int(epochs.known_after[epochs.members].max(initial=ROUND_GROUPS_MAX))
    group = 1 if rounds < ROUND_COLUMNS_MAX else 1 + rounds // ROUND_GROUPS_MAX
    never = rounds // group + 1
    counts = np.zeros((len(joints), never + 1), np.int64)
    for board in range(len(joints)):
        needed = epochs.known_after[epochs.members[:, board], board]
        columns = np.where(needed == NOT_KNOWN, never, needed // group)
        counts[board] = np.bincount(columns[needed <= rounds], minlength=never + 1)
    share = counts / np.maximum(counts.sum(axis=1, keepdims=True), 1)
    figure, axes = _rows_figure(joints, 0.9, min_left_in=0.62, top_in=0.36)
    scale = PowerNorm(1.0 if group == 1 else GROUPED_GAMMA, 0.0, 1.0)
    image = axes.imshow(share, aspect="auto", origin="lower", cmap=SHARES, norm=scale)
    _draw_colour_bar(figure, image, "share of the board's elections", (0.0, 0.5, 1.0))
    size = 6.0 if never < ROUNDS_LARGE_MAX else 4.8
    for row, column in np.argwhere(counts > 0).tolist():
        dark = share[row, column] > DARK_SHARE
        number, colour = f"{counts[row, column]}", "white" if dark else INK
        axes.text(column, row, number, size=size, ha="center", va="center", color=colour)
    _label_rounds(axes, rounds, group)
    return figure


def _label_rounds(axes: Axes, rounds: int, group: int) -> None:
    """Label columns of `group` rounds each, and the last column as `never`."""
    axes.set_xlabel("Rounds to reach the agreed value")
    if group > 1:
        spans = [(first, min(first + group - 1, rounds)) for first in range(0, rounds + 1, group)]
        labels = [f"{first}" + f"\N{EN DASH}{last}" * (last > first) for first, last in spans]
        if width_in(max(labels, key=len), GROUP_SIZE) > _column_in(axes, len(labels) + 1):
            labels = [label.replace("\N{EN DASH}", "\N{EN DASH}\n") for label in labels]
        axes.set_xticks(range(len(labels) + 1), [*labels, "never"], size=GROUP_SIZE)
        return
    step = 1 + rounds // ROUNDS_LARGE_MAX
    last_fits = step == 1 and width_in("never", ROW_SIZE) < 1.4 * _column_in(axes, rounds + 2)
    labelled = list(range(0, rounds + last_fits, step))
    axes.set_xticks([*labelled, rounds + 1], [*map(str, labelled), "never"])


def _column_in(axes: Axes, columns: int) -> float:
    return axes.get_position().width * WIDTH_IN / columns


def ranges(
    rows: Sequence[tuple[str, Distribution]], limits_ms: tuple[float, float], label: str
) -> Figure:
    """Draw one row per distribution: a line from p50 to the maximum, with percentile markers."""
    names = [name for name, _distribution in rows]
    figure, axes = _rows_figure(names, 0.72, min_left_in=0.95, top_in=0.26)
    for row, (_name, distribution) in enumerate(rows):
        axes.plot(
            [distribution.p50, distribution.maximum],
            [row, row],
            color="0.7",
            linewidth=0.8,
            zorder=1,
        )
    for name, marker, face in (("p50", "o", INK), ("p90", "s", "0.55"), ("p99", "D", "white")):
        values = [getattr(distribution, name) for _name, distribution in rows]
        axes.plot(
            values,
            range(len(rows)),
            marker,
            markersize=3.4,
            markeredgecolor=INK,
            markerfacecolor=face,
            markeredgewidth=0.6,
            linestyle="none",
            label=name,
        )
    maxima = [distribution.maximum for _name, distribution in rows]
    axes.plot(maxima, range(len(rows)), "|", color=INK, markersize=5.0, label="max")
    legend_above(axes, 4, borderaxespad=0.0, handletextpad=0.2, columnspacing=1.0, handlelength=1.0)
    log_ms_axis(axes, limits_ms)
    axes.set_ylim(-0.6, len(rows) - 0.4)
    axes.grid(visible=True, axis="x", color=PALE, linewidth=0.4)
    axes.set_axisbelow(True)
    axes.set_xlabel(label)
    return figure


def deliveries(rows: Mapping[str, LinkCounts]) -> Figure:
    """Draw the delivery statuses of each named row, as shares of the frames sent."""
    names, links = list(rows), rows.values()
    used = [
        delivery for delivery in SENT_STATUSES if any(link.deliveries[delivery] for link in links)
    ]
    columns = len(used) if len(used) <= LEGEND_COLUMNS_MAX else (len(used) + 1) // 2
    legend_in = 0.16 * legend_rows(used, max(columns, 1))
    figure, axes = _rows_figure(names, 0.5 + legend_in, min_left_in=0.95, top_in=legend_in)
    left = np.zeros(len(links))
    for delivery in used:
        share = np.array([link.deliveries[delivery] / max(link.sent, 1) for link in links])
        name, style = delivery_label(delivery), DELIVERY_STYLES[delivery]
        axes.barh(range(len(links)), share, 0.74, left, label=name, linewidth=0.0, **style)
        left += share
    axes.set_xlim(0.0, 1.0)
    axes.xaxis.set_major_formatter(PercentFormatter(1.0, decimals=0))
    add_legend(
        figure,
        loc="upper left",
        bbox_to_anchor=(0.01, 1.0),
        ncols=max(columns, 1),
        borderaxespad=0.0,
        handlelength=1.0,
        handletextpad=0.4,
        columnspacing=1.0,
    )
    axes.set_xlabel("Frames sent")
    return figure


def last_responders(last: Integers, joints: Sequence[str]) -> Figure:
    """Draw the share of ticks in which each board was the last to respond."""
    figure, axes = _rows_figure(joints, 0.5, min_left_in=0.62, top_in=0.06)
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
    box = left_in, WIDTH_IN - left_in - RIGHT_IN
    return figure, axes_at(figure, box, bottom_in, height_in - bottom_in - top_in)


def _rows_figure(
    names: Sequence[str], margins_in: float, *, min_left_in: float, top_in: float
) -> tuple[Figure, Axes]:
    """Create a figure with one row per name, bottom up, plus `margins_in` of further height."""
    labels = [_split_name(name) for name in names]
    one_line_in = min(ROW_IN, max(ROWS_IN_MAX / max(len(labels), 1), DENSE_ROW_IN))
    row_in = TWO_LINES_IN if any("\n" in name for name in labels) else one_line_in
    left_in = names_width_in(labels, ROW_SIZE, min_left_in)
    figure, axes = _figure(margins_in + row_in * len(labels), left_in=left_in, top_in=top_in)
    axes.set_yticks(range(len(labels)), labels)
    if row_in < ROW_IN:
        axes.set_ymargin(0.01)
    axes.tick_params(axis="y", length=0.0, labelsize=ROW_SIZE)
    axes.spines["left"].set_visible(False)
    return figure, axes


def _split_name(name: str) -> str:
    """Split a long two-part name into two lines."""
    if len(name) <= NAME_LETTERS_MAX:
        return name
    return name.replace(" → ", " →\n").replace(": ", ":\n")


def log_ms_axis(axes: Axes, limits_ms: tuple[float, float]) -> None:
    """Set a logarithmic x axis with as many round tick values as fit."""
    axes.set_xscale("log")
    axes.set_xlim(limits_ms)
    decades = np.log10(limits_ms[1] / limits_ms[0])
    digits = next(digits for decades_max, digits in DIGITS.items() if decades <= decades_max)
    powers = 10.0 ** np.arange(np.floor(np.log10(limits_ms[0])), np.ceil(np.log10(limits_ms[1])))
    ticks = [digit * power for power in powers for digit in digits]
    axes.xaxis.set_major_locator(FixedLocator(ticks))
    axes.xaxis.set_minor_locator(NullLocator())
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _position: f"{value:g}"))
