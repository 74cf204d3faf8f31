"""The posture figure: gain, phase and coherence over frequency, with human data behind them.

As in `decmesh.plots.figures`, the same results give a byte-identical file.
"""

from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.ticker import FuncFormatter, LogLocator, MultipleLocator, NullFormatter

from decmesh.plots.drawing import PALE, series_style
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.studies.fall_rate import fall_rate, rate_text
from decmesh.studies.figure_files import save_figure, set_caption
from decmesh.studies.labels import scenario_labels
from decmesh.studies.posture.humans import HumanGroup
from decmesh.studies.posture.means import GAIN_MIN, PostureMean, reference_group
from decmesh.studies.posture.run import BODY_SWAY, TRUNK
from decmesh.studies.posture.table import describe

HEIGHT_IN = 4.75
ANGLES = (BODY_SWAY, TRUNK)
HEIGHTS = (1.5, 1.3, 0.7)
BAND: dict[str, Any] = {"color": PALE, "linewidth": 0.0, "zorder": 0}
HUMAN: dict[str, Any] = {"color": "0.55", "linewidth": 1.4, "zorder": 0.5}


def posture_figures(means: Sequence[PostureMean], folder: Path) -> list[Path]:
    """Draw each scenario that has a response; return the files written. Raises OSError."""
    paths = []
    for scenario, name in scenario_labels(mean.scenario for mean in means).items():
        bodies = [mean for mean in means if mean.scenario == scenario]
        if any(body.angles for body in bodies):
            paths += save_figure(partial(posture_drawing, bodies, name), folder / f"posture-{name}")
    return paths


def posture_drawing(bodies: Sequence[PostureMean], name: str) -> Figure:
    """Draw all bodies on one support. The caller must have activated the plot style."""
    figure = Figure(figsize=(WIDTH_IN, HEIGHT_IN), dpi=DOTS_PER_INCH)
    figure.subplots_adjust(left=0.07, right=0.99, bottom=0.077, top=0.903, wspace=0.09, hspace=0.1)
    panels = figure.subplots(
        3, len(ANGLES), sharex=True, sharey="row", gridspec_kw={"height_ratios": HEIGHTS}
    )
    for letter, angle, column in zip("AB", ANGLES, panels.T, strict=True):
        group = reference_group(angle, bodies[0].excitation)
        if group is not None:
            draw_humans(column[0], column[1], group)
        for order, body in enumerate(bodies):
            if angle in body.angles:
                draw_body(column, body, angle, order)
        column[0].set_title(
            rf"$\bf{{{letter}}}$  {angle.capitalize()}", loc="left", parse_math=True
        )
        column[2].set_xlabel("Frequency (Hz)")
    _format_axes(panels, bodies[0])
    figure.align_ylabels(panels[:, 0])
    _draw_legend(figure, bodies)
    stimulus = f"Scenario {describe(bodies[0], name)}. Bars: range of the gain over the runs."
    set_caption(figure, stimulus, _fall_note(bodies))
    return figure


def draw_humans(gains: Axes, phases: Axes, group: HumanGroup) -> None:
    """Draw a group's mean gain with its standard deviation, and its phase."""
    low = np.maximum(group.gain - group.gain_deviation, GAIN_MIN)
    gains.fill_between(group.frequencies_hz, low, group.gain + group.gain_deviation, **BAND)
    gains.plot(group.frequencies_hz, group.gain, **HUMAN)
    phases.plot(group.frequencies_hz, group.phase_deg, **HUMAN)


def draw_body(column: Sequence[Axes], body: PostureMean, angle: str, order: int) -> None:
    """Draw one body's response, with bars from the smallest to the largest gain of its runs."""
    result, line_style = body.angles[angle], _line_style(order)
    response = result.response
    column[0].plot(response.frequencies_hz, response.gain, **line_style)
    column[0].vlines(
        response.frequencies_hz,
        result.gain_min,
        result.gain_max,
        color=line_style["color"],
        linewidth=0.8,
    )
    responds = response.gain >= GAIN_MIN
    for axes, values in zip(column[1:], (response.phase_deg, response.coherence), strict=True):
        axes.plot(response.frequencies_hz, np.where(responds, values, np.nan), **line_style)


def _line_style(order: int) -> dict[str, Any]:
    return {**series_style(order), "linewidth": 0.9, "markersize": 2.8}


def _format_axes(panels: Any, body: PostureMean) -> None:
    """Scale frequency and gain logarithmically, with plain numbers."""
    plain = FuncFormatter(lambda value, _place: f"{value:g}")
    gains, phases, coherences = panels[:, 0]
    gains.set_xscale("log")
    gains.xaxis.set_major_locator(LogLocator(subs=(1.0, 2.0, 5.0)))
    gains.xaxis.set_major_formatter(plain)
    gains.xaxis.set_minor_formatter(NullFormatter())
    gains.set_yscale("log")
    gains.set_ylim(bottom=max(GAIN_MIN, gains.get_ylim()[0]))
    gains.yaxis.set_major_locator(LogLocator(subs=(1.0, 2.0, 5.0)))
    gains.yaxis.set_major_formatter(plain)
    gains.yaxis.set_minor_formatter(NullFormatter())
    unit = "" if body.excitation.motion.unit == "deg" else f" (°/{body.excitation.motion.unit})"
    gains.set_ylabel(f"Gain{unit}")
    phases.set_ylabel("Phase (°)")
    phases.yaxis.set_major_locator(MultipleLocator(90.0))
    coherences.set_ylabel("Coherence")
    coherences.set_ylim(0.0, 1.05)


def _fall_note(bodies: Sequence[PostureMean]) -> str:
    if not any(body.fell for body in bodies):
        return ""
    rates = (
        f"{body.body} {rate_text(fall_rate(body.fell, body.runs - body.failed))}" for body in bodies
    )
    return f"Lines leave out runs that fell. Fall rate in % (95 % CI): {', '.join(rates)}."


def _draw_legend(figure: Figure, bodies: Sequence[PostureMean]) -> None:
    """Draw one legend for all panels, above them."""
    handles: list[Any] = [Line2D([], [], **_line_style(order)) for order in range(len(bodies))]
    labels = [f"{body.body}{_label_suffix(body)}" for body in bodies]
    if any(reference_group(angle, bodies[0].excitation) for angle in ANGLES):
        handles += [Line2D([], [], **HUMAN), Patch(facecolor=PALE)]
        labels += ["humans, eyes closed", "standard deviation"]
    add_legend(
        figure,
        handles,
        labels,
        loc="upper left",
        bbox_to_anchor=(0.062, 1.0),
        ncols=len(handles),
        columnspacing=1.6,
        handletextpad=0.5,
    )


def _label_suffix(body: PostureMean) -> str:
    """Return a label suffix that explains why a line is missing or covers fewer runs."""
    counts = {"fell": body.fell, "failed": body.failed}
    if reasons := [f"{ending} in {count}" for ending, count in counts.items() if count]:
        return f" ({', '.join(reasons)} of {body.runs} runs)"
    responds = any((result.gain_max >= GAIN_MIN).any() for result in body.angles.values())
    return "" if responds else f" (gain below {GAIN_MIN:g})"
