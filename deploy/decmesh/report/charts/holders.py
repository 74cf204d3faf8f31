"""The angles and torques of the holders over time."""

import numpy as np
from matplotlib.figure import Figure

from decmesh.plots.biped import SIDE_STYLES
from decmesh.plots.decimation import min_max
from decmesh.plots.drawing import series_style, time_limits_s
from decmesh.plots.figures import DOTS_PER_INCH, WIDTH_IN
from decmesh.plots.legends import add_legend, legend_entries
from decmesh.recording.trajectory import Trajectory
from protocol.robot.biped import SIDES

HEIGHT_IN = 2.3
EXTENT_MIN = 0.5
"""The least extent of each axis, so that a joint at rest is a flat line."""


def holders_figure(run: Trajectory) -> Figure:
    """Draw every holder, with one colour for the same joint of both legs."""
    figure = Figure(figsize=(WIDTH_IN, HEIGHT_IN), dpi=DOTS_PER_INCH, layout="constrained")
    panels = figure.subplots(2, sharex=True)
    names = {board: run.joints[board].partition("_") for board in run.scenario.holders}
    roles = list(dict.fromkeys(role for _, _, role in names.values()))
    curves = {
        "Angle (°)": min_max(run.ticks, lambda block: np.degrees(run.angles_rad[block])),
        "Torque (N m)": min_max(run.ticks, lambda block: run.torques_nm[block]),
    }
    for axes, (label, (rows, values)) in zip(panels, curves.items(), strict=True):
        for board, (side, _, role) in names.items():
            axes.plot(
                (run.start_tick + rows[:, board]) * run.tick_s,
                values[:, board],
                color=series_style(roles.index(role))["color"],
                linestyle=SIDE_STYLES[side == SIDES[1]]["linestyle"],
                label=run.joints[board],
            )
        low, high = axes.get_ylim()
        axes.set(ylim=(min(low, -EXTENT_MIN), max(high, EXTENT_MIN)), ylabel=label)
    panels[-1].set(xlim=time_limits_s(run), xlabel="Time (s)")
    figure.align_ylabels(panels)
    add_legend(figure, *legend_entries(panels[0]), loc="outside right upper")
    return figure
