"""The figure of elections on a moving support: sway, response and coherence over T_e, by loss.

As in `decmesh.plots.figures`, the same results give a byte-identical file.
"""

from collections.abc import Callable, Sequence
from typing import Any

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import FixedLocator, FuncFormatter, NullLocator

from decmesh.plots.drawing import PALE, draw_range, nested_style
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.studies.fall_rate import LEFT_OUT, SURVIVORS_LEGEND
from decmesh.studies.fall_rate_figure import TITLE, draw_fall_rates, mark_point
from decmesh.studies.figure_files import set_caption
from decmesh.studies.labels import loss_label
from decmesh.studies.posture.elections import ElectionSway, Spread
from decmesh.studies.posture.run import BODY_SWAY, TRUNK

HEIGHT_IN = 3.4
FALLS_IN = 1.8
"""Added height for the fall rate, if a run fell."""
AXIS_MARGIN = 1.15
"""Factor by which the axis extends beyond the shortest and the longest T_e."""
PANELS: tuple[tuple[str, Callable[[ElectionSway], Spread | None], float], ...] = (
    ("RMS sway relative to original", lambda row: row.rms_share, 1.0),
    ("Relative response difference", lambda row: row.apart, 0.0),
    ("Coherence relative to original", lambda row: row.coherence_share, 1.0),
)
"""Title, getter of a row's value, and the value of the original controller."""
BASELINE_STYLE: dict[str, Any] = {"color": PALE, "linewidth": 3.0, "zorder": 0}


def elections_drawing(rows: Sequence[ElectionSway]) -> Figure:
    """Draw all panels. The caller must have activated the plot style."""
    falls = any(row.fell for row in rows)
    height_in = HEIGHT_IN + (FALLS_IN if falls else 0.0)
    figure = Figure(figsize=(WIDTH_IN, height_in), dpi=DOTS_PER_INCH)
    bottom, top = (1.0 - (1.0 - fraction) * HEIGHT_IN / height_in for fraction in (0.11, 0.84))
    figure.subplots_adjust(left=0.09, right=0.99, bottom=bottom, top=top, wspace=0.18, hspace=0.16)
    panels = figure.subplots(2, len(PANELS), sharex=True, sharey="col")
    losses = sorted({row.loss for row in rows})
    for angle, line in zip((BODY_SWAY, TRUNK), panels, strict=True):
        line[0].set_ylabel(angle.capitalize())
        for letter, axes, (title, value_of, baseline) in zip("ABC", line, PANELS, strict=True):
            if angle == BODY_SWAY:
                axes.set_title(rf"$\bf{{{letter}}}$  {title}", loc="left", parse_math=True)
            axes.axhline(baseline, **BASELINE_STYLE)
            for order, loss in enumerate(losses):
                series = [row for row in rows if (row.angle, row.loss) == (angle, loss)]
                _draw(axes, series, value_of, nested_style(order, len(losses)))
    lowest = list(panels[-1])
    if falls:
        lowest.append(figure.add_axes((0.09, 0.1, 0.9, 0.2)))
        _draw_falls(lowest[-1], rows, losses)
    survivors = SURVIVORS_LEGEND if any(row.partial for row in rows) else ""
    set_caption(figure, "Markers and bars in A to C: mean and range over the seeds.", survivors)
    _period_axis(lowest, sorted({row.period_s for row in rows}))
    _draw_legend(figure, losses)
    return figure


def _draw_falls(axes: Axes, rows: Sequence[ElectionSway], losses: Sequence[float]) -> None:
    """Draw the fall rate, one line per loss (D)."""
    for order, loss in enumerate(losses):
        series = [row for row in rows if (row.angle, row.loss) == (BODY_SWAY, loss)]
        rates = [(row.period_s, row.fall_rate) for row in series]
        draw_fall_rates(axes, rates, **nested_style(order, len(losses)))
    axes.set_title(rf"$\bf{{D}}$  {TITLE}", loc="left", parse_math=True)


def _draw(
    axes: Axes,
    rows: Sequence[ElectionSway],
    value_of: Callable[[ElectionSway], Spread | None],
    line_style: dict[str, Any],
) -> None:
    """Draw a line through the means, with a bar from each minimum to its maximum."""
    spreads = {row.period_s: spread for row in rows if (spread := value_of(row)) is not None}
    axes.plot(list(spreads), [spread.mean for spread in spreads.values()], **line_style)
    for x, spread in spreads.items():
        draw_range(axes, x, (spread.least, spread.most), line_style)
    for row in rows:
        if row.partial and (partial := value_of(row)) is not None:
            mark_point(axes, row.period_s, partial.mean, LEFT_OUT, line_style["color"])


def _period_axis(lowest: Sequence[Axes], periods_s: Sequence[float]) -> None:
    """Scale T_e logarithmically, with a tick for each value."""
    for axes in lowest:
        axes.set_xscale("log")
        axes.set_xlim(periods_s[0] / AXIS_MARGIN, periods_s[-1] * AXIS_MARGIN)
        axes.xaxis.set_major_locator(FixedLocator(periods_s))
        axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _place: f"{value:g}"))
        axes.xaxis.set_minor_locator(NullLocator())
        axes.set_xlabel("Election period Tₑ (s)")


def _draw_legend(figure: Figure, losses: Sequence[float]) -> None:
    """Draw one legend for all panels, above them."""
    handles = [Line2D([], [], **nested_style(order, len(losses))) for order in range(len(losses))]
    add_legend(
        figure,
        [*handles, Line2D([], [], **BASELINE_STYLE)],
        [*(f"{loss_label(loss)} frame loss" for loss in losses), "original, without elections"],
        loc="upper left",
        bbox_to_anchor=(0.082, 1.0),
        ncols=len(losses) + 1,
        columnspacing=1.6,
        handletextpad=0.5,
    )
