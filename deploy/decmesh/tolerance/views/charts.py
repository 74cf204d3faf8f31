"""The figures of a stress test. They must be drawn with `STYLE` in effect."""

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import FixedLocator, FuncFormatter, MaxNLocator, NullLocator

from decmesh.plots.legends import add_legend
from decmesh.tolerance.searches.loss import FAILURE_PROBABILITY
from decmesh.tolerance.searches.results import LossResult, StressResult, ToleranceRow
from decmesh.tolerance.views import result_text

PASSED, FAILED, INK, CONFIRMED = "#7f97a8", "#b3261e", "#1d2326", "#1b6b3a"
DOTS_PER_INCH = 300
VECTOR_POINTS_MAX = 1000
"""More points than this are embedded as a bitmap, to keep the page small."""
DECADES_S = [10.0**exponent for exponent in range(-6, 4)]


def outage_map(row: ToleranceRow, result: StressResult) -> Figure:
    """Draw the outages of one target by start time and duration. All targets share their scales."""
    axes = _axes((2.7, 1.6), (0.235, 0.23, 0.735, 0.74))
    styles = {
        False: {"marker": "o", "markersize": 2.6, "markeredgewidth": 0.0, "color": PASSED},
        True: {"marker": "x", "markersize": 3.2, "markeredgewidth": 0.8, "color": FAILED},
    }
    for failed, marker in styles.items():
        outages = [outage for outage in row.outages if outage.failed == failed]
        (line,) = axes.plot(
            [outage.start_s for outage in outages],
            [outage.duration_s for outage in outages],
            linestyle="",
            rasterized=len(outages) > VECTOR_POINTS_MAX,
        )
        line.update(marker)
    if row.fails_at_s is not None and row.start_s is not None:
        axes.axhline(row.fails_at_s, color=FAILED, linewidth=0.5, linestyle=":")
        axes.plot(row.start_s, row.fails_at_s, "o", color=INK, fillstyle="none", markersize=7.5)
    durations_s = (outage.duration_s for other in result.tolerance for outage in other.outages)
    shortest_s = min(min(durations_s, default=result.longest_s), result.longest_s / 10)
    axes.set_yscale("log")
    axes.yaxis.set_major_locator(FixedLocator(DECADES_S))
    axes.yaxis.set_minor_locator(NullLocator())
    axes.yaxis.set_major_formatter(FuncFormatter(lambda time_s, _: result_text.duration(time_s)))
    axes.xaxis.set_major_locator(MaxNLocator(5, steps=[1, 2, 5, 10]))
    axes.set_xlim(-0.04 * result.duration_s, 1.04 * result.duration_s)
    axes.set_ylim(shortest_s / 1.6, result.longest_s * 1.6)
    axes.set(xlabel="Start (s)", ylabel="Duration")
    return _figure_of(axes)


def loss_curve(loss: LossResult) -> Figure:
    """Draw the failure probability against the loss rate, with its intervals and its limit."""
    axes = _axes((3.4, 2.5), (0.14, 0.15, 0.83, 0.73))
    rates = [100 * point.loss for point in loss.curve]
    lows = [100 * point.low for point in loss.curve]
    highs = [100 * point.high for point in loss.curve]
    shares = [100 * point.failures / point.runs for point in loss.curve]
    axes.plot(rates, shares, "o-", color=INK, markersize=2.8, linewidth=0.8, label="measured")
    axes.vlines(rates, lows, highs, color=PASSED, linewidth=1.4, zorder=1, label="95 % interval")
    limit = f"{result_text.percent(FAILURE_PROBABILITY)} limit"
    axes.axhline(100 * FAILURE_PROBABILITY, color=FAILED, linewidth=0.8, ls="--", label=limit)
    if loss.tolerated is not None:
        axes.plot(
            100 * loss.tolerated,
            0.0,
            "o",
            color=CONFIRMED,
            fillstyle="none",
            markersize=7.5,
            label="tolerated",
        )
    axes.set(xlim=(-2, 100), ylim=(-5, 104))
    axes.set(xlabel="Loss on every link (%)", ylabel="Failure probability (%)")
    add_legend(
        axes,
        loc="lower right",
        bbox_to_anchor=(1.03, 1.01),
        ncols=4,
        handlelength=1.4,
        handletextpad=0.4,
        columnspacing=0.9,
    )
    return _figure_of(axes)


def _axes(size_in: tuple[float, float], box: tuple[float, float, float, float]) -> Axes:
    axes = Figure(figsize=size_in, dpi=DOTS_PER_INCH).add_axes(box)
    axes.grid(axis="y", color="#eceeee", linewidth=0.5)
    axes.set_axisbelow(True)
    return axes


def _figure_of(axes: Axes) -> Figure:
    assert isinstance(axes.figure, Figure)
    return axes.figure
