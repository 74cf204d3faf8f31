"""The limits of requirements, as labelled lines in the plot of their measure or signal."""

from collections.abc import Iterable
from typing import Any

from matplotlib.axes import Axes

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
    """Draw a line at each limit. The axis must have its final range.

    A limit beyond `ends`, by default those of the axis, is only named there.
    """
    low, high = ends or (axes.get_xlim() if vertical else axes.get_ylim())
    texts: dict[float, list[str]] = {}
    for requirement in dict.fromkeys(requirements):
        limit = requirement.limit
        place = min(max(limit, low), high)
        if place == limit:
            (axes.axvline if vertical else axes.axhline)(limit, **LINE)
        texts.setdefault(place, []).append(
            str(requirement) + ("" if place == limit else " (off scale)")
        )
    for order, place in enumerate(sorted(texts)):
        # Labels face the middle, and alternate between the two ends so that close ones stay apart.
        is_high, is_far = place > (low + high) / 2, order % 2 == 0
        is_right, is_top = (is_high, is_far) if vertical else (is_far, is_high)
        axes.annotate(
            ", ".join(texts[place]),
            (place, float(is_far)) if vertical else (float(is_far), place),
            (-2.0 if is_right else 2.0, -2.0 if is_top else 2.0),
            xycoords=axes.get_xaxis_transform() if vertical else axes.get_yaxis_transform(),
            textcoords="offset points",
            ha="right" if is_right else "left",
            va="top" if is_top else "bottom",
            rotation=90.0 * vertical,
            color=LIMIT_COLOUR,
            size=6.0,
            in_layout=False,
            bbox={"facecolor": "white", "alpha": 0.7, "linewidth": 0.0, "pad": 0.5},
        )
