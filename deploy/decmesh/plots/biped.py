"""Figures of a run with two legs: its motion from the side and the front, and both feet.

The right leg is dashed or thinner than the left one, so that equal curves both stay visible.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.colors import AsinhNorm
from matplotlib.figure import Figure
from matplotlib.patches import Rectangle
from matplotlib.ticker import MaxNLocator

from decmesh.metrics.injected.fault_log import faults_in_range
from decmesh.plots.decimation import min_max
from decmesh.plots.drawing import (
    INK,
    PALE,
    SEGMENT_COLOURS,
    TIME_COLOURS,
    TIME_TICKS_S,
    draw_time_scale,
    equidistant_samples,
    panel_title,
    time_limits_s,
)
from decmesh.plots.fault_marks import label_rows, mark_faults
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN, axes_at
from decmesh.plots.legends import add_legend, legend_above, legend_entries
from decmesh.recording.legs import sole_column
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Floats, Integers, take
from plant_server.body.biped_kinematics import BipedPose, biped_pose
from plant_server.body.stance import Stance
from protocol.robot.biped import LEGS, SEGMENTS, SIDES

SAMPLES_MAX, POSES = 300, 8
MOTION_IN, BOTTOM_IN, PANEL_IN = 2.7, 0.42, 1.98
ANGLES_BOX, TIME_BOX = (0.55, 3.0), (6.76, 0.07)
VIEW_BOXES = (4.05, 1.2), (5.4, 1.2)
"""Left edge and width of the side view and the front view, in inches."""
SIDE_STYLES: tuple[dict[str, Any], ...] = (
    {"color": SEGMENT_COLOURS[0], "linestyle": "-"},
    {"color": SEGMENT_COLOURS[1], "linestyle": (0, (4, 1.5))},
)
FOOT_CURVES = {
    "Load (N)": (-1.0, 10.0),
    "Tilt (°)": (-0.5, 0.5),
    "Roll (°)": (-0.5, 0.5),
    "Shift (mm)": (-0.1, 1.0),
}
"""Each with the least range of its axis, so that a foot at rest is a flat line."""
SOLE = "#ebebe7"


class BipedMotion(NamedTuple):
    """The plot data of a run."""

    run: Trajectory
    curve_times_s: Floats
    orientations_deg: Floats
    """The segments of both chains, (P, 6)."""
    poses: list[tuple[float, BipedPose, Stance]]
    """States at equal distances along the motion, with their times."""


def state_at(run: Trajectory, row: int) -> tuple[BipedPose, Stance]:
    """Return the pose and the stance at the start of a row."""
    geometry = run.scenario.geometry
    assert geometry is not None
    assert run.stance is not None
    stance = Stance.from_row(run.stance[row].tolist())
    return biped_pose(geometry, run.angles_rad[row].tolist(), stance.trunk), stance


def points_m(pose: BipedPose) -> Floats:
    """Return the points that span a pose, (n, 3)."""
    return np.array([*pose.hinges_m.values(), pose.top_m, *pose.soles_m[0], *pose.soles_m[1]])


def _extremes(run: Trajectory, curves: Callable[[Trajectory], Floats]) -> tuple[Integers, Floats]:
    """Decimate curves that have a value in each state, including the last."""
    return min_max(
        run.ticks + 1, lambda block: curves(run.rows(slice(block.start, block.stop - 1)))
    )


def biped_motion(run: Trajectory) -> BipedMotion:
    """Sample a run. The poses of a diverged run end with its last finite state."""
    rows, curves_rad = _extremes(run, lambda part: part.orientations_rad[:, :6])
    # Most of a movement happens early, so half of the samples are spaced logarithmically.
    spaced = np.linspace(0, run.ticks, SAMPLES_MAX), np.geomspace(1, run.ticks + 1, SAMPLES_MAX) - 1
    states = [
        ((run.start_tick + row) * run.tick_s, *state_at(run, row))
        for row in np.unique(np.round(spaced).astype(int)).tolist()
    ]
    states = [state for state in states if np.isfinite(points_m(state[1])).all()]
    path_m = np.array([points_m(pose) for _, pose, _ in states])
    poses = [states[i] for i in equidistant_samples(path_m, POSES)] if states else []
    times_s = (run.start_tick + rows).astype(np.float64) * run.tick_s
    return BipedMotion(run, times_s, np.degrees(curves_rad), poses)


def motion_figure(motion: BipedMotion, compared: Sequence[BipedMotion] = ()) -> Figure:
    """Draw segment angles, side view and front view, on scales that also fit the `compared`."""
    motions = [motion, *compared]
    figure = Figure(figsize=(WIDTH_IN, MOTION_IN), dpi=DOTS_PER_INCH)
    start_s, end_s = time_limits_s(*(other.run for other in motions))
    angles = axes_at(figure, ANGLES_BOX, BOTTOM_IN, PANEL_IN - 0.15)
    degrees = np.concatenate([[0.0], *(other.orientations_deg.ravel() for other in motions)])
    low, high = np.nanmin(degrees), np.nanmax(degrees)
    margin = 0.05 * max(high - low, 1.0)
    angles.set(xlim=(start_s, end_s), ylim=(low - margin, high + margin))
    _draw_angles(angles, motion)
    norm = AsinhNorm(TIME_TICKS_S[0], vmin=0.0, vmax=end_s - start_s)
    all_m = np.concatenate([_extent_m(other) for other in motions])
    low_m, high_m = all_m.min(axis=0), all_m.max(axis=0)
    per_in = 1.08 * max((high_m - low_m) / [VIEW_BOXES[0][1], VIEW_BOXES[1][1], PANEL_IN])
    for axis, (box, title) in enumerate(zip(VIEW_BOXES, ("Side", "Front"), strict=True)):
        axes = axes_at(figure, box, BOTTOM_IN, PANEL_IN)
        axes.axhline(0.0, color=PALE, linewidth=0.6, zorder=0)
        for time_s, pose, stance in motion.poses:
            draw_pose(axes, pose, stance, axis, TIME_COLOURS(norm(time_s - start_s)))
        middle_m, half_m = 0.5 * (low_m[axis] + high_m[axis]), 0.5 * per_in * box[1]
        floor_m = low_m[2] - 0.04 * per_in * PANEL_IN
        axes.set(
            xlim=(middle_m - half_m, middle_m + half_m), xlabel=("Forward (m)", "Left (m)")[axis]
        )
        axes.set(ylim=(floor_m, floor_m + per_in * PANEL_IN), ylabel=("Height (m)", "")[axis])
        axes.tick_params(labelleft=not axis)
        axes.xaxis.set_major_locator(MaxNLocator(3))
        panel_title(axes, "BC"[axis], title)
    draw_time_scale(figure, axes_at(figure, TIME_BOX, BOTTOM_IN, PANEL_IN), norm, start_s)
    return figure


def _extent_m(motion: BipedMotion) -> Floats:
    """Return the points of all poses and of the upright body, so that a crouch is not enlarged."""
    geometry = motion.run.scenario.geometry
    assert geometry is not None
    poses = [biped_pose(geometry), *(pose for _, pose, _ in motion.poses)]
    return np.concatenate([points_m(pose) for pose in poses])


def _draw_angles(axes: Axes, motion: BipedMotion) -> None:
    axes.axhline(0.0, color=PALE, linewidth=0.6, zorder=0)
    for role, name in enumerate(SEGMENTS):
        is_trunk = name == SEGMENTS[-1]
        for side, boards, style in [*zip(SIDES, LEGS, SIDE_STYLES, strict=True)][: 2 - is_trunk]:
            axes.plot(
                motion.curve_times_s[:, boards[role]],
                motion.orientations_deg[:, boards[role]],
                color=SEGMENT_COLOURS[boards[role]],
                linestyle=style["linestyle"],
                label=name if is_trunk else f"{side} {name}",
            )
    axes.set(xlabel="Time (s)", ylabel="Angle from vertical (°)")
    axes.xaxis.set_major_locator(MaxNLocator(6))
    panel_title(axes, "A", "Segment angles", raised_in=0.15)
    spacing = {"columnspacing": 0.7, "handlelength": 1.5, "handletextpad": 0.4}
    legend_above(axes, 3, borderaxespad=0.0, fontsize=6.0, **spacing)
    marked = faults_in_range(motion.run)
    mark_faults(axes, motion.run, marked, label_rows(marked))


def draw_pose(axes: Axes, pose: BipedPose, stance: Stance, axis: int, colour: Any) -> None:
    """Draw a stick figure from the side (`axis` 0) or the front (1), with its centre of mass."""
    for name, *ends_m in pose.lines_m:
        dashed = axis == 0 and name.startswith(SIDES[1])
        line = np.array(ends_m)[:, [axis, 2]].T
        axes.plot(*line, color=colour, linewidth=1.0, linestyle=(0, (2, 1.2)) if dashed else "-")
    for corners_m in pose.soles_m:
        axes.fill(*np.array(corners_m)[:, [axis, 2]].T, color=colour, linewidth=1.4)
    across_m = (stance.trunk.com_x_m, stance.trunk.com_y_m)[axis]
    axes.plot(
        across_m,
        stance.trunk.com_z_m,
        "o",
        color="white",
        markeredgecolor=colour,
        markersize=3.0,
        markeredgewidth=0.7,
        zorder=5,
    )


def foot_curves(run: Trajectory, leg: int) -> Floats:
    """Return the `FOOT_CURVES` of one foot in each state, (T + 1, 4)."""
    force_n, tilt_rad, roll_rad, forward_m, left_m = (
        sole_column(run, leg, name)
        for name in ("force_n", "tilt_rad", "roll_rad", "forward_m", "left_m")
    )
    shift_mm = 1e3 * np.hypot(forward_m, left_m)
    return np.column_stack([force_n, np.degrees(tilt_rad), np.degrees(roll_rad), shift_mm])


def feet_figure(run: Trajectory) -> Figure:
    """Draw load, tilt, roll and shift of both feet over time, and their centres of pressure."""
    figure = Figure(figsize=(WIDTH_IN, 3.3), dpi=DOTS_PER_INCH, layout="constrained")
    grid = figure.add_gridspec(len(FOOT_CURVES), 3, width_ratios=(4.0, 1.0, 1.0))
    panels = [figure.add_subplot(grid[row, 0]) for row in range(len(FOOT_CURVES))]
    for leg, side in enumerate(SIDES):
        rows, values = _extremes(run, partial(foot_curves, leg=leg))
        times_s = (run.start_tick + rows) * run.tick_s
        for line, axes in enumerate(panels):
            axes.plot(times_s[:, line], values[:, line], label=f"{side} foot", **SIDE_STYLES[leg])
        _draw_sole(figure.add_subplot(grid[:, 1 + leg]), run, leg)
    for axes, (label, (bottom, top)) in zip(panels, FOOT_CURVES.items(), strict=True):
        low, high = axes.get_ylim()
        axes.set(xlim=time_limits_s(run), ylabel=label)
        axes.set_ylim(min(low, bottom), max(high, top))
        axes.yaxis.set_major_locator(MaxNLocator(3))
        axes.tick_params(labelbottom=axes is panels[-1])
    panels[-1].set_xlabel("Time (s)")
    figure.align_ylabels(panels)
    add_legend(figure, *legend_entries(panels[0]), loc="outside upper left", ncols=2)
    return figure


def sole_pressure_mm(run: Trajectory, leg: int) -> Floats:
    """Return the centre of pressure along and across the sole; NaN without load, (T + 1, 2)."""
    forward_m, left_m, yaw_rad, force_n = (
        sole_column(run, leg, name) for name in ("cop_m", "cop_left_m", "yaw_rad", "force_n")
    )
    cos, sin = np.cos(yaw_rad), np.sin(yaw_rad)
    on_sole_m = np.column_stack([cos * forward_m + sin * left_m, cos * left_m - sin * forward_m])
    return np.where(force_n[:, None] > 0.0, 1e3 * on_sole_m, np.nan)


def _draw_sole(axes: Axes, run: Trajectory, leg: int) -> None:
    """Draw a sole from above, toes up. The dots include the extremes of all ticks."""
    geometry = run.scenario.geometry
    assert geometry is not None
    sole, half_mm = geometry.soles[leg], 500.0 * geometry.body.legs[leg].sole_width_m
    heel_mm, length_mm = -1e3 * sole.behind_m, 1e3 * (sole.ahead_m + sole.behind_m)
    outline = Rectangle((-half_mm, heel_mm), 2 * half_mm, length_mm, facecolor=SOLE, edgecolor=PALE)
    axes.add_patch(outline)
    rows = np.unique(_extremes(run, partial(sole_pressure_mm, leg=leg))[0])
    assert run.stance is not None
    forward_mm, left_mm = sole_pressure_mm(replace(run, stance=take(run.stance, rows)), leg).T
    norm = AsinhNorm(TIME_TICKS_S[0], vmin=0.0, vmax=max(run.ticks, 1) * run.tick_s)
    colours = TIME_COLOURS(norm(rows * run.tick_s))
    axes.scatter(left_mm, forward_mm, c=colours, s=4.0, linewidths=0, rasterized=True, zorder=2)
    axes.plot(0.0, 0.0, "+", color=INK, markersize=5.0, markeredgewidth=0.6)
    margin_mm = 0.06 * length_mm
    axes.set(xlim=(half_mm + margin_mm, -half_mm - margin_mm), xlabel="Left (mm)")
    axes.set(ylim=(heel_mm - margin_mm, heel_mm + length_mm + margin_mm), aspect="equal")
    axes.set(title=f"{SIDES[leg].capitalize()} sole", ylabel="" if leg else "Forward (mm)")
    axes.tick_params(labelleft=not leg)
