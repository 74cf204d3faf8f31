"""The figure of a study, with a panel for each measure.

Each seed is a faint dot, and the mean of a point has its confidence interval (`intervals`). With
one or two keys, lines join the means, unless the values are categories. With more keys, or with
sampled values, the points are plotted against each key in turn. Keys that change together share an
axis or a legend, which names them all.

If a run fell, a further panel shows the fall rate and its confidence interval. Values that omit
runs, include a fall, lack an outage or are lower bounds have the same marks as in the table. As in
`decmesh.plots.figures`, the same rows give a byte-identical file.
"""

from collections.abc import Sequence
from functools import cache, partial
from math import ceil, inf, isfinite, isnan, nan
from statistics import fmean, median
from typing import Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.backends.backend_agg import RendererAgg
from matplotlib.figure import Figure
from matplotlib.text import Text

from decmesh.metrics.measures.names import measure_of
from decmesh.metrics.measures.record import Kind
from decmesh.plots.axis_labels import PERCENT, measure_label
from decmesh.plots.drawing import (
    INK,
    board_colour,
    draw_range,
    draw_ranges,
    labelled_rows,
    nested_marker_size,
    series_style,
)
from decmesh.plots.figures import DOTS_PER_INCH, STYLE, WIDTH_IN
from decmesh.plots.legends import add_legend, legend_entries
from decmesh.plots.limit_lines import LIMIT_COLOUR, draw_limits, range_with_limits
from decmesh.plots.text_size import folded, legend_columns, legend_rows
from decmesh.scenario.requirements import Requirement
from decmesh.studies.fall_rate import FALLEN, LEFT_OUT, FallRate
from decmesh.studies.fall_rate_figure import TITLE, draw_fall_rates, mark_point
from decmesh.studies.figure_files import set_caption
from decmesh.studies.study.groups import StudyGroup, group_of, grouped, is_lower_bound, is_valid
from decmesh.studies.study.intervals import mean_interval
from decmesh.studies.study.key_scale import KeyScale
from decmesh.studies.study.outages import misses_outage
from decmesh.studies.study.repeats import SEED, runs_by_point
from decmesh.studies.study.requirements import results_in
from decmesh.studies.study.table import LOWER_BOUND, MISSED_OUTAGE, marks
from decmesh.studies.study.task import Row
from decmesh.tabular.confidence import interval_name
from decmesh.verdict.records.requirement_result import RequirementResult
from plant_server.session.record import FELL
from protocol.counts import counted

PANEL_IN, Y_AXIS_IN, Y_LABEL_IN = 1.95, 0.5, 1.5
X_LABELS_IN = 0.2
"""The part of `PANEL_IN` for a line of tick labels and a line of the axis label."""
ROW_PANELS_MAX = 3
"""More measures than this are arranged in two columns."""
SPAN_MIN = 0.3
"""Without intervals, an axis spans at least this part of its largest value."""
FRACTION_MARGIN = 0.05
SEED_DOTS: dict[str, Any] = {
    "linestyle": "none",
    "marker": "o",
    "markersize": 2.8,
    "markeredgewidth": 0.0,
    "alpha": 0.3,
}
COLUMNS_MAX = 4
"""The largest number of keys that are plotted. The caption names the others."""
DISTINCT_STYLES_MAX = 6
"""More lines than this are coloured along a gradient."""
LABELS_MAX = 8
FALLS = "fell"
"""The measure whose panel shows the fall rate."""
BINS, BIN_RUNS_MIN = 6, 5
"""For the fall rate, sampled runs are pooled: the most bins, and the fewest runs per bin."""
NOTE_IN, NOTE_SIZE = 0.14, 6.5
HIDDEN_VIOLATION, INFINITE = "!", "∞"
NO_VALUE = "_nolegend_"
"""Label of the crosses that stand for points without a value."""
MARKS = {
    LEFT_OUT: "leaves runs out",
    FALLEN: "includes a fall",
    LOWER_BOUND: "lower bound",
    MISSED_OUTAGE: "outage missed",
    INFINITE: "infinite: failed elections, or never calm",
    HIDDEN_VIOLATION: "violates the requirement, which also counts the follow-up",
}


def study_drawing(
    rows: Sequence[Row],
    keys: Sequence[str],
    measured: Sequence[str],
    *,
    sampled: bool,
    scenario: str = "",
    varied: Sequence[str] = (),
) -> Figure:
    """Draw all panels. The caller must have activated the plot style.

    `keys` is empty if only the seed varies. `sampled` indicates that the values were sampled
    instead of forming a grid. `scenario` is the name in the caption.
    `varied` has all varied keys, including those that change together with one of `keys`.
    """
    if FALLS not in measured and any(row["ending"] == FELL for row in rows):
        measured = [*measured, FALLS]
    changing = [key for key in varied if len({row[key] for row in rows}) > 1]
    others = [key for key in changing if key not in keys]
    scales = [key_scale(rows, key, others) for key in keys or [SEED]]
    named = {key for scale in scales[:COLUMNS_MAX] for key in (scale.key, *scale.joined)}
    unnamed = [key for key in changing if key not in named]
    note = f"Also varied: {', '.join(unnamed)}." if unnamed else ""
    points = runs_by_point(rows, keys)
    seeds = max(map(len, points))
    if sampled or len(keys) not in (1, 2):  # One key is the axis, and a second one gives the lines.
        figure = _scatter_figure(rows, scales, measured, points if seeds > 1 else [])
    else:
        figure = _line_figure(rows, scales, measured, has_bars=seeds > 1)
    grow_for_x_labels(figure)
    set_caption(figure, _caption(scenario, seeds, has_keys=bool(keys)), note, _mark_notes(figure))
    return figure


def key_scale(rows: Sequence[Row], key: str, others: Sequence[str]) -> KeyScale:
    """Return the scale of a key, joined with those of `others` whose values it determines."""
    joined = {}
    for other in others:
        values = {row[key]: row[other] for row in rows}
        if all(values[row[key]] == row[other] for row in rows):
            joined[other] = values
    return KeyScale(key, [*dict.fromkeys(row[key] for row in rows)], joined=joined)


def grow_for_x_labels(figure: Figure) -> None:
    """Add the height of tilted and wrapped labels, so that the panels keep theirs."""
    # Without a shared renderer, each label would allocate and keep an image of the whole page.
    renderer = RendererAgg(1, 1, figure.dpi)  # type: ignore[no-untyped-call]

    def tallest(labels: Sequence[Text]) -> float:
        return max((label.get_window_extent(renderer).height for label in labels), default=0.0)

    height = max(
        tallest([axes.xaxis.label]) + tallest(axes.get_xticklabels()) for axes in figure.axes
    )
    grid = figure.axes[0].get_gridspec()
    assert grid is not None
    extra_in = max(0.0, height / figure.dpi - X_LABELS_IN)
    figure.set_figheight(figure.get_figheight() + grid.nrows * extra_in)


def _line_figure(
    rows: Sequence[Row], scales: Sequence[KeyScale], measured: Sequence[str], *, has_bars: bool
) -> Figure:
    """Plot against the key with the most values, with a series for each value of the other key."""
    x, *others = sorted(scales, key=lambda scale: (-len(scale.values), not scale.is_ordered))
    series = others[0] if others else None
    count = len(series.values) if series else 1
    figure, panels, panel_in = measure_panels(len(measured))
    for axes, name in zip(panels, measured, strict=True):
        for order, value in enumerate(series.values if series else [None]):
            line_rows = [row for row in rows if series is None or row[series.key] == value]
            line_rows.sort(key=lambda row: x.at(row[x.key]))
            line_style = style_of_line(order, count, joined=x.is_ordered)
            label = series.text(value) if series and _has_label(order, series) else None
            shifted = x.for_series(order, count)
            if measure_of(name).kind is Kind.FALL:
                # Fall rates often coincide, at 0 or 100 %.
                line_style["markersize"] = nested_marker_size(order, count)
                _fall_line(axes, shifted, line_rows, label=label, **line_style)
            else:
                _line(axes, shifted, line_rows, name, label=label, **line_style)
        x.label(axes, panel_in)
        if not has_bars and measure_label(name).unit != PERCENT:
            _limit_zoom(axes)
        _scale_values(axes, rows, name)
        _label_values(axes, name)
    if series:
        add_series_legend(figure, series.title)
    return figure


def _limit_zoom(axes: Axes) -> None:
    """Keep a tiny difference from filling a panel in which no interval shows its significance."""
    low, high = axes.get_ylim()
    if (missing := SPAN_MIN * max(abs(low), abs(high)) - (high - low)) > 0.0:
        axes.set_ylim(low - missing / 2, high + missing / 2)


def add_series_legend(figure: Figure, title: str) -> None:
    """Add the labels of the first panel above all panels, and make room for them."""
    handles, labels = legend_entries(figure.axes[0])
    available_in = WIDTH_IN - 2 * Y_AXIS_IN
    labels = [folded(label, NOTE_SIZE, available_in) for label in labels]
    title = folded(title, STYLE["font.size"], available_in)
    columns = legend_columns(labels, NOTE_SIZE, available_in)
    lines = 2 + legend_rows(labels, columns) + sum(text.count("\n") for text in (title, *labels))
    figure.set_figheight(figure.get_figheight() + NOTE_IN * lines)
    add_legend(figure, handles, labels, loc="outside upper center", ncols=columns, title=title)


def _label_values(axes: Axes, name: str) -> None:
    has_bars = any(line.get_marker() == "_" for line in axes.lines)  # The caps of `draw_range`.
    label = TITLE if has_bars and measure_of(name).kind is Kind.FALL else str(measure_label(name))
    axes.set_ylabel(folded(label, STYLE["axes.labelsize"], Y_LABEL_IN))


def _scale_values(axes: Axes, rows: Sequence[Row], name: str) -> None:
    """Format the vertical axis of a finished panel, and draw the limits on its measure."""
    if not any(isfinite(row[name]) for row in _with_value(rows, name)):
        axes.set_yticks([])
        text = "infinite" if _with_value(rows, name) else "undefined"
        axes.text(0.5, 0.5, text, ha="center", transform=axes.transAxes)
        return
    if (label := measure_label(name)).unit == PERCENT:
        label.format_ticks(axes.yaxis)
        low, high = axes.get_ylim()
        margin = FRACTION_MARGIN * (high - low)
        axes.set_ylim(max(low, -margin), min(high, 1.0 + margin))
    limits = [Requirement(name, each.operator, each.limit) for each in _results(rows, name)]
    axes.set_ylim(range_with_limits(axes.get_ylim(), limits))
    draw_limits(axes, limits)


def _results(rows: Sequence[Row], name: str) -> list[RequirementResult]:
    return [result for row in rows for result in results_in(row) if result.measure == name]


def _with_value(rows: Sequence[Row], name: str) -> list[Row]:
    return [row for row in rows if is_valid(row) and row.get(name) is not None]


def _failure_marks(rows: Sequence[Row], name: str) -> str:
    """Mark the violations that the drawn value does not show."""
    is_hidden = any(
        not result.met and Requirement(name, result.operator, result.limit).is_met_by(row[name])
        for row in _with_value(rows, name)
        for result in _results([row], name)
    )
    return HIDDEN_VIOLATION * is_hidden


def _mark(axes: Axes, place: float, value: float, text: str, colour: Any) -> None:
    """Write the marks of a point. An infinite value is a mark at the top of the panel."""
    if value < inf:
        mark_point(axes, place, value, text, colour)
        return
    axes.update_datalim([(place, 0.0)], updatey=False)
    top = axes.get_xaxis_transform()
    axes.text(place, 1.0, INFINITE + text, color=colour, ha="center", va="top", transform=top)


def _fall_line(axes: Axes, x: KeyScale, rows: Sequence[Row], **line_style: Any) -> None:
    groups = grouped(rows, [x.key], [FALLS])
    rates = [(x.at(group.values[x.key]), _drawn_fall_rate(group)) for group in groups]
    draw_fall_rates(axes, rates, **line_style)
    for (place, rate), group in zip(rates, groups, strict=True):
        if rate is not None:
            mark_point(axes, place, rate.rate, marks(group, FALLS), line_style["color"])
    _crosses(axes, [place for place, rate in rates if rate is None])


def _drawn_fall_rate(group: StudyGroup) -> FallRate | None:
    """Return the fall rate of a group. As for any measure, a single run gets no bar."""
    rate = group.fall_rate
    is_single = group.runs - group.repeats <= 1
    return rate._replace(low=rate.rate, high=rate.rate) if rate and is_single else rate


def _line(axes: Axes, x: KeyScale, rows: Sequence[Row], name: str, **line_style: Any) -> None:
    """Draw the seeds, the mean and its interval at each value. A missing mean breaks the line."""
    places, means = [], []
    for runs, group in zip(
        runs_by_point(rows, [x.key]), grouped(rows, [x.key], [name]), strict=True
    ):
        place, spread = x.at(group.values[x.key]), group.spreads[name]
        places.append(place)
        means.append(spread.mean if spread else nan)
        if spread is None:
            continue
        defined = _with_value(runs, name)
        if len(defined) > 1:
            values = [row[name] for row in defined]
            axes.plot([place] * len(values), values, color=line_style["color"], **SEED_DOTS)
        if ends := mean_interval(defined, name):
            draw_range(axes, place, ends, line_style)
        text = LOWER_BOUND * spread.lower_bound + marks(group, name) + _failure_marks(runs, name)
        _mark(axes, place, spread.mean, text, line_style["color"])
    axes.plot(places, means, **line_style)
    _crosses(axes, [place for place, mean in zip(places, means, strict=True) if isnan(mean)])


def _scatter_figure(
    rows: Sequence[Row],
    scales: Sequence[KeyScale],
    measured: Sequence[str],
    averaged: Sequence[Sequence[Row]],
) -> Figure:
    """Draw a row of panels per measure and a column per key, with the means of `averaged`."""
    shown = scales[:COLUMNS_MAX]
    figure, panels = _panels(len(measured), len(shown))
    means_of = cache(partial(_point_means, averaged))
    for i, axes in enumerate(panels):
        name, x = measured[i // len(shown)], shown[i % len(shown)]
        if measure_of(name).kind is Kind.FALL:
            _binned_fall_rates(axes, x, rows)
        else:
            _dots(axes, x, rows, name, faint=bool(averaged))
            _draw_means(axes, x, means_of(name))
        x.label(axes, WIDTH_IN / len(shown) - Y_AXIS_IN)
        _scale_values(axes, rows, name)
        if i % len(shown) == 0:
            _label_values(axes, name)
    return figure


class _PointMean(NamedTuple):
    run: Row
    """Any run of the point, for the values of its keys."""
    mean: float
    ends: tuple[float, float]


def _point_means(points: Sequence[Sequence[Row]], name: str) -> list[_PointMean]:
    """Return the mean of each point that has an interval."""
    return [
        _PointMean(runs[0], fmean(row[name] for row in runs), ends)
        for runs in (_with_value(point, name) for point in points)
        if (ends := mean_interval(runs, name)) is not None
    ]


def _draw_means(axes: Axes, x: KeyScale, means: Sequence[_PointMean]) -> None:
    """Draw the means with their intervals. On an axis of seeds, they span the panel."""
    line_style = style_of_line(0, 1, joined=False)
    if x.key == SEED:
        for point in means:
            axes.axhspan(*point.ends, color=line_style["color"], alpha=0.12, linewidth=0.0)
            axes.axhline(point.mean, color=line_style["color"])
    elif means:
        places = [x.at(point.run[x.key]) for point in means]
        draw_ranges(axes, zip(places, (point.ends for point in means), strict=True), line_style)
        axes.plot(places, [point.mean for point in means], **line_style)


def _dots(axes: Axes, x: KeyScale, rows: Sequence[Row], name: str, *, faint: bool) -> None:
    defined = _with_value(rows, name)
    dots = style_of_line(0, 1, joined=False) | (SEED_DOTS if faint else {"markersize": 2.0})
    axes.plot([x.at(row[x.key]) for row in defined], [row[name] for row in defined], **dots)
    for row in defined:
        bound = LOWER_BOUND if is_lower_bound(row, name) else ""
        is_marked = row["ending"] == FELL or misses_outage(row, name)
        text = bound + marks(group_of([row], [name]), name) if is_marked else bound
        text += _failure_marks([row], name)
        _mark(axes, x.at(row[x.key]), row[name], text, dots["color"])
    _crosses(axes, [x.at(row[x.key]) for row in rows if not is_valid(row) or row.get(name) is None])


def _binned_fall_rates(axes: Axes, x: KeyScale, rows: Sequence[Row]) -> None:
    """Draw the fall rate at each value of a key, or in bins of neighbouring values."""
    # An optimisation may ask for a run several times, which is still only one trial.
    runs = {row.get("digest") or id(row): row for row in rows if is_valid(row)}.values()
    by_place: dict[float, list[Row]] = {}
    for row in sorted(runs, key=lambda row: x.at(row[x.key])):
        by_place.setdefault(x.at(row[x.key]), []).append(row)
    count = len(by_place)
    if x.key == SEED:  # All seeds sample the same rate.
        count = min(count, 1)
    elif x.numeric and count > BINS:
        count = max(1, min(BINS, len(runs) // BIN_RUNS_MIN))
    places = list(by_place)
    bins = [
        places[i * len(by_place) // count : (i + 1) * len(by_place) // count] for i in range(count)
    ]
    rates = [
        (
            median(bin_places),
            _drawn_fall_rate(group_of([row for at in bin_places for row in by_place[at]], [])),
        )
        for bin_places in bins
    ]
    draw_fall_rates(axes, rates, **style_of_line(0, 1, joined=x.is_ordered))
    axes.update_datalim([(place, 0.0) for place in places])
    _crosses(axes, [x.at(row[x.key]) for row in rows if not is_valid(row)])


def _caption(scenario: str, seeds: int, *, has_keys: bool) -> str:
    subject = f"Scenario {scenario}, " if scenario else ""
    runs = f"{subject}{counted(seeds, 'seed')}{' per point' * has_keys}"
    if seeds == 1:
        return f"{runs}. A single run has no confidence interval."
    shapes = "Markers and bars" if has_keys else "Line and band"
    return f"{runs}. Faint dots: single seeds. {shapes}: mean with its {interval_name(seeds)}."


def _mark_notes(figure: Figure) -> str:
    """Explain the marks that the panels have."""
    texts = [text for axes in figure.axes for text in axes.texts]
    used = "".join(text.get_text() for text in texts if text.get_color() != LIMIT_COLOUR)
    notes = [f"{mark} {meaning}" for mark, meaning in MARKS.items() if mark in used]
    if any(line.get_label() == NO_VALUE for axes in figure.axes for line in axes.lines):
        notes.append("\N{MULTIPLICATION SIGN} on the axis: no value")
    if any(text.get_color() == LIMIT_COLOUR for text in texts):
        notes.append("red dashes: required limit")
    return f"Marks: {'; '.join(notes)}." if notes else ""


def measure_panels(count: int) -> tuple[Figure, list[Axes], float]:
    """Return a figure, its panel for each measure, and the width of one in inches."""
    columns = count if count <= ROW_PANELS_MAX else 2
    figure, panels = _panels(ceil(count / columns), columns)
    for axes in panels[count:]:
        axes.remove()
    return figure, panels[:count], WIDTH_IN / columns - Y_AXIS_IN


def _panels(rows: int, columns: int) -> tuple[Figure, list[Axes]]:
    size = WIDTH_IN, PANEL_IN * rows
    figure = Figure(figsize=size, dpi=DOTS_PER_INCH, layout="constrained")
    return figure, list(figure.subplots(rows, columns, squeeze=False).ravel())


def _crosses(axes: Axes, places: Sequence[float]) -> None:
    if places:
        line_style: dict[str, Any] = {"color": INK, "markersize": 4.0, "clip_on": False}
        foot = axes.get_xaxis_transform()
        axes.plot(places, [0.0] * len(places), "x", transform=foot, label=NO_VALUE, **line_style)


def style_of_line(order: int, count: int, *, joined: bool) -> dict[str, Any]:
    """Return the style of one of `count` series. Unless `joined`, it has only markers."""
    line_style = series_style(order)
    if count > DISTINCT_STYLES_MAX:
        line_style |= {"color": board_colour(order, count), "linestyle": "-", "marker": "."}
    if not joined:
        line_style["linestyle"] = "none"
    return {**line_style, "markersize": 3.4}


def _has_label(order: int, series: KeyScale) -> bool:
    return order in labelled_rows(len(series.values), LABELS_MAX)
