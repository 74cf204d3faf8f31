"""A grid of panels with one legend above it.

The layout is computed in inches from the texts, so the panels have their final size at once.
"""

from collections.abc import Mapping, Sequence

from matplotlib import rcParams
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.plots.text_size import legend_columns, legend_rows, width_in, wrapped

LEFT_IN, RIGHT_IN, COLUMN_GAP_IN, ROW_GAP_IN = 0.72, 0.12, 0.2, 0.16
COLUMN_IN_MIN, ROW_IN, ROWS_IN_MIN = 1.2, 1.2, 2.2
SIZE_IN_MAX = 60.0
LINE_IN = 0.145
"""The height of a line of the legend or a title."""
AXIS_IN, PAD_IN = 0.42, 0.06
WRAPPED_COLUMNS, WRAPPED_ROW_IN, LABELLED_GAP_IN = 3, 1.45, 0.68
"""The layout of `wrapped_grid`, in which each panel has its own y axis."""


def panel_grid(
    titles: Sequence[str],
    labels: Sequence[str],
    legend: Mapping[str, Artist],
    *,
    row_in: float = ROW_IN,
) -> tuple[Figure, list[list[Axes]]]:
    """Return a figure and its columns of panels, with a title per column and a label per row.

    A column shares its x axis and a row its y axis. The plot style must be active.
    """
    margins_in = LEFT_IN + RIGHT_IN + COLUMN_GAP_IN * (len(titles) - 1)
    title_size = rcParams["axes.titlesize"]
    words_in = [width_in(word, title_size, bold=True) for text in titles for word in text.split()]
    needed_in = margins_in + max(COLUMN_IN_MIN, *words_in) * len(titles)
    figure_in = max(WIDTH_IN, min(needed_in, SIZE_IN_MAX), margins_in + 0.1 * len(titles))
    column_in = (figure_in - margins_in) / len(titles)
    headings = [wrapped(title, 1.15 * title_size, column_in) for title in titles]  # Bold is wider.
    row_in = max(row_in, ROWS_IN_MIN / len(labels))
    figure = _framed_figure(figure_in, len(labels), row_in, headings, legend)
    figure.subplots_adjust(wspace=COLUMN_GAP_IN / column_in)
    panels = figure.subplots(len(labels), len(titles), sharex="col", sharey="row", squeeze=False)
    for axes, heading in zip(panels[0], headings, strict=True):
        axes.set_title(heading, loc="left", weight="bold")
    for axes, label in zip(panels[:, 0], labels, strict=True):
        axes.set_ylabel(label)
    figure.align_ylabels(panels[:, 0])
    return figure, panels.T.tolist()


def wrapped_grid(
    titles: Sequence[str], labels: Sequence[str], legend: Mapping[str, Artist]
) -> tuple[Figure, list[list[Axes]]]:
    """As `panel_grid` for one title, but with the panels in full rows of `WRAPPED_COLUMNS`."""
    (title,), (rows, left_over) = titles, divmod(len(labels), WRAPPED_COLUMNS)
    assert not left_over
    text_in = WIDTH_IN - LEFT_IN - RIGHT_IN
    column_in = (text_in - LABELLED_GAP_IN * (WRAPPED_COLUMNS - 1)) / WRAPPED_COLUMNS
    heading = wrapped(title, 1.15 * rcParams["axes.titlesize"], text_in)
    figure = _framed_figure(WIDTH_IN, rows, WRAPPED_ROW_IN, [heading], legend)
    figure.subplots_adjust(wspace=LABELLED_GAP_IN / column_in)
    panels = figure.subplots(rows, WRAPPED_COLUMNS, sharex="all", squeeze=False)
    panels[0, 0].set_title(heading, loc="left", weight="bold")
    for axes, label in zip(panels.flat, labels, strict=True):
        axes.set_ylabel(label)
    figure.align_ylabels()
    return figure, [list(panels.flat)]


def is_in_last_row(axes: Axes) -> bool:
    """Return whether a panel shows the x axis of its column."""
    place = axes.get_subplotspec()
    return place is not None and place.is_last_row()


def _framed_figure(
    figure_in: float,
    rows: int,
    row_in: float,
    headings: Sequence[str],
    legend: Mapping[str, Artist],
) -> Figure:
    """Return a figure with its legend, and with room for the rows and their headings."""
    text_in = figure_in - LEFT_IN - RIGHT_IN
    columns = legend_columns(list(legend), rcParams["legend.fontsize"], text_in)
    lines_above = legend_rows(list(legend), columns) + max(h.count("\n") + 1 for h in headings)
    above_in = LINE_IN * lines_above + 3 * PAD_IN
    height_in = above_in + (row_in + ROW_GAP_IN) * rows - ROW_GAP_IN + AXIS_IN

    figure = Figure(figsize=(figure_in, height_in), dpi=DOTS_PER_INCH)
    left = LEFT_IN / figure_in
    figure.subplots_adjust(
        left=left,
        right=1.0 - RIGHT_IN / figure_in,
        bottom=AXIS_IN / height_in,
        top=1.0 - above_in / height_in,
        hspace=ROW_GAP_IN / row_in,
    )
    add_legend(
        figure,
        legend.values(),
        legend,
        loc="upper left",
        bbox_to_anchor=(left, 1.0 - PAD_IN / height_in),
        ncols=columns,
        borderpad=0.0,
        borderaxespad=0.0,
        columnspacing=1.2,
        handletextpad=0.5,
    )
    return figure
