"""The table and the figure of the differences from a baseline."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from math import ceil
from operator import attrgetter
from typing import Any

from matplotlib.figure import Figure
from rich.table import Table

from decmesh.plots.axis_labels import PERCENT, AxisLabel, measure_label
from decmesh.plots.drawing import INK, draw_range, series_style
from decmesh.plots.figures import DOTS_PER_INCH, STYLE, WIDTH_IN
from decmesh.plots.legends import add_legend, legend_entries
from decmesh.plots.text_size import drawable, folded
from decmesh.studies.fall_rate_figure import mark_point
from decmesh.studies.study.design import Versus
from decmesh.studies.study.figure import NOTE_SIZE, PANEL_IN, Y_AXIS_IN, Y_LABEL_IN
from decmesh.studies.study.key_scale import KeyScale
from decmesh.studies.study.table import LINES_MAX
from decmesh.studies.study.versus import HIGHER, LOWER, MAYBE, OPEN, PASSED, UNCLEAR, Difference
from decmesh.studies.tables import titled_table
from decmesh.tabular.confidence import upper_bound

SEEDS_ADVISED = 50
LEGEND = {
    UNCLEAR: "~ no difference was shown; the interval says how large one could be.",
    MAYBE: "maybe: the interval excludes 0, but one of so many could do that by chance.",
    OPEN: "? not compared, because leaving runs out or guessing their values would mislead.",
}


def versus_table(versus: Versus, found: Sequence[Difference]) -> Iterator[Table | str]:
    """Yield a table with a line for each measure and point, and its notes."""
    keys = _changing(found)
    table = titled_table(f"\nDifferences from {versus.text}, paired by seed")
    table.add_column("measure")
    for heading in (*keys, "baseline", "mean", "difference", "95 % interval"):
        table.add_column(heading.replace(".", ".\n"), justify="right")
    table.add_column("result")
    for name, group in groupby(found, attrgetter("measure")):
        for number, each in enumerate(list(group)[:LINES_MAX]):
            means = ("" if mean is None else f"{mean:.4g}" for mean in (each.baseline, each.mean))
            change = "" if each.difference is None else f"{each.difference:+.3g}"
            ends = each.remark if each.low is None else f"{each.low:+.3g} to {each.high:+.3g}"
            values = (str(each.values[key]) for key in keys)
            table.add_row("" if number else name, *values, *means, change, ends, each.result)
    yield table
    yield from (text for mark, text in LEGEND.items() if any(mark in one.result for one in found))
    seeds = min((each.seeds for each in found if each.low is not None), default=SEEDS_ADVISED)
    if seeds < SEEDS_ADVISED:
        missed = f"an outcome that {100 * upper_bound(0, seeds):.0f} % of runs have"
        yield f"{seeds} seeds can miss {missed}; to publish, use {SEEDS_ADVISED}."
    if len(found) > table.row_count:
        yield f"The table shows the first {LINES_MAX} points; differences.csv has all."


def _changing(found: Sequence[Difference]) -> list[str]:
    """Return the keys that tell the points apart, the one with the most values last."""
    counts = {key: len({each.values[key] for each in found}) for key in found[0].values}
    return sorted([key for key in counts if counts[key] > 1] or counts, key=counts.__getitem__)


def versus_drawing(versus: Versus, found: Sequence[Difference]) -> Figure:
    """Draw a panel for each measure. The caller must have activated the plot style."""
    *others, key = _changing(found)
    x = KeyScale(key, [*dict.fromkeys(each.values[key] for each in found)])
    series = [", ".join(f"{other}={each.values[other]}" for other in others) for each in found]
    labels, names = [*dict.fromkeys(series)], [*dict.fromkeys(each.measure for each in found)]
    columns = len(names) if len(names) <= 3 else 2  # noqa: PLR2004 - as in `figure`
    size = WIDTH_IN, PANEL_IN * (rows := ceil(len(names) / columns)) + 0.4
    figure = Figure(figsize=size, dpi=DOTS_PER_INCH, layout="constrained")
    panels = {name: figure.add_subplot(rows, columns, i + 1) for i, name in enumerate(names)}
    for each, label in zip(found, series, strict=True):
        axes, order = panels[each.measure], labels.index(label)
        style: dict[str, Any] = series_style(order) | {"linestyle": "none", "markersize": 4.0}
        place = x._replace(shift=0.6 * ((order + 0.5) / len(labels) - 0.5)).at(each.values[key])
        axes.plot([], [], label=drawable(label), **style)
        axes.update_datalim([(place, 0.0)])
        change = each.difference or 0.0
        mark_point(axes, place, change, OPEN * (each.result == OPEN), style["color"])
        if each.low is not None and each.high is not None:
            draw_range(axes, place, (each.low, each.high), style)
        if each.difference is not None:
            fill = style["color"] if each.result in (LOWER, HIGHER) else "white"
            axes.plot(place, change, markerfacecolor=fill, **style)
    for name, axes in panels.items():
        axes.axhline(0.0, color=INK, linewidth=0.6, zorder=1)
        x.label(axes, WIDTH_IN / columns - Y_AXIS_IN)
        words = AxisLabel("Runs that pass", PERCENT) if name == PASSED else measure_label(name)
        words.format_ticks(axes.yaxis)
        axes.set_ylabel(folded(f"Δ {words}", STYLE["axes.labelsize"], Y_LABEL_IN))
    if others:
        handles = dict(zip(*legend_entries(figure.axes[0])[::-1], strict=True))
        add_legend(figure, [*handles.values()], [*handles], loc="outside upper center", ncols=2)
    caption = (
        f"Mean differences from {drawable(versus.text)}, paired by seed, with 95 % intervals."
        " Filled: the data support the difference. ?: not compared."
    )
    figure.supxlabel(folded(caption, NOTE_SIZE, WIDTH_IN - Y_AXIS_IN), size=NOTE_SIZE, color=INK)
    return figure
