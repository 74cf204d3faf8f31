"""The limits of requirements, as lines in the plot of their measure or signal."""

from collections.abc import Iterable
from typing import Any

from matplotlib.axes import Axes

from decmesh.plots.text_size import width_in, wrapped
from decmesh.scenario.requirements import Requirement

LIMIT_COLOUR = "#b2182b"
LINE: dict[str, Any] = {
    "color": LIMIT_COLOUR,
    "linewidth": 0.8,
    "linestyle": (0, (5, 2)),
    "zorder": 3,
}
REACH = 10.0
"""An axis grows by at most this multiple of its magnitude, so that a limit flattens no curve."""
MARGIN = 0.06
LABEL_SIZE, TITLE_SIZE = 6.0, 7.0
"""Font sizes in points. A label shares its line with the title of the plot."""
Range = tuple[float, float]


def range_with_limits(ends: Range, requirements: Iterable[Requirement]) -> Range:
    """Widen the range of an axis to the limits within its reach."""
    low, high = ends
    reach = REACH * max(abs(low), abs(high))
    limits = [each.limit for each in requirements]
    near = [limit for limit in limits if low - reach <= limit <= high + reach]
    least, most = min([low, *near]), max([high, *near])
    margin = MARGIN * (most - least)
    return ends if (least, most) == (low, high) else (least - margin, most + margin)


def draw_limits(
    axes: Axes,
    requirements: Iterable[Requirement],
    *,
    vertical: bool = False,
    ends: Range | None = None,
) -> None:
    """Draw a line at each limit, and name it above the plot, where the text covers no data.

    The axis must have its final range. A limit beyond `ends`, by default the axis, is only named.
    """
    low, high = ends or (axes.get_xlim() if vertical else axes.get_ylim())
    texts = []
    for requirement in dict.fromkeys(requirements):
        if is_on_scale := low <= requirement.limit <= high:
            (axes.axvline if vertical else axes.axhline)(requirement.limit, **LINE)
        texts.append(str(requirement) + " (off scale)" * (not is_on_scale))
    if texts:
        title_in = width_in(axes.get_title("left"), TITLE_SIZE, bold=True)
        label = wrapped(", ".join(texts), LABEL_SIZE, axes.bbox.width / axes.figure.dpi - title_in)
        axes.annotate(
            label,
            (1.0, 1.0),
            (0.0, 2.0),
            "axes fraction",
            "offset points",
            ha="right",
            va="bottom",
            color=LIMIT_COLOUR,
            size=LABEL_SIZE,
        )
