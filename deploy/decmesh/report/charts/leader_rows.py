"""The overlaps and gaps of a run, in two rows of the strip of enabled boards.

They look as on the live page: overlaps rise above the line of one leader, gaps hang below it, and
the gap of a normal hand-over is a notch. Each is drawn wide enough to be seen.
"""

from collections.abc import Sequence
from typing import NamedTuple

from matplotlib.axes import Axes

from decmesh.metrics.network.leader_causes import Relation
from decmesh.metrics.network.leader_count import Stretch
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.plots.decimation import MARKER_BINS
from decmesh.plots.drawing import INK
from decmesh.plots.figures import WIDTH_IN
from decmesh.plots.leader_stretches import counted_stretches, longest_per_bin
from decmesh.plots.text_size import width_in

ROW_NAMES = "no leader", "several leaders"
"""From the bottom up."""
ONE_LEADER, OVERLAP, GAP, GAP_EDGE, NOTCH = "#1b7550", "#a50f2d", "#f5e642", "#948700", "0.45"
MARK_HEIGHT, NOTCH_HEIGHT = 0.85, 0.25
"""In rows."""
MARK_IN_MIN, NOTCH_IN_MIN, LABEL_GAP_IN = 0.022, 0.012, 0.03
LABEL_SIZE, LABELS_MAX = 5.5, 12


class LeaderMarks(NamedTuple):
    """The stretches of a planar run or a leg, at most as many as can be distinguished."""

    counted: range = range(0)
    overlaps: Sequence[Stretch] = ()
    gaps: Sequence[Stretch] = ()
    hand_overs: Sequence[Stretch] = ()
    """The gaps at normal changes of the leader, which are not among `gaps`."""


def leader_marks(run: RunMetrics) -> LeaderMarks:
    """Select the stretches to draw."""
    if (count := run.leader_count) is None:
        return LeaderMarks()
    lanes = counted_stretches(run.trajectory, count)
    gaps, hand_overs = list[Stretch](), list[Stretch]()
    for gap in longest_per_bin(lanes.gaps, MARKER_BINS):
        assert run.leader_causes is not None, "a run with a count has elections"
        is_normal = run.leader_causes.of(gap).relation is Relation.HAND_OVER
        (hand_overs if is_normal else gaps).append(gap)
    return LeaderMarks(
        count.counted, longest_per_bin(lanes.overlaps, MARKER_BINS), gaps, hand_overs
    )


def draw_leader_rows(axes: Axes, marks: LeaderMarks, first_row: int, tick_s: float) -> None:
    """Draw the rows of `ROW_NAMES` from `first_row` up. The axes must have their time limits."""
    start_s, end_s = axes.get_xlim()
    s_per_in, line = (end_s - start_s) / (axes.get_position().width * WIDTH_IN), first_row + 0.5
    counted_s = marks.counted.start * tick_s, marks.counted.stop * tick_s
    axes.plot(counted_s, (line, line), color=ONE_LEADER, linewidth=0.8, solid_capstyle="butt")

    def bars(stretches: Sequence[Stretch], width_in_min: float) -> list[tuple[float, float]]:
        widths_s = (max(len(each.ticks) * tick_s, width_in_min * s_per_in) for each in stretches)
        return [
            (min(each.ticks.start * tick_s, end_s - width_s), width_s)
            for each, width_s in zip(stretches, widths_s, strict=True)
        ]

    notches = bars(marks.hand_overs, NOTCH_IN_MIN)
    axes.broken_barh(notches, (line, -NOTCH_HEIGHT), facecolor=NOTCH, linewidth=0)
    for stretches, height, fill, edge in (
        (marks.overlaps, MARK_HEIGHT, OVERLAP, OVERLAP),
        (marks.gaps, -MARK_HEIGHT, GAP, GAP_EDGE),
    ):
        drawn = bars(stretches, MARK_IN_MIN)
        axes.broken_barh(drawn, (line, height), fc=fill, ec=edge, linewidth=0.4, zorder=3)
        texts = [f"{1e3 * len(each.ticks) * tick_s:,.10g} ms" for each in stretches]
        _label_lengths(axes, drawn, texts, line + 0.6 * height, s_per_in, is_dark=height > 0)


def _label_lengths(
    axes: Axes,
    bars: Sequence[tuple[float, float]],
    texts: Sequence[str],
    y: float,
    s_per_in: float,
    *,
    is_dark: bool,
) -> None:
    """Write the lengths of the longest bars into them or after them, as far as there is room."""
    limits_s = [*(start_s for start_s, _ in bars[1:]), axes.get_xlim()[1]]
    for index in sorted(range(len(bars)), key=lambda index: -bars[index][1])[:LABELS_MAX]:
        (start_s, width_s), text = bars[index], texts[index]
        needed_s = (width_in(text, LABEL_SIZE) + 2.0 * LABEL_GAP_IN) * s_per_in
        is_inside = needed_s <= width_s
        if is_inside or start_s + width_s + needed_s <= limits_s[index]:
            x_s = start_s + LABEL_GAP_IN * s_per_in + (0.0 if is_inside else width_s)
            colour = "white" if is_inside and is_dark else INK
            axes.text(x_s, y, text, size=LABEL_SIZE, va="center", color=colour, zorder=4)
