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
    # Matplotlib 3.9 drops even explicit labels with an underscore, so they are set afterwards.
    legend = owner.legend(handles, ["-"] * len(labels), **options)
    for text, label in zip(legend.get_texts(), labels, strict=True):
        text.set_text(label)
    return legend
