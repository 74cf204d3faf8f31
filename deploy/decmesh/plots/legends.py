"""Legends that show every label. Matplotlib omits those that start with an underscore."""

import re
from collections.abc import Iterable
from typing import Any

from matplotlib.axes import Axes
from matplotlib.collections import Collection
from matplotlib.figure import Figure
from matplotlib.legend import Legend
from matplotlib.lines import Line2D
from matplotlib.patches import Patch

_AUTOMATIC = re.compile(r"|_nolegend_|_(child|container)\d+")
"""The labels that Matplotlib gives to unlabelled artists."""


def legend_entries(*panels: Axes) -> tuple[list[Any], list[str]]:
    """Return the labelled artists of the panels, and their labels."""
    artists: list[Any] = []
    for axes in panels:
        artists += [
            artist
            for artist in axes.get_children()
            if isinstance(artist, Line2D | Patch | Collection)
        ]
        artists += axes.containers
    handles = [artist for artist in artists if not _AUTOMATIC.fullmatch(artist.get_label() or "")]
    return handles, [artist.get_label() for artist in handles]


def add_legend(
    owner: Axes | Figure,
    handles: Iterable[Any] | None = None,
    labels: Iterable[str] | None = None,
    **options: Any,
) -> Legend:
    """Add a legend, by default of all labelled artists. `options` are passed to Matplotlib."""
    if handles is None:
        handles, _ = legend_entries(*(owner.axes if isinstance(owner, Figure) else [owner]))
    handles = list(handles)
    labels = [artist.get_label() for artist in handles] if labels is None else list(labels)
    return owner.legend(handles, labels, **options)


def legend_above(axes: Axes, ncols: int, **options: Any) -> None:
    """Add the legend of a panel above its right end."""
    add_legend(axes, loc="lower right", bbox_to_anchor=(1.0, 1.0), ncols=ncols, **options)
