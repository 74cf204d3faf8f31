"""The table and the figure of the differences from a baseline."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import attrgetter
from typing import Any

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from rich.table import Table

from decmesh.plots.axis_labels import PERCENT, AxisLabel, measure_label
from decmesh.plots.drawing import INK, draw_range, labelled_rows, nested_marker_size
from decmesh.plots.figures import STYLE
from decmesh.plots.text_size import folded
from decmesh.studies.fall_rate_figure import mark_point
from decmesh.studies.figure_files import set_caption
from decmesh.studies.study.design import Versus
from decmesh.studies.study.figure import (
    LABELS_MAX,
    Y_LABEL_IN,
    add_series_legend,
    grow_for_x_labels,
    key_scale,
    measure_panels,
    style_of_line,
)
from decmesh.studies.study.intervals import PASSED
from decmesh.studies.study.table import LINES_MAX, value_text
from decmesh.studies.study.versus import Bound, Conclusion, Difference
from decmesh.studies.tables import titled_table
from decmesh.tabular.confidence import MEAN_SAMPLES_MIN, interval_name, upper_bound
from protocol.counts import counted

POINT_COLUMNS, INTERVAL_COLUMNS = 22, 20
"""The widths at which these cells wrap, so that the table fits 100 columns."""
SIGNS = {None: "", Bound.AT_LEAST: "≥", Bound.AT_MOST: "≤"}
BOUND_NOTE = "≥, ≤: some runs have only a lower bound, so the difference can be larger."
MAYBE_NOTE = "maybe: the interval excludes 0, but one of so many could do that by chance."
LEGEND = {
    Conclusion.UNCLEAR: "~ no difference was shown; the interval gives its possible size.",
    Conclusion.MAYBE_LOWER: MAYBE_NOTE,
    Conclusion.MAYBE_HIGHER: MAYBE_NOTE,
    Conclusion.OPEN: "? undecided. No run is left out, and no value is guessed.",
}


def versus_table(versus: Versus, found: Sequence[Difference]) -> Iterator[Table | str]:
    """Yield a table with a line for each measure and point, and its notes."""
    keys = _changing_keys(found)
    table = titled_table(f"\nDifferences from {versus.text}, {_pairing(found)}")
    table.add_column(", ".join(keys), max_width=POINT_COLUMNS, overflow="fold")
    for heading in ("baseline", "mean", "difference", "%"):
        table.add_column(heading, justify="right")
    interval = _interval_name(found).replace("approximate ", "approximate\n")
    table.add_column(interval, justify="right", max_width=INTERVAL_COLUMNS)
    table.add_column("result")
    for name, group in groupby(found, attrgetter("measure")):
        table.add_row(name, style="bold")
        for each in (points := list(group))[:LINES_MAX]:
            point = ", ".join(value_text(each.values[key]) for key in keys)
            table.add_row(f"  {point}", *_number_cells(each), _interval_cell(each), each.result)
    yield table
    results = {each.result for each in found}
    yield from dict.fromkeys(text for result, text in LEGEND.items() if result in results)
    if any(each.bound for each in found):
        yield BOUND_NOTE
    if few := [each.seeds for each in found if each.approximate or each.seeds == 1]:
        missed = f"an outcome that {100 * upper_bound(0, min(few)):.0f} % of runs have"
        yield f"{counted(min(few), 'seed')} can miss {missed}; use {MEAN_SAMPLES_MIN} seeds."
    if len(points) > LINES_MAX:
        yield f"The table shows the first {LINES_MAX} points; differences.csv has all."


def _changing_keys(found: Sequence[Difference]) -> list[str]:
    """Return the keys that distinguish the points; for a single point, all keys."""
    keys = list(found[0].values)
    return [key for key in keys if len({each.values[key] for each in found}) > 1] or keys


def _interval_name(found: Sequence[Difference]) -> str:
    """Name all intervals after the one with the fewest seeds."""
    seeds = (each.seeds for each in found if each.approximate)
    return interval_name(min(seeds, default=MEAN_SAMPLES_MIN))


def _pairing(found: Sequence[Difference]) -> str:
    least, most = (extreme(each.seeds for each in found) for extreme in (min, max))
    return f"paired over {f'{least} to ' * (least < most)}{counted(most, 'seed')}"


def _number_cells(found: Difference) -> tuple[str, str, str, str]:
    if found.difference is None:
        return "", "", "", ""
    sign, at_least = SIGNS[found.bound], SIGNS[Bound.AT_LEAST]
    return (
        f"{at_least * (found.bound is Bound.AT_MOST)}{found.baseline:.4g}",
        f"{at_least * (found.bound is Bound.AT_LEAST)}{found.mean:.4g}",
        sign + _signed(found.difference),
        "" if found.percent is None else f"{sign}{found.percent:+z.1f}",
    )


def _interval_cell(found: Difference) -> str:
    ends = [_signed(end) for end in (found.low, found.high) if end is not None]
    if not ends:
        return found.remark or ""
    return f"{found.bound} {ends[0]}" if found.bound else " to ".join(ends)


def _signed(value: float) -> str:
    """Round to three significant digits, without an exponent below a million."""
    return f"{float(f'{value:.3g}'):+g}"


def versus_drawing(versus: Versus, found: Sequence[Difference], scenario: str) -> Figure:
    """Draw a panel for each measure. The caller must have activated the plot style.

    The key with the most values is the axis, and the other keys give the series.
    """
    points, keys = [each.values for each in found], _changing_keys(found)
    key = max(keys, key=lambda key: len({point[key] for point in points}))
    x = key_scale(points, key, [other for other in keys if other != key])
    others = [key_scale(points, other, []) for other in keys if other not in (key, *x.joined)]
    labels = [", ".join(scale.text(point[scale.key]) for scale in others) for point in points]
    series, names = [*dict.fromkeys(labels)], [*dict.fromkeys(each.measure for each in found)]
    figure, panels, panel_in = measure_panels(len(names))
    styles: list[dict[str, Any]] = [
        style_of_line(order, len(series), joined=False)
        | {"markersize": nested_marker_size(order, len(series))}
        for order in range(len(series))
    ]
    for each, label in zip(found, labels, strict=True):
        order = series.index(label)
        place = x.for_series(order, len(series)).at(each.values[key])
        _draw(panels[names.index(each.measure)], place, each, styles[order])
    for axes, name in zip(panels, names, strict=True):
        axes.axhline(0.0, color=INK, linewidth=0.6, zorder=1)
        x.label(axes, panel_in)
        _label(name).format_ticks(axes.yaxis)
        axes.set_ylabel(folded(f"Δ {_label(name)}", STYLE["axes.labelsize"], Y_LABEL_IN))
    if others:
        for order in labelled_rows(len(series), LABELS_MAX):
            panels[0].plot([], [], label=series[order], **styles[order])
        add_series_legend(figure, ", ".join(scale.title for scale in others))
    grow_for_x_labels(figure)
    set_caption(figure, *_caption(versus, found, scenario))
    return figure


def _label(name: str) -> AxisLabel:
    rates = {PASSED: "Runs that pass", "fell": "Runs that fall"}
    return AxisLabel(rates[name], PERCENT) if name in rates else measure_label(name)


def _draw(axes: Axes, place: float, found: Difference, style: dict[str, Any]) -> None:
    """Draw a difference with its interval. Without one, there is only a mark on the zero line."""
    change = found.difference
    axes.update_datalim([(place, 0.0)])
    mark = Conclusion.OPEN if found.result is Conclusion.OPEN else SIGNS[found.bound]
    mark_point(axes, place, change or 0.0, mark, style["color"])
    if change is not None:
        low, high = (change if end is None else end for end in (found.low, found.high))
        draw_range(axes, place, (low, high), style)
        is_supported = found.result in (Conclusion.LOWER, Conclusion.HIGHER)
        fill = style["color"] if is_supported else "white"
        marker: dict[str, Any] = style | {"markerfacecolor": fill}
        axes.plot(place, change, **marker)


def _caption(versus: Versus, found: Sequence[Difference], scenario: str) -> Iterator[str]:
    yield f"Scenario {scenario}: mean differences from {versus.text}, {_pairing(found)}."
    yield f"Bars: {_interval_name(found)}."
    yield "Filled markers: the data support the difference, also after Bonferroni's correction."
    if any(_label(each.measure).unit == PERCENT for each in found):
        yield "Differences of rates are in percentage points."
    if any(each.bound for each in found):
        yield BOUND_NOTE
    if any(each.result is Conclusion.OPEN for each in found):
        yield LEGEND[Conclusion.OPEN]
