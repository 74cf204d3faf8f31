"""The figure of the interpretations: (A) criteria met, (B) energy, (C) area of the CoM loop.

Each interpretation is one row across all panels. A line joins the values of the original and the
distributed controller, unless a body fell.

As in `decmesh.plots.figures`, the same results give a byte-identical file.
"""

from collections.abc import Callable, Sequence

from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.ticker import FuncFormatter, LogLocator, NullFormatter

from decmesh.plots.drawing import INK, PALE, SEGMENT_COLOURS
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.studies.figure_files import set_caption
from decmesh.studies.interpretations.run import InterpretationResult
from decmesh.studies.interpretations.score import ENERGIES, FIGURES, SHAPE
from decmesh.text.table_ii import PAPER
from decmesh.verdict.summary import Summary
from plant_server.session.record import COMPLETE

ROW_IN, ABOVE_IN, BELOW_IN = 0.17, 0.5, 0.36
LEFT, RIGHT, BETWEEN = 0.22, 0.985, 0.09
ORIGINAL, DISTRIBUTED = SEGMENT_COLOURS[1], SEGMENT_COLOURS[0]
PARTS = (
    ("Table II", SEGMENT_COLOURS[0]),
    ("path", SEGMENT_COLOURS[2]),
    ("energy", SEGMENT_COLOURS[4]),
)


def interpretations_drawing(results: Sequence[InterpretationResult]) -> Figure:
    """Draw all panels. The caller must have activated the plot style."""
    height_in = ABOVE_IN + BELOW_IN + ROW_IN * (len(results) + 1)
    figure = Figure(figsize=(WIDTH_IN, height_in), dpi=DOTS_PER_INCH)
    figure.subplots_adjust(
        left=LEFT,
        right=RIGHT,
        bottom=BELOW_IN / height_in,
        top=1.0 - ABOVE_IN / height_in,
        wspace=BETWEEN,
    )
    met, energy, area = figure.subplots(1, 3, sharey=True)
    _draw_met(met, results)
    _draw_pairs(energy, results, lambda run: run["energy_j"]["positive"])
    published = PAPER["", "positive"]
    for value, colour in zip(published, (ORIGINAL, DISTRIBUTED), strict=True):
        energy.axvline(value, color=colour, linewidth=0.8, linestyle=(0, (4, 2)), zorder=0)
    _draw_pairs(area, results, lambda run: run["com_path"]["enclosed_cm2"])
    titles = (
        (met, "A", f"Criteria met, of {FIGURES} + {SHAPE} + {ENERGIES}"),
        (energy, "B", "Positive energy (J)"),
        (area, "C", "Area of the CoM loop (cm²)"),
    )
    for axes, letter, title in titles:
        axes.set_title(rf"$\bf{{{letter}}}$  {title}", loc="left", parse_math=True)
    met.set_yticks(range(len(results)), [result.name for result in results])
    met.set_ylim(len(results) - 0.4, -0.6)
    for axes in (met, energy, area):
        axes.tick_params(axis="y", length=0.0)
    _draw_legend(figure)
    set_caption(figure, "Each row is the best fit of one interpretation of the paper.")
    return figure


def _draw_met(axes: Axes, results: Sequence[InterpretationResult]) -> None:
    """Draw the criteria met as stacked bars, each labelled with its count."""
    for row, result in enumerate(results):
        start = 0
        if not result.score.met:
            axes.text(0.3, row, "none", color=INK, va="center", size=6)
        counts = result.score.figures, result.score.shape, result.score.energies
        for (_label, colour), count in zip(PARTS, counts, strict=True):
            axes.barh(row, count, left=start, height=0.72, color=colour)
            if count:
                middle = start + count / 2.0
                axes.text(middle, row, str(count), color="white", ha="center", va="center", size=6)
            start += count
    axes.set_xlim(0.0, FIGURES + SHAPE + ENERGIES)
    axes.set_xticks(range(0, FIGURES + SHAPE + ENERGIES + 1, 6))


def _draw_pairs(
    axes: Axes, results: Sequence[InterpretationResult], value_of: Callable[[Summary], float]
) -> None:
    """Draw the values of the original and the distributed controller, joined by a line."""
    for row, result in enumerate(results):
        runs = result.original, result.distributed
        axes.axhline(row, color=PALE, linewidth=0.4, zorder=0)
        if any(run["ending"] != COMPLETE for run in runs):
            continue
        start, end = map(value_of, runs)
        axes.plot([start, end], [row, row], color=INK, linewidth=1.0, zorder=2)
        axes.plot([start], [row], "o", color=ORIGINAL, markersize=3.2, zorder=3)
        axes.plot([end], [row], "o", color=DISTRIBUTED, markersize=3.2, zorder=3)
    axes.set_xscale("log")
    axes.xaxis.set_major_locator(LogLocator(subs=(1.0, 3.0)))
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _place: f"{value:g}"))
    axes.xaxis.set_minor_formatter(NullFormatter())


def _draw_legend(figure: Figure) -> None:
    """Draw one legend for all panels, above them."""
    handles: dict[str, Line2D] = {
        label: Line2D([], [], color=colour, linestyle="none", marker="s", markersize=4.5)
        for label, colour in PARTS
    }
    for label, colour in (("original", ORIGINAL), ("distributed", DISTRIBUTED)):
        handles[label] = Line2D([], [], color=colour, linestyle="none", marker="o", markersize=3.2)
    handles["published"] = Line2D([], [], color=INK, linewidth=0.8, linestyle=(0, (4, 2)))
    add_legend(
        figure,
        list(handles.values()),
        list(handles),
        loc="upper right",
        bbox_to_anchor=(RIGHT, 1.0),
        ncols=len(handles),
        columnspacing=1.2,
        handletextpad=0.4,
    )
