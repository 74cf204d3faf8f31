"""The fall-rate panel that the figures of all studies share."""

from collections.abc import Iterable
from typing import Any

from matplotlib.axes import Axes
from matplotlib.ticker import PercentFormatter

from decmesh.plots.drawing import draw_range
from decmesh.studies.fall_rate import FallRate

TITLE = "Fall rate, 95 % CI"


def draw_fall_rates(
    axes: Axes, rates: Iterable[tuple[float, FallRate | None]], **line_style: Any
) -> None:
    """Draw a line through fall rates at their x positions, with their intervals as bars."""
    points = [(x, estimate) for x, estimate in rates if estimate is not None]
    for x, estimate in points:
        draw_range(axes, x, (estimate.low, estimate.high), line_style)
    axes.plot([x for x, _ in points], [estimate.rate for _, estimate in points], **line_style)
    axes.set_ylim(-0.05, 1.05)
    axes.yaxis.set_major_formatter(PercentFormatter(1.0, decimals=0))


def mark_point(axes: Axes, x: float, y: float, marks: str, colour: Any) -> None:
    """Write the marks of a table cell, if any, beside its point."""
    if marks:
        offset: dict[str, Any] = {"xytext": (2.0, 2.0), "textcoords": "offset points"}
        axes.annotate(marks, (x, y), color=colour, size=7.0, in_layout=False, **offset)
