"""The paper's figures of a run: (A) segment angles, (B) centre of mass, (C) body poses.

This module lays out the panels, and `drawing` draws them. Samples and geometry come from
`decmesh.metrics.posture.indices`. A figure has the text width of a two-column page.

The same trajectory gives a byte-identical file: there are no dates, random IDs or global state
(pyplot), and only Matplotlib's bundled fonts are used. A text with characters that they lack stays
text in an SVG, for the fonts of its viewer. Other formats show escape sequences.
"""

import warnings
from collections.abc import Sequence
from io import BytesIO
from typing import Any

import numpy as np
from matplotlib import rc_context
from matplotlib.axes import Axes
from matplotlib.colors import AsinhNorm
from matplotlib.figure import Figure
from matplotlib.text import Text
from matplotlib.ticker import LogFormatter, LogFormatterMathtext, MaxNLocator
from matplotlib.transforms import Bbox

from decmesh.metrics.injected.fault_log import faults_in_range
from decmesh.metrics.posture.indices import finite_orientations, samples
from decmesh.plots import drawing
from decmesh.plots.decimation import min_max
from decmesh.plots.drawing import TIME_TICKS_S, Frame, LegendPlacement, Motion, Window
from decmesh.plots.fault_marks import label_rows, mark_faults
from decmesh.plots.text_size import drawable, legend_columns, legend_rows, names_width_in, shortened
from decmesh.recording.changing_body import empty_sockets, measure_body
from decmesh.recording.posture import com_m, joint_positions_m, sole_ends_m
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import ColumnBuffer, Floats, Integers, take
from plant_server.body.foot_state import FootState

WIDTH_IN = 7.16
"""Text width of a two-column page."""
ROW_IN = 2.54
HEADING_IN = 0.2
BOTTOM_IN, PANEL_IN = 0.42, 1.88
STRIP_IN, STRIP_GAP_IN = 0.42, 0.07
"""Layout sizes in inches. All panels of a row have the same height, so B and C keep their scales.
"""
ANGLES_BOX, COM_BOX, BODY_BOX, TIME_BOX = (0.62, 2.86), (4.08, 1.22), (5.8, 0.86), (6.76, 0.07)
"""Left edge and width of the panels, in inches."""
LABEL_IN, TICKS_IN = 0.2, 0.3
"""The widths of a y-axis label and of its tick labels."""
TITLE_IN = 1.0
"""The width of the title of panel A, including its letter."""
LEGEND_ROW_IN, STRIP_ROW_IN = 0.13, 0.105
LEGEND_IN_MAX = 2 * LEGEND_ROW_IN
"""The most height that the legend takes from panel A."""
HEADING_SIZE = 8.5
DOTS_PER_INCH = 300
FORMATS = {"svg": {"Date": None}, "png": {}, "pdf": {"CreationDate": None}}
"""Output file extensions, each with the metadata to omit."""
PNG_OPTIONS: dict[str, Any] = {"pil_kwargs": {"compress_level": 3}}
"""Options that halve the compression time and make the files 10 % larger."""

DOTS_MAX = 6000
COM_SPAN_MIN_M = 0.01
CONTROLLERS = (
    "Original: all joints move at once",
    "Distributed: the boards elect one joint to move",
)

OVERHANG_PAD_IN = 0.02
STYLE: dict[Any, Any] = {
    "text.parse_math": False,  # Names may contain dollar signs; formulas opt in.
    "font.family": "DejaVu Sans",
    "font.size": 7.0,
    "axes.labelsize": 7.0,
    "axes.labelpad": 3.0,
    "axes.titlesize": 7.5,
    "axes.titlepad": 5.0,
    "axes.titley": 1.0,  # Avoids a second layout of all ticks to check for overlap with the title.
    "xtick.labelsize": 6.5,
    "ytick.labelsize": 6.5,
    "legend.fontsize": 6.5,
    "axes.linewidth": 0.6,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "xtick.major.width": 0.6,
    "ytick.major.width": 0.6,
    "xtick.major.size": 2.5,
    "ytick.major.size": 2.5,
    "lines.linewidth": 1.1,
    "legend.frameon": False,
    "legend.handlelength": 2.4,
    "svg.hashsalt": "decmesh",
    "svg.fonttype": "path",
    "pdf.fonttype": 42,
}


def stacked_figure(runs: Sequence[tuple[str, Trajectory]], *, strip: bool) -> Figure:
    """Draw runs one above the other on the same scales, each below its title if it has one.

    `strip` adds a strip that shows when each board was enabled. Like all drawing functions, this
    must be called with `STYLE` in effect.
    """
    assert not any(run.scenario.body for _title, run in runs), "two legs are in `plots.biped`"
    motions = [_motion(trajectory) for _title, trajectory in runs]
    heading_in = HEADING_IN if any(title for title, _trajectory in runs) else 0.0
    left_in = _left_in(motions) if strip else ANGLES_BOX[0]
    extra_in = max(_extra_in(motion.trajectory, left_in, strip=strip) for motion in motions)
    frame, height_in = _frame(motions), extra_in + ROW_IN + heading_in
    figure = Figure(figsize=(WIDTH_IN, len(runs) * height_in), dpi=DOTS_PER_INCH)
    for row, (title, _trajectory) in enumerate(runs):
        bottom_in = (len(runs) - 1 - row) * height_in + extra_in
        _row(figure, bottom_in, motions[row], frame, left_in=left_in, strip=strip)
        if title:
            top = (bottom_in + ROW_IN + 0.02) / (len(runs) * height_in)
            # The factor 0.9 allows for the bold font.
            heading = shortened(title, HEADING_SIZE, 0.9 * WIDTH_IN, letters_min=1)
            figure.text(0.01, top, heading, weight="bold", size=HEADING_SIZE, va="bottom")
    return figure


def _motion(run: Trajectory) -> Motion:
    column = ColumnBuffer(np.float64, run.angles_rad.shape[1])
    for _first, part in finite_orientations(run):
        column.append(part)
    orientations_rad = column.finish()
    rows, curves_rad = min_max(
        len(orientations_rad),
        lambda block: np.where(empty_sockets(run, block), np.nan, orientations_rad[block]),
    )
    states = _dotted_states(run, orientations_rad)
    if run.foot is not None:  # A foot can overturn between two samples.
        states = np.union1d(states, [len(orientations_rad) - 1])
    sampled = run, states, take(orientations_rad, states)
    joints_m, soles_m = measure_body(*sampled, joint_positions_m), None
    if run.foot is not None and (sole := run.scenario.boards[0].foot) is not None:
        foot = dict(zip(FootState._fields, take(run.foot, states).T, strict=True))
        ankles_m = np.stack([foot["forward_m"], foot["up_m"]], axis=-1)[:, None]
        joints_m, soles_m = joints_m + ankles_m, sole_ends_m(sole, foot["tilt_rad"]) + ankles_m
    return Motion(
        run,
        (run.start_tick + states).astype(np.float64) * run.tick_s,
        (run.start_tick + rows).astype(np.float64) * run.tick_s,
        np.degrees(curves_rad),
        measure_body(*sampled, com_m),
        joints_m,
        soles_m,
        faults_in_range(run),
    )


def _dotted_states(run: Trajectory, orientations_rad: Floats) -> Integers:
    """Select the states of panels B and C: the 100 Hz samples, if they are few enough.

    A long run keeps samples evenly spaced along the path, and the extremes of all ticks.
    """
    sampled = samples(run)
    if len(sampled.states) <= DOTS_MAX:
        return sampled.states

    def path_m(block: slice) -> Floats:
        return measure_body(run, np.arange(block.start, block.stop), orientations_rad[block], com_m)

    sampled_m = measure_body(run, sampled.states, sampled.orientations_rad, com_m)
    spaced = sampled.states[drawing.equidistant_samples(sampled_m[:, None], DOTS_MAX)]
    return np.union1d(spaced, min_max(len(orientations_rad), path_m)[0])


def _frame(motions: Sequence[Motion]) -> Frame:
    """Return limits that contain the data of all motions."""
    start_s, end_s = drawing.time_limits_s(*(motion.trajectory for motion in motions))
    degrees = np.concatenate([motion.orientations_deg.ravel() for motion in motions])
    degrees = degrees[~np.isnan(degrees)]
    margin_deg = 0.05 * max(float(np.ptp(degrees)), 1.0)
    soles_m = [drawing.fixed_sole_m(motion.trajectory) for motion in motions]
    depth_m = max(toes_m - heel_m for heel_m, toes_m in soles_m) / 6.0
    ground_m = np.array([[x_m, y_m] for x_m in np.ravel(soles_m) for y_m in (-depth_m, 0.0)])
    bodies_m = [ground_m, *(motion.joints_m.reshape(-1, 2) for motion in motions)]
    bodies_m += [motion.soles_m.reshape(-1, 2) for motion in motions if motion.soles_m is not None]
    bodies_m += [_upright_trunk_m(motion.trajectory) for motion in motions]
    return Frame(
        start_s,
        end_s,
        (float(degrees.min()) - margin_deg, float(degrees.max()) + margin_deg),
        _window([motion.com_m for motion in motions], COM_BOX[1], COM_SPAN_MIN_M),
        _window(bodies_m, BODY_BOX[1], 0.0),
        # Most of a movement happens early: linear for a tenth of a second, then logarithmic.
        AsinhNorm(TIME_TICKS_S[0], vmin=0.0, vmax=end_s - start_s),
        max(label_rows(motion.faults) for motion in motions),
    )


def _upright_trunk_m(run: Trajectory) -> Floats:
    """Return the top of the upright trunk, (1, 2), so that a collapsed body is not enlarged."""
    boards, top = run.scenario.boards, run.scenario.structure.trunk + 1
    return joint_positions_m(boards, np.zeros((1, len(boards))))[:, top]


def _window(points_m: Sequence[Floats], width_in: float, span_min_m: float) -> Window:
    """Fit points (n, 2) into a panel of that width with equal scales and a margin."""
    low, high = np.concatenate(points_m).min(axis=0), np.concatenate(points_m).max(axis=0)
    sizes_in = np.array([width_in, PANEL_IN])
    scale = 1.1 * float((np.maximum(high - low, span_min_m) / sizes_in).max())
    centre, half = (low + high) / 2.0, scale * sizes_in / 2.0
    (x0, y0), (x1, y1) = centre - half, centre + half
    return Window((float(x0), float(x1)), (float(y0), float(y1)))


def axes_at(
    figure: Figure, left_width_in: tuple[float, float], bottom_in: float, height_in: float
) -> Axes:
    """Add axes whose position and size are given in inches."""
    width, height = figure.get_size_inches()
    left_in, width_in = left_width_in
    return figure.add_axes(
        (left_in / width, bottom_in / height, width_in / width, height_in / height)
    )


def _left_in(motions: Sequence[Motion]) -> float:
    """Return the left edge of panel A, leaving room for the board names and the axis label."""
    names = [joint for motion in motions for joint in motion.trajectory.scenario.joints]
    return names_width_in(names, drawing.STRIP_LABEL_SIZE, ANGLES_BOX[0] - LABEL_IN) + LABEL_IN


def _legend(trajectory: Trajectory, left_in: float, width_in: float) -> LegendPlacement:
    """Place the segment legend beside the title of panel A if it fits, or else in rows below it."""
    labels, size = list(drawing.segment_labels(trajectory).values()), STYLE["legend.fontsize"]
    if legend_columns(labels, size, width_in - TITLE_IN) == len(labels):
        return LegendPlacement(len(labels), 0.0, 0.0)
    edge_in = 0.05
    columns = legend_columns(labels, size, COM_BOX[0] - LABEL_IN - TICKS_IN - edge_in)
    height_in = LEGEND_ROW_IN * legend_rows(labels, columns)
    return LegendPlacement(columns, height_in, (edge_in - left_in) / width_in)


def _strip_in(trajectory: Trajectory) -> float:
    """Return the height of the strip, which has room for each board's label."""
    return max(STRIP_IN, STRIP_ROW_IN * min(len(trajectory.joints), drawing.LABELS_MAX))


def _extra_in(trajectory: Trajectory, left_in: float, *, strip: bool) -> float:
    """Return how far panel A and its strip extend below B and C, to fit all labels."""
    legend = _legend(trajectory, left_in, sum(ANGLES_BOX) - left_in)
    return max(legend.height_in - LEGEND_IN_MAX, 0.0) + strip * (_strip_in(trajectory) - STRIP_IN)


def _row(
    figure: Figure, bottom_in: float, motion: Motion, frame: Frame, *, left_in: float, strip: bool
) -> None:
    """Draw the panels A, B and C of one motion side by side."""
    base_in = bottom_in + BOTTOM_IN
    extra_in = _extra_in(motion.trajectory, left_in, strip=strip)
    strip_in = _strip_in(motion.trajectory)
    raised_in = (strip_in + STRIP_GAP_IN if strip else 0.0) - extra_in
    box = left_in, sum(ANGLES_BOX) - left_in
    legend = _legend(motion.trajectory, *box)
    panel_a = axes_at(figure, box, base_in + raised_in, PANEL_IN - raised_in - legend.height_in)
    drawing.draw_orientations(panel_a, motion, frame, legend)
    mark_faults(panel_a, motion.trajectory, motion.faults, frame.fault_rows)
    lowest = panel_a
    if strip:
        lowest = axes_at(figure, box, base_in - extra_in, strip_in)
        drawing.draw_enabled(lowest, motion, frame)
        panel_a.tick_params(labelbottom=False)
        figure.align_ylabels([panel_a, lowest])
    lowest.set_xlabel("Time (s)")
    for axes in (panel_a, lowest):
        axes.xaxis.set_major_locator(MaxNLocator(6))
    drawing.draw_centre_of_mass(axes_at(figure, COM_BOX, base_in, PANEL_IN), motion, frame)
    drawing.draw_poses(axes_at(figure, BODY_BOX, base_in, PANEL_IN), motion, frame)
    drawing.draw_time_scale(
        figure, axes_at(figure, TIME_BOX, base_in, PANEL_IN), frame.time_norm, frame.start_s
    )


def fix_layout(figure: Figure) -> None:
    """Lay a figure out once. Otherwise each encoding repeats that, and draws the figure twice."""
    if (engine := figure.get_layout_engine()) is not None:
        _prepare_texts(figure)
        engine.execute(figure)
        figure.set_layout_engine(None)


def enlarged_page(figure: Figure) -> Bbox | None:
    """Return the extent in inches that shows all labels whole; None if the figure's own does."""
    _prepare_texts(figure)
    # The tight box of a panel ignores the length of its axis labels.
    labels = [
        axis.label for axes in figure.axes if axes.axison for axis in (axes.xaxis, axes.yaxis)
    ]
    drawn = figure.get_tightbbox(bbox_extra_artists=[*figure.texts, *figure.legends])
    to_inches = figure.dpi_scale_trans.inverted()
    boxes = [each.get_window_extent().transformed(to_inches) for each in labels if each.get_text()]
    needed, page = Bbox.union([drawn, *boxes]), figure.bbox_inches
    if page.contains(*needed.min) and page.contains(*needed.max):
        return None
    return Bbox.union([page, needed.padded(OVERHANG_PAD_IN)])


def _prepare_texts(figure: Figure, *, is_svg: bool = False) -> None:
    for axis in (axis for axes in figure.axes for axis in (axes.xaxis, axes.yaxis)):
        # `STYLE` would show the default logarithmic labels as raw mathtext.
        if isinstance(axis.get_major_formatter(), LogFormatterMathtext):
            axis.set_major_formatter(LogFormatter())
        if isinstance(axis.get_minor_formatter(), LogFormatterMathtext):
            axis.set_minor_formatter(LogFormatter())
    for text in figure.findobj(Text):
        escaped = drawable(content := text.get_text())
        if is_svg and escaped != content and content.replace("\n", "").isprintable():
            text.set_fontfamily([STYLE["font.family"], "sans-serif"])
            vars(text)["draw"] = rc_context({"svg.fonttype": "none"})(text.draw)
        else:
            text.set_text(escaped)


def encode_figure(figure: Figure, extension: str, page: Bbox | None = None) -> bytes:
    """Render a figure in one of `FORMATS`. `page` replaces its extent, in inches."""
    content = BytesIO()
    options = PNG_OPTIONS if extension == "png" else {}
    _prepare_texts(figure, is_svg=extension == "svg")
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "Glyph .* missing")
        figure.savefig(
            content, format=extension, metadata=FORMATS[extension], bbox_inches=page, **options
        )
    return content.getvalue()
