"""The raised-cosine figure: the support's position and each body's output over time.

As in `decmesh.plots.figures`, the same results give a byte-identical file.
"""

from collections.abc import Sequence
from functools import partial
from pathlib import Path

from matplotlib.figure import Figure

from decmesh.plots.drawing import PALE, series_style
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.studies.figure_files import save_figure, set_caption
from decmesh.studies.labels import scenario_labels
from decmesh.studies.posture.excitation import TILT
from decmesh.studies.posture.raised_cosine import StepResult
from decmesh.studies.posture.raised_cosine_table import describe
from plant_server.session.record import COMPLETE

HEIGHT_IN = 2.6


def raised_cosine_figures(results: Sequence[StepResult], folder: Path) -> list[Path]:
    """Draw each scenario; return the files written. Raises OSError."""
    paths = []
    for scenario, name in scenario_labels(result.case.scenario for result in results).items():
        runs = [result for result in results if result.case.scenario == scenario]
        stem = folder / f"raised-cosine-{name}"
        paths += save_figure(partial(raised_cosine_drawing, runs, name), stem)
    return paths


def raised_cosine_drawing(runs: Sequence[StepResult], name: str) -> Figure:
    """Draw all bodies on one support. The caller must have activated the plot style."""
    figure = Figure(figsize=(WIDTH_IN, HEIGHT_IN), dpi=DOTS_PER_INCH)
    figure.subplots_adjust(left=0.07, right=0.99, bottom=0.14, top=0.97)
    axes = figure.subplots()
    longest = max(runs, key=lambda run: len(run.times_s))
    axes.plot(longest.times_s, longest.support, color=PALE, linewidth=3.0, label="support")
    for order, run in enumerate(runs):
        line_style = {**series_style(order), "marker": "", "linewidth": 1.1}
        axes.plot(
            run.times_s, run.output, label=f"{run.case.body}{_label_suffix(run)}", **line_style
        )
    tilts = longest.motion.axis == TILT
    set_caption(figure, f"Scenario {describe(longest, name)}.")
    axes.set_xlabel("Time since stimulus onset (s)")
    axes.set_ylabel("Tilt minus body sway (°)" if tilts else "Centre of mass (cm)")
    axes.set_xlim(0.0, longest.times_s[-1])
    add_legend(axes, loc="lower right")
    return figure


def _label_suffix(run: StepResult) -> str:
    """Return a label suffix that explains why a body has no step-response indices."""
    if run.response:
        return ""
    return " (follows the support)" if run.status.ending == COMPLETE else f" ({run.status.ending})"
