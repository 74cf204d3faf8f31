"""Report blocks on the foot: the centre of pressure and its distance from the sole's edges."""

from collections.abc import Sequence

import numpy as np
from matplotlib.figure import Figure

from decmesh.metrics.posture.sole_needed import ROCKING_S
from decmesh.plots.decimation import min_max
from decmesh.plots.drawing import INK, time_limits_s
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend
from decmesh.recording.posture import sole_ends_m
from decmesh.recording.trajectory import Trajectory
from decmesh.report.page import Block
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun
from decmesh.report.sections.run_table import NONE, run_table
from decmesh.tabular.columns import Floats

HEIGHT_IN = 1.7
SOLE = "#ebebe7"
EDGE_MM = 1e-3
"""A centre of pressure this close to an edge counts as being on it."""
MARGIN = 0.2
"""The plot margin beyond each edge of the sole, as a fraction of its length."""


def foot(runs: Sequence[ReportedRun], pictures: Pictures) -> list[Block]:
    """Build the foot figures and the tipping margin table for the runs that have a foot."""
    with_foot = [run for run in runs if not run.two_legs and run.analysis.foot is not None]
    if not with_foot:
        return []
    rows = []
    for run in with_foot:
        assert run.analysis.foot is not None
        margin_m, tipping_ticks = run.analysis.foot
        margin_text = NONE if margin_m is None else f"{1e3 * margin_m:.1f}"
        rows.append((run, ["sole", margin_text, f"{tipping_ticks:,}"]))
    return [
        *pictures.add_per_run(
            "foot",
            with_foot,
            draw_foot,
            title="Centre of pressure",
            reading=(
                "Position of the centre of pressure forward of the ankle, averaged over "
                f"{1e3 * ROCKING_S:g} ms; the shaded band is the sole. Red marks show where it "
                "reaches an edge, or the foot carries almost no weight."
            ),
            wide=True,
        ),
        *pictures.add_per_run(
            "free-foot",
            [run for run in with_foot if run.recording.trajectory.foot is not None],
            draw_free_foot,
            title="Free foot",
            reading=(
                "Height of heel and toes above the support, and slip of the ankle along it. The "
                "foot is tipping while one end is raised, and airborne while both are."
            ),
            wide=True,
        ),
        *run_table(
            runs,
            "Tipping margin",
            "Minimum distance from the centre of pressure to an edge of the sole (negative beyond "
            "it), and the number of ticks in which the ankle torque demand exceeded the "
            "tipping limit or a free foot was not flat.",
            ["", "minimum margin (mm)", "ticks tipping"],
            rows,
        ),
    ]


def draw_foot(run: ReportedRun) -> Figure:
    """Draw the centre of pressure of one run over time, against the extent of the sole."""
    trajectory = run.recording.trajectory
    sole = trajectory.scenario.boards[0].foot
    assert sole is not None, "only runs with a foot are drawn"
    ahead_mm, behind_mm = 1e3 * sole.ahead_m, -1e3 * sole.behind_m
    figure = Figure(figsize=(WIDTH_IN, HEIGHT_IN), dpi=DOTS_PER_INCH, layout="constrained")
    axes = figure.subplots()
    axes.axhspan(behind_mm, ahead_mm, color=SOLE, linewidth=0, label="sole")
    rows, pressure_mm = min_max(
        trajectory.ticks,
        lambda block: np.clip(1e3 * run.analysis.contact.cop_m[block, None], behind_mm, ahead_mm),
    )
    times_s = (trajectory.start_tick + rows) * trajectory.tick_s
    axes.plot(times_s, pressure_mm, color=INK, linewidth=0.7, label="centre of pressure")
    tipping = (pressure_mm >= ahead_mm - EDGE_MM) | (pressure_mm <= behind_mm + EDGE_MM)
    axes.plot(
        times_s[tipping],
        pressure_mm[tipping],
        "|",
        color="#c1272d",
        markersize=5,
        label="tipping",
    )
    margin_mm = MARGIN * (ahead_mm - behind_mm)
    axes.set_ylim(behind_mm - margin_mm, ahead_mm + margin_mm)
    axes.set_xlim(time_limits_s(trajectory))
    axes.set_xlabel("Time (s)")
    axes.set_ylabel("Forward (mm)")
    add_legend(figure, loc="outside upper right", ncols=3)
    return figure


def draw_free_foot(run: ReportedRun) -> Figure:
    """Draw the heights of heel and toes and the slip over time."""
    trajectory = run.recording.trajectory
    figure = Figure(figsize=(WIDTH_IN, HEIGHT_IN), dpi=DOTS_PER_INCH, layout="constrained")
    axes = figure.subplots()
    rows, lines_mm = min_max(trajectory.ticks, lambda block: _foot_lines_mm(trajectory.rows(block)))
    times_s = (trajectory.start_tick + rows) * trajectory.tick_s
    for line, (label, style) in enumerate(
        (("heel height", "-"), ("toe height", "--"), ("slip", ":"))
    ):
        axes.plot(times_s[:, line], lines_mm[:, line], linestyle=style, linewidth=0.9, label=label)
    low_mm, high_mm = axes.get_ylim()
    axes.set_ylim(min(low_mm, -1.0), max(high_mm, 1.0))  # A foot at rest is a flat line.
    axes.set(xlim=time_limits_s(trajectory), xlabel="Time (s)", ylabel="Distance (mm)")
    add_legend(figure, loc="outside upper right", ncols=3)
    return figure


def _foot_lines_mm(run: Trajectory) -> Floats:
    """Return heel height, toe height and slip relative to the support, (T, 3)."""
    sole, column = run.scenario.boards[0].foot, run.foot_column
    assert sole is not None, "a free foot has a sole"
    tilt_rad, translation_m = (0.0, 0.0) if run.support is None else run.support[:, [0, 2]].T
    forward_m = column("forward_m") - translation_m
    lift_m = forward_m * np.sin(tilt_rad) + column("up_m") * np.cos(tilt_rad)
    heights_m = lift_m[:, None] + sole_ends_m(sole, column("tilt_rad") - tilt_rad)[..., 1]
    return 1e3 * np.column_stack([heights_m, column("slip_m")])[:-1]
