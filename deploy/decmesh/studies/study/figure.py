"""The figure of a study, with a panel for each measure.

With one or two keys, it shows lines through the means, with bars from minimum to maximum. With more
keys, or with sampled values, it shows a dot for each run against each key in turn.

If a run fell, a further panel shows the fall rate and its confidence interval. Values that omit
runs, include a fall, lack an outage or are lower bounds have the same marks as in the table. As in
`decmesh.plots.figures`, the same rows give a byte-identical file.
"""

from collections.abc import Sequence
from math import ceil
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

from matplotlib import style
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import FuncFormatter, MaxNLocator, NullFormatter

from decmesh.metrics.measures.names import measure_of
from decmesh.metrics.measures.record import Kind
from decmesh.plots.drawing import INK, board_colour, labelled_rows, nested_marker_size, series_style
from decmesh.plots.figures import DOTS_PER_INCH, STYLE, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.plots.text_size import drawable
from decmesh.studies.fall_rate import FALLEN, LEFT_OUT
from decmesh.studies.fall_rate_figure import TITLE, draw_fall_rates, mark_point
from decmesh.studies.figure_files import save_figure
from decmesh.studies.study.groups import StudyGroup, group_of, grouped, is_lower_bound, is_valid
from decmesh.studies.study.outages import misses_outage
from decmesh.studies.study.run import SEED
from decmesh.studies.study.table import LOWER_BOUND, MISSED_OUTAGE, marks
from plant_server.session.record import FELL

PANEL_IN = 1.95
COLUMNS_MAX = 4
"""The largest number of keys that are plotted. Further keys appear only in the data files."""
LOG_RATIO_MIN = 20.0
"""Positive values that span at least this ratio get a logarithmic axis."""
DISTINCT_STYLES_MAX = 6
"""More lines than this are coloured along a gradient."""
LABELS_MAX = 8
FALLS = "fell"
"""The measure whose panel shows the fall rate."""
BINS, BIN_RUNS_MIN = 6, 5
"""For the fall rate, sampled runs are pooled: the most bins, and the fewest runs per bin."""
NOTE_IN = 0.2
NO_VALUE = "_nolegend_"
"""Label of the crosses that stand for points without a value."""
MARKS = {
    LEFT_OUT: "leaves runs out",
    FALLEN: "includes a fall",
    LOWER_BOUND: "lower bound",
    MISSED_OUTAGE: "outage missed",
}


class KeyScale(NamedTuple):
    """The positions of a key's values along an axis."""

    key: str
    values: Sequence[Any]
    """The distinct values, in the order of the study."""

    @property
    def numeric(self) -> bool:
        """Whether all values are numbers."""
        return all(isinstance(value, int | float) for value in self.values)

    def at(self, value: Any) -> float:
        """Return the position of a value: the number itself, or the index of a name."""
        return float(value) if self.numeric else float(self.values.index(value))

    def label(self, axes: Axes) -> None:
        """Label the axis of a panel."""
        axes.set_xlabel(self.key)
        if not self.numeric:
            axes.set_xticks(
                range(len(self.values)), [drawable(str(value)) for value in self.values]
            )
        elif self.key == SEED:
            axes.xaxis.set_major_locator(MaxNLocator("auto", integer=True, min_n_ticks=1))
        elif min(self.values) > 0 and max(self.values) >= LOG_RATIO_MIN * min(self.values):
            axes.set_xscale("log")
            axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _place: f"{value:g}"))
            axes.xaxis.set_minor_formatter(NullFormatter())


def study_figure(
    rows: Sequence[dict[str, Any]],
    keys: Sequence[str],
    measured: Sequence[str],
    stem: Path,
    *,
    sampled: bool,
) -> list[Path]:
    """Draw all panels and return the files written. Raises OSError.

    `sampled` indicates that the values were sampled instead of forming a grid.
    """
    with style.context(["default", STYLE]):
        return save_figure(study_drawing(rows, keys, measured, sampled=sampled), stem)


def study_drawing(
    rows: Sequence[dict[str, Any]], keys: Sequence[str], measured: Sequence[str], *, sampled: bool
) -> Figure:
    """Draw all panels. The caller must have activated the plot style."""
    if FALLS not in measured and any(row["ending"] == FELL for row in rows):
        measured = [*measured, FALLS]
    scales = [KeyScale(key, list(dict.fromkeys(row[key] for row in rows))) for key in keys]
    lines = not sampled and len(keys) <= 2  # noqa: PLR2004 - one key for the axis, one for the lines
    return (
        _line_figure(rows, scales, measured) if lines else _scatter_figure(rows, scales, measured)
    )


def _line_figure(
    rows: Sequence[dict[str, Any]], scales: Sequence[KeyScale], measured: Sequence[str]
) -> Figure:
    """Plot against the key with the most values, with a line for each value of the other key."""
    x, *others = sorted(scales, key=lambda scale: -len(scale.values))
    series = others[0] if others else None
    count, columns = len(series.values) if series else 1, min(2, len(measured))
    figure, panels = _panels(ceil(len(measured) / columns), columns)
    for axes, name in zip(panels, measured, strict=False):
        for order, value in enumerate(series.values if series else [None]):
            line_rows = [row for row in rows if series is None or row[series.key] == value]
            line_style = _line_style(order, count)
            label = f"{series.key} = {value}" if series and _has_label(order, series) else None
            groups = grouped(line_rows, [x.key], [name])
            if measure_of(name).kind is Kind.FALL:
                # Fall rates often coincide, at 0 or 100 %.
                line_style["markersize"] = nested_marker_size(order, count)
                _fall_line(axes, x, groups, label=label, **line_style)
            else:
                _line(axes, x, groups, name, label=label, **line_style)
        axes.set_title(_title(rows, name), loc="left")
        x.label(axes)
        if all(row.get(name) is None or not is_valid(row) for row in rows):
            axes.set(xticks=[], yticks=[])
            axes.text(0.5, 0.5, "undefined", ha="center", transform=axes.transAxes)
    for axes in panels[len(measured) :]:
        axes.remove()
    if series:
        add_legend(panels[0], loc="best")
    _explain_marks(figure)
    return figure


def _title(rows: Sequence[dict[str, Any]], name: str, separator: str = " ") -> str:
    if measure_of(name).kind is Kind.FALL:
        return TITLE
    total = group_of(rows, [name])
    if name not in total.elections_covered or not total.elections:
        return name
    return f"{name}{separator}({total.elections_covered[name]:,} of {total.elections:,} elections)"


def _fall_line(axes: Axes, x: KeyScale, groups: Sequence[StudyGroup], **line_style: Any) -> None:
    rates = [(x.at(group.values[x.key]), group.fall_rate) for group in groups]
    draw_fall_rates(axes, rates, **line_style)
    for (place, rate), group in zip(rates, groups, strict=True):
        if rate is not None:
            mark_point(axes, place, rate.rate, marks(group, FALLS), line_style["color"])
    _crosses(axes, [place for place, rate in rates if rate is None])


def _line(
    axes: Axes, x: KeyScale, groups: Sequence[StudyGroup], name: str, **line_style: Any
) -> None:
    """Draw a line through the means, with a bar from each minimum to its maximum."""
    places = [x.at(group.values[x.key]) for group in groups]
    spreads = [group.spreads[name] for group in groups]
    defined = [(place, spread) for place, spread in zip(places, spreads, strict=True) if spread]
    for place, spread in defined:
        axes.plot(
            [place] * 2, [spread.least, spread.most], color=line_style["color"], linewidth=0.8
        )
    axes.plot([place for place, _ in defined], [spread.mean for _, spread in defined], **line_style)
    for place, group in zip(places, groups, strict=True):
        if (statistics := group.spreads[name]) is not None:
            bound = LOWER_BOUND if statistics.lower_bound else ""
            mark_point(
                axes, place, statistics.mean, bound + marks(group, name), line_style["color"]
            )
    _crosses(axes, [place for place, spread in zip(places, spreads, strict=True) if not spread])


def _scatter_figure(
    rows: Sequence[dict[str, Any]], scales: Sequence[KeyScale], measured: Sequence[str]
) -> Figure:
    """Draw a row of panels for each measure and a column for each key."""
    shown = scales[:COLUMNS_MAX]
    figure, panels = _panels(len(measured), len(shown))
    for i, axes in enumerate(panels):
        name, x = measured[i // len(shown)], shown[i % len(shown)]
        if measure_of(name).kind is Kind.FALL:
            _binned_fall_rates(axes, x, rows)
        else:
            _dots(axes, x, rows, name)
        if i % len(shown) == 0:
            axes.set_ylabel(_title(rows, name, "\n"))
        x.label(axes)
    _explain_marks(figure)
    return figure


def _dots(axes: Axes, x: KeyScale, rows: Sequence[dict[str, Any]], name: str) -> None:
    defined = [row for row in rows if is_valid(row) and row.get(name) is not None]
    dots: dict[str, Any] = {**_line_style(0, 1), "linestyle": "none", "markersize": 2.0}
    axes.plot([x.at(row[x.key]) for row in defined], [row[name] for row in defined], **dots)
    for row in defined:
        bound = LOWER_BOUND if is_lower_bound(row, name) else ""
        is_marked = row["ending"] == FELL or misses_outage(row, name)
        text = bound + marks(group_of([row], [name]), name) if is_marked else bound
        mark_point(axes, x.at(row[x.key]), row[name], text, dots["color"])
    _crosses(axes, [x.at(row[x.key]) for row in rows if not is_valid(row) or row.get(name) is None])


def _binned_fall_rates(axes: Axes, x: KeyScale, rows: Sequence[dict[str, Any]]) -> None:
    """Draw the fall rate at each value of a key, or in bins of neighbouring values."""
    # An optimisation may ask for a run several times, which is still only one trial.
    runs = {row.get("digest") or id(row): row for row in rows if is_valid(row)}.values()
    by_place: dict[float, list[dict[str, Any]]] = {}
    for row in sorted(runs, key=lambda row: x.at(row[x.key])):
        by_place.setdefault(x.at(row[x.key]), []).append(row)
    count = len(by_place)
    if x.numeric and count > BINS:
        count = max(1, min(BINS, len(runs) // BIN_RUNS_MIN))
    places = list(by_place)
    bins = [
        places[i * len(by_place) // count : (i + 1) * len(by_place) // count] for i in range(count)
    ]
    rates = [
        (
            median(bin_places),
            group_of([row for place in bin_places for row in by_place[place]], []).fall_rate,
        )
        for bin_places in bins
    ]
    draw_fall_rates(axes, rates, **_line_style(0, 1))
    axes.update_datalim([(place, 0.0) for place in places])
    _crosses(axes, [x.at(row[x.key]) for row in rows if not is_valid(row)])


def _explain_marks(figure: Figure) -> None:
    """Add a line below the panels that explains the marks in them."""
    used = "".join(text.get_text() for axes in figure.axes for text in axes.texts)
    notes = [f"{mark} {meaning}" for mark, meaning in MARKS.items() if mark in used]
    if any(line.get_label() == NO_VALUE for axes in figure.axes for line in axes.lines):
        notes.append("\N{MULTIPLICATION SIGN} on the axis: no value")
    if notes:
        figure.set_figheight(figure.get_figheight() + NOTE_IN)
        figure.supxlabel("      ".join(notes), size=6.5, color=INK)


def _panels(rows: int, columns: int) -> tuple[Figure, list[Axes]]:
    size = WIDTH_IN, PANEL_IN * rows
    figure = Figure(figsize=size, dpi=DOTS_PER_INCH, layout="constrained")
    return figure, list(figure.subplots(rows, columns, squeeze=False).ravel())


def _crosses(axes: Axes, places: Sequence[float]) -> None:
    if places:
        line_style: dict[str, Any] = {"color": INK, "markersize": 4.0, "clip_on": False}
        foot = axes.get_xaxis_transform()
        axes.plot(places, [0.0] * len(places), "x", transform=foot, label=NO_VALUE, **line_style)


def _line_style(order: int, count: int) -> dict[str, Any]:
    line_style = series_style(order)
    if count > DISTINCT_STYLES_MAX:
        line_style |= {"color": board_colour(order, count), "linestyle": "-", "marker": "."}
    return {**line_style, "markersize": 3.4}


def _has_label(order: int, series: KeyScale) -> bool:
    return order in labelled_rows(len(series.values), LABELS_MAX)
