"""Space-time diagram of an election: boards are lines, ticks run left to right, frames are arrows.

A dot is a board's state at the end of a tick. It has the colour of the board's best candidate, so
the maximum can be seen spreading.

An arrow is one frame, from the tick in which it was sent to the tick in which it was first
consumed, in the colour of the candidate that it carried. A frame that was not consumed ends early,
with a marker for the reason. Arrows that changed the receiver's candidate are drawn thicker.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.collections import LineCollection
from matplotlib.figure import Figure
from matplotlib.lines import Line2D

from decmesh.metrics.network.election_latency import agreement_text
from decmesh.metrics.network.link_counts import MISSED
from decmesh.plots.drawing import INK, PALE, board_colour
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN, axes_at
from decmesh.plots.legends import add_legend
from decmesh.plots.text_size import legend_columns, legend_rows, names_width_in, width_in, wrapped
from decmesh.recording.arrays import LinkHistory, Recording
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.epochs import Epochs
from decmesh.report.delivery import delivery_label
from decmesh.tabular.columns import Floats, blocks
from protocol.robot.quorum import shown_urgency

LEFT_IN, RIGHT_IN, TOP_IN, BOTTOM_IN = 0.98, 0.78, 0.3, 0.62
HEIGHT_IN_MAX = 11.0
NAME_SIZE, TITLE_SIZE, LABEL_SIZE = 6.5, 7.5, 6.0
TITLE_ROW_IN, LEGEND_ROW_IN = 0.14, 0.14
BROKEN_AT = 0.4
"""The fraction of its path at which a lost frame ends. At 0.5 the two directions would collide."""
RIGHT_MARGIN_MAX = 0.55
"""The margin after the last round, in ticks. It is smaller if there are few rounds."""
MARKS = {
    DeliveryStatus.LOST: "x",
    DeliveryStatus.CORRUPT: "s",
    DeliveryStatus.CUT: "|",
    DeliveryStatus.DROPPED: "v",
    DeliveryStatus.NOBODY: "o",
    DeliveryStatus.VOID: "D",
    DeliveryStatus.PENDING: ">",
}
BLOCK_EPOCHS = 256
GREY = "0.6"
DENSE_DOTS = 400
"""A diagram with more dots has smaller ones, and plain lines instead of arrows."""
DENSE_TICKS = 40
"""So does a longer election on own timers, in which dots with their rounds would overlap."""


class Scene(NamedTuple):
    """The epoch to draw, with its recording."""

    recording: Recording
    epochs: Epochs
    row: int
    """The index of the epoch in the arrays of `epochs`."""

    @property
    def first_tick(self) -> int:
        """The tick in which the epoch began."""
        return int(self.epochs.first_tick[self.row])

    @property
    def first_row(self) -> int:
        """The row of that tick in the recording's arrays."""
        return self.first_tick - self.recording.trajectory.start_tick

    @property
    def ticks(self) -> int:
        """The ticks from the first opening to the decision. On the plant's timer, the rounds."""
        return int(self.epochs.latch_tick[self.row]) - self.first_tick

    @property
    def right(self) -> float:
        """The right limit of the diagram, in ticks."""
        return self.ticks + min(RIGHT_MARGIN_MAX, 0.12 * self.ticks)

    @property
    def dense(self) -> bool:
        """Whether arrowheads and labels would cover each other."""
        is_long = self.own_timers and self.ticks > DENSE_TICKS
        return is_long or len(self.joints) * self.ticks > DENSE_DOTS

    @property
    def own_timers(self) -> bool:
        """Whether the boards can be in different rounds in one tick."""
        return self.recording.trajectory.scenario.election.has_own_timers

    @property
    def joints(self) -> list[str]:
        """The names of the boards."""
        return self.recording.trajectory.scenario.joints


def first_lossy_epoch(recording: Recording, epochs: Epochs) -> int:
    """Return the index in `epochs` of the first epoch with a missed frame, or else 0."""
    start, links = recording.trajectory.start_tick, recording.links.values()
    for block in blocks(len(epochs.number), BLOCK_EPOCHS):
        for row in range(block.start, block.stop):
            rounds = slice(epochs.first_tick[row] - start, epochs.latch_tick[row] - start)
            if np.isin([link.delivery[rounds] for link in links], MISSED).any():
                return row
    return 0


def outcome(scene: Scene) -> str:
    """Describe the result of the election."""
    epochs, row = scene.epochs, scene.row
    agreed = agreement_text(scene.recording.trajectory, epochs, row)
    enabled = [scene.joints[board] for board in np.flatnonzero(epochs.enabled[row])]
    return f"{agreed}; enabled: {', '.join(enabled) or 'none'}"


def spacetime(scene: Scene) -> Figure:
    """Draw the rounds of one epoch."""
    boards = len(scene.joints)
    left_in = names_width_in(_names(scene), NAME_SIZE, LEFT_IN)
    plot_in = WIDTH_IN - left_in - RIGHT_IN
    number = f"Epoch {int(scene.epochs.number[scene.row])}  "
    title = wrapped(number + outcome(scene), TITLE_SIZE, WIDTH_IN - 0.3).removeprefix(
        number.strip()
    )
    legend = _legend(scene)
    labels = [str(line.get_label()) for line in legend]
    columns = legend_columns(labels, LABEL_SIZE, plot_in + RIGHT_IN)
    top_in = TOP_IN + TITLE_ROW_IN * title.count("\n")
    bottom_in = BOTTOM_IN + LEGEND_ROW_IN * (legend_rows(labels, columns) - 1)
    row_in = min(0.22 if scene.dense else 0.62, (HEIGHT_IN_MAX - top_in - bottom_in) / boards)
    height_in = top_in + bottom_in + row_in * boards
    figure = Figure(figsize=(WIDTH_IN, height_in), dpi=DOTS_PER_INCH)
    axes = axes_at(figure, (left_in, plot_in), bottom_in, row_in * boards)
    axes.set(xlim=(-0.06 * scene.right, scene.right), ylim=(-0.5, boards - 0.5))
    for board in range(boards):
        _draw_board(axes, scene, board, scene.right / plot_in)
    for (sender, receiver), link in sorted(scene.recording.links.items()):
        _draw_frames(axes, scene, link, sender, receiver)
    _label_axes(axes, scene)
    _place_legend(axes, legend, columns)
    axes.set_title(
        rf"$\bf{{Epoch\ {int(scene.epochs.number[scene.row])}}}$  {title.lstrip()}",
        loc="left",
        x=-left_in / plot_in + 0.01,
        parse_math=True,
    )
    return figure


def _draw_board(axes: Axes, scene: Scene, board: int, ticks_per_in: float) -> None:
    """Draw a board's line and dots, and label each change of its candidate."""
    trajectory, joints = scene.recording.trajectory, scene.joints
    ticks = slice(scene.first_row, scene.first_row + scene.ticks + 1)
    present = trajectory.state[ticks, board] > 0
    in_epoch = present & (trajectory.epoch[ticks, board] == scene.epochs.number[scene.row])
    axes.axhline(board, color=PALE, linewidth=1.4 if present.all() else 0.7, zorder=0)
    previous = None
    for column in range(scene.ticks + 1):
        if not present[column]:
            continue
        if not in_epoch[column]:
            axes.plot(column, board, "o", markersize=4.0, color=GREY, markerfacecolor="white")
            continue
        row = scene.first_row + column
        candidate = int(trajectory.candidate[row, board])
        colour = board_colour(candidate, len(joints))
        axes.plot(
            column, board, "o", markersize=3.5 if scene.dense else 6.5, color=colour, zorder=4
        )
        round_ = int(trajectory.round[row, board]) if scene.own_timers else column
        if scene.own_timers and not scene.dense:
            _draw_round(axes, column, board, round_)
        if round_ > 0 and candidate != previous and not scene.dense:
            w_deg = np.degrees(shown_urgency(trajectory.urgency[row, board]))
            axes.annotate(
                _fitting_label(
                    [f"{joints[candidate]} {w_deg:.3g}°", joints[candidate]], ticks_per_in
                ),
                (column, board),
                (0.0, 6.0 if board else -11.5),  # There are no arrows below the lowest line.
                textcoords="offset points",
                size=LABEL_SIZE,
                color=INK,
                ha="center",
                zorder=5,
                bbox={"facecolor": "white", "edgecolor": "none", "pad": 0.6, "alpha": 0.8},
            )
        previous = candidate


def _draw_round(axes: Axes, column: int, board: int, round_: int) -> None:
    """Write a board's own round into its dot."""
    axes.text(
        column,
        board,
        str(round_),
        size=5.0,
        color="white",
        ha="center",
        va="center_baseline",
        zorder=6,
    )


def _fitting_label(labels: Sequence[str], ticks_per_in: float) -> str:
    """Return the first label that is no wider than a tick, or "", leaving only the colour."""
    return next(
        (label for label in labels if width_in(label, LABEL_SIZE) * ticks_per_in <= 1.0), ""
    )


def _draw_frames(axes: Axes, scene: Scene, link: LinkHistory, sender: int, receiver: int) -> None:
    """Draw the frames from one board to another during the election."""
    lines, colours, widths, styles = [], [], [], []
    mark_scale = 0.6 if scene.dense else 1.0
    for column in range(scene.ticks):
        row = scene.first_row + column
        delivery = DeliveryStatus(int(link.delivery[row]))
        silent = scene.recording.trajectory.silent
        unsent = delivery in (DeliveryStatus.UNSAID, DeliveryStatus.SKIPPED)
        if unsent or (silent is not None and silent[row, sender]):
            continue
        colour = _sent_colour(scene, row, sender)
        received_column = int(link.consumed_tick[row]) - scene.first_tick
        start = np.array([column, sender], dtype=np.float64)
        if delivery in MARKS:
            direction = np.array([1.0, receiver - sender])
            x, y = start + BROKEN_AT * direction
            axes.plot([column, x], [sender, y], color=colour, linewidth=0.9 * mark_scale, zorder=2)
            axes.plot(
                x,
                y,
                MARKS[delivery],
                color=INK,
                markersize=4.2 * mark_scale,
                markeredgewidth=1.1 * mark_scale,
                zorder=3,
            )
            continue
        adopted = _adopted(scene, row, sender, received_column, receiver)
        end = _clipped(start, np.array([received_column, receiver], dtype=np.float64), scene.right)
        style = "-" if delivery is DeliveryStatus.HEARD else (0, (4, 2))
        if scene.dense:
            lines.append([start, end])
            colours.append(colour)
            widths.append(1.3 if adopted else 0.25)
            styles.append(style)
            continue
        axes.annotate(
            "",
            (float(end[0]), float(end[1])),
            (float(start[0]), float(start[1])),
            arrowprops={
                "arrowstyle": "-|>" if end[0] == received_column else "-",
                "color": colour,
                "linewidth": 1.7 if adopted else 0.8,
                "linestyle": style,
                "mutation_scale": 7.0,
                "shrinkA": 3.5,
                "shrinkB": 4.0 if end[0] == received_column else 0.0,
            },
            zorder=3 if adopted else 2,
        )
    if lines:
        axes.add_collection(LineCollection(lines, colors=colours, lw=widths, linestyles=styles))


def _sent_colour(scene: Scene, row: int, sender: int) -> object:
    """Return the colour of the sender's best candidate, or grey if it was in another epoch."""
    trajectory = scene.recording.trajectory
    if trajectory.epoch[row, sender] != scene.epochs.number[scene.row]:
        return GREY
    return board_colour(int(trajectory.candidate[row, sender]), len(scene.joints))


def _adopted(scene: Scene, row: int, sender: int, received_column: int, receiver: int) -> bool:
    """Return whether the receiver adopted the frame's candidate and had a different one before."""
    trajectory, received_row = scene.recording.trajectory, scene.first_row + received_column
    if received_column > scene.ticks or _sent_colour(scene, row, sender) == GREY:
        return False
    if trajectory.epoch[received_row, receiver] != scene.epochs.number[scene.row]:
        return False
    sent = trajectory.candidate[row, sender]
    current, previous = trajectory.candidate[[received_row, received_row - 1], receiver]
    return bool(current == sent != previous)


def _clipped(start: Floats, end: Floats, right: float) -> Floats:
    """Return the end of an arrow, clipped to the right limit of the diagram."""
    if end[0] <= right:
        return end
    share = (right - start[0]) / (end[0] - start[0])
    clipped: Floats = start + share * (end - start)
    return clipped


def _names(scene: Scene) -> list[str]:
    """Return a label for each board: its name and its own urgency w."""
    gap = ", " if scene.dense else "\n"
    return [f"{joint}{gap}{_urgency(scene, board)}" for board, joint in enumerate(scene.joints)]


def _urgency(scene: Scene, board: int) -> str:
    if not scene.epochs.members[scene.row, board]:
        return "not voting"
    w_rad = shown_urgency(scene.epochs.w_rad[scene.row, board])
    return "w unknown" if np.isnan(w_rad) else f"w = {np.degrees(w_rad):.3g}°"


def _label_axes(axes: Axes, scene: Scene) -> None:
    """Label the boards and their w on the left, their results on the right, and the ticks."""
    epochs, row, names = scene.epochs, scene.row, _names(scene)
    for board in np.flatnonzero(epochs.members[row]).tolist():
        enabled = epochs.enabled[row, board]
        axes.text(
            1.01,
            board,
            "enabled" if enabled else "disabled",
            va="center",
            transform=axes.get_yaxis_transform(),
            size=7.0,
            weight="bold" if enabled else "normal",
            color=board_colour(board, len(scene.joints)) if enabled else "0.45",
        )
    axes.set_yticks(range(len(names)), names)
    axes.tick_params(axis="both", length=0.0)
    for side in ("left", "bottom"):
        axes.spines[side].set_visible(False)
    columns = range(scene.ticks + 1)
    step = 1 + scene.ticks // (10 if scene.dense or scene.own_timers else 16)
    labelled = list(columns[::step])
    labels = [f"tick {scene.first_tick}", *(str(scene.first_tick + each) for each in labelled[1:])]
    if not scene.own_timers:
        rounds = ["round 0", *labelled[1:]]
        labels = [f"{round_}\n{tick}" for round_, tick in zip(rounds, labels, strict=True)]
    axes.set_xticks(labelled, labels)
    for column in columns:
        axes.axvline(column, color="0.93", linewidth=0.6, zorder=-1)


def _legend(scene: Scene) -> list[Line2D]:
    """Return legend entries for the arrows and markers that occur in the diagram."""
    rounds = slice(scene.first_row, scene.first_row + scene.ticks)
    used = {
        int(delivery)
        for link in scene.recording.links.values()
        for delivery in link.delivery[rounds]
    }
    lines = [Line2D([], [], color=INK, linewidth=1.7, label="received, new maximum")]
    lines.append(Line2D([], [], color=INK, linewidth=0.8, label="received, no change"))
    if DeliveryStatus.LATE in used:
        lines.append(Line2D([], [], color=INK, linewidth=0.8, linestyle=(0, (4, 2)), label="late"))
    for delivery, marker in MARKS.items():
        if delivery in used:
            lines.append(Line2D([], [], color=INK, linestyle="none", marker=marker, markersize=4.2))
            lines[-1].set_label(delivery_label(delivery))
    return lines


def _place_legend(axes: Axes, lines: list[Line2D], columns: int) -> None:
    add_legend(
        axes,
        handles=lines,
        loc="upper left",
        bbox_to_anchor=(0.0, 0.0, 1.0, 0.0),
        bbox_transform=axes.get_xaxis_transform(which="tick1"),
        borderaxespad=3.6,
        ncols=columns,
        columnspacing=1.4,
        handletextpad=0.5,
        fontsize=LABEL_SIZE,
    )
