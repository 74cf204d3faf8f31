"""The marks of a median or p99 that is known only as a lower bound.

Protocols with the same R have the same bound, so the marks at one value stand side by side.
"""

from collections.abc import Iterable, Sequence
from statistics import fmean
from typing import Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.markers import CARETUPBASE
from matplotlib.transforms import ScaledTranslation

from decmesh.plots.drawing import INK
from decmesh.studies.consensus.precision import lower_bound_text
from decmesh.studies.consensus.run import Quantiles

POINTS_PER_INCH = 72.0
CARET_PT, CARETS_PT_MAX = 5.0, 20.0
"""The width of one caret, and of all carets at one value."""
MEDIAN: dict[str, Any] = {
    "marker": CARETUPBASE,
    "markersize": CARET_PT,
    "markeredgewidth": 0.7,
    "linestyle": "none",
    "clip_on": False,
}
P99: dict[str, Any] = MEDIAN | {"markerfacecolor": "none"}


class BoundedPoint(NamedTuple):
    """A point whose p99, and possibly its median, falls on an election without agreement."""

    x: float
    median: float | None
    bounds: Quantiles
    colour: str


def bound_keys(medians: Sequence[float | None]) -> dict[str, dict[str, Any]]:
    """Return the legend's entries for bounded points with these medians."""
    keys = {"lower bound of p99": P99} if medians else {}
    if None in medians:
        keys["lower bound of median"] = MEDIAN
    return {label: {"color": INK, **style} for label, style in keys.items()}


def draw_bounds(axes: Axes, points: Iterable[BoundedPoint]) -> None:
    """Draw a bar from each median to the bound of its p99. Label the highest at each value."""
    by_x: dict[float, list[BoundedPoint]] = {}
    for point in points:
        by_x.setdefault(point.x, []).append(point)
    for x, group in by_x.items():
        step_pt = min(CARET_PT, CARETS_PT_MAX / len(group))
        highest = max(point.bounds.p99 or 0.0 for point in group)
        labelled_pt = []
        for index, point in enumerate(group):
            slot = index - len(group) // 2
            shift_pt = (slot + (slot >= 0)) * step_pt  # The middle stays free for the markers.
            _draw_point(axes, point, shift_pt)
            if point.bounds.p99 == highest:
                labelled_pt.append(shift_pt)
        axes.annotate(
            lower_bound_text(highest),
            (x, highest),
            xytext=(fmean(labelled_pt), CARET_PT + 1.0),
            textcoords="offset points",
            ha="center",
            size="small",
            color=INK,
        )


def _draw_point(axes: Axes, point: BoundedPoint, shift_pt: float) -> None:
    low, high = point.median or point.bounds.p50 or 0.0, point.bounds.p99 or 0.0
    lines = axes.plot([point.x] * 2, [low, high], color=point.colour, linewidth=0.6)
    lines += axes.plot([point.x], [high], color=point.colour, **P99)
    if point.median is None:
        lines += axes.plot([point.x], [low], color=point.colour, **MEDIAN)
    # A line that is added with a shift would not extend the limits of the data.
    shift = ScaledTranslation(shift_pt / POINTS_PER_INCH, 0, axes.figure.dpi_scale_trans)
    for line in lines:
        line.set_transform(axes.transData + shift)
