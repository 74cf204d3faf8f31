"""Faults and disturbances on a time plot: shaded intervals, with labels above the data."""

from collections.abc import Sequence
from typing import Any

import numpy as np
from matplotlib.axes import Axes

from decmesh.metrics.injected.faults import Fault
from decmesh.plots.decimation import MARKER_BINS, bin_rows
from decmesh.plots.text_size import POINTS_PER_IN, shortened, width_in
from decmesh.recording.trajectory import Trajectory, spans

LABELS_MAX = 5
LABEL_SIZE = 6.0
ROW_IN, GAP_IN = 0.1, 0.03
COLOUR, SHADE, OUTAGE_SHADE = "#882255", "#f6e8ef", "#cccccc"
HALO = {"facecolor": "white", "edgecolor": "none", "pad": 0.3}
"""The background of a label, behind which the lines of other faults pass."""


def label_rows(faults: Sequence[Fault]) -> int:
    """Return the number of rows that the labels of these faults need."""
    return min(len(faults), LABELS_MAX)


def mark_faults(axes: Axes, run: Trajectory, faults: Sequence[Fault], rows: int) -> None:
    """Mark faults on axes whose limits are set, and extend these upwards by `rows` labels."""
    if not rows:
        return
    plot_in, height_in = (pixels / axes.figure.dpi for pixels in axes.bbox.size)
    row_share = ROW_IN / height_in
    low, high = axes.get_ylim()
    data_share = max(1.0 - rows * row_share, 0.25)
    axes.set_ylim(low, low + (high - low) / data_share)
    # The shades end below the labels, which the stripes of a trace would make hard to read.
    below_labels: dict[str, Any] = {
        "yrange": (0.0, data_share),
        "transform": axes.get_xaxis_transform(),
    }
    for shade, stops_frames in ((SHADE, False), (OUTAGE_SHADE, True)):
        if shaded := _shaded_s(run, [each for each in faults if each.stops_frames == stops_frames]):
            axes.broken_barh(shaded, color=shade, lw=0, zorder=-1, **below_labels)
    for row, (tick, text) in enumerate(_labels(run, faults)):
        time_s = max(tick, run.start_tick) * run.tick_s
        _label(axes, time_s, 1.0 - row * row_share, text, plot_in)


def _labels(run: Trajectory, faults: Sequence[Fault]) -> list[tuple[int, str]]:
    """Return the tick and text of each label. Of many faults, only the longest are named."""
    start = run.start_tick
    ranked = sorted(faults, key=lambda f: (f.is_mild, max(f.first_tick, start) - f.end_tick))
    count = len(faults) if len(faults) <= LABELS_MAX else LABELS_MAX - 1
    labels = sorted((fault.first_tick, fault.name) for fault in ranked[:count])
    if others := ranked[count:]:
        labels.append((min(fault.first_tick for fault in others), f"{len(others):,} more"))
    return labels


def _shaded_s(run: Trajectory, faults: Sequence[Fault]) -> list[tuple[float, float]]:
    """Return start and length of the merged intervals. A fault in all ticks would hide the rest."""
    width = bin_rows(run.ticks, MARKER_BINS)
    affected = np.zeros(-(-run.ticks // width), np.bool_)
    for fault in faults:
        first, end = max(fault.first_tick - run.start_tick, 0), fault.end_tick - run.start_tick
        if end - first < run.ticks:
            affected[first // width : -(-end // width)] = True
    return [
        ((run.start_tick + first * width) * run.tick_s, (end - first) * width * run.tick_s)
        for first, end in spans(affected)
    ]


def _label(axes: Axes, time_s: float, top: float, text: str, plot_in: float) -> None:
    """Draw a line up to the share `top`, with a text on its right or, if necessary, its left."""
    start_s, end_s = axes.get_xlim()
    left_in = plot_in * (time_s - start_s) / (end_s - start_s)
    right_in = plot_in - left_in
    on_right = right_in >= min(width_in(text, LABEL_SIZE) + GAP_IN, left_in)
    axes.axvline(time_s, ymax=top, color=COLOUR, linewidth=0.6, linestyle=":", zorder=1)
    axes.annotate(
        shortened(text, LABEL_SIZE, (right_in if on_right else left_in) - GAP_IN, letters_min=1),
        (time_s, top),
        ((1 if on_right else -1) * GAP_IN * POINTS_PER_IN, -1.0),
        axes.get_xaxis_transform(),
        "offset points",
        size=LABEL_SIZE,
        color=COLOUR,
        ha="left" if on_right else "right",
        va="top",
        bbox=HALO,
        annotation_clip=False,
    )
