"""Draw the scenarios `blackout` and `ring` side by side, with their link traffic.

.venv/bin/python -m tests.bench.ring --figure deploy/docs/images/ring.png
"""

import argparse
from pathlib import Path

import numpy as np
from matplotlib import style
from matplotlib.axes import Axes
from matplotlib.figure import Figure, SubFigure
from matplotlib.patches import FancyArrowPatch
from PIL import Image

from decmesh.metrics.injected.fault_log import faults_in_range
from decmesh.plots.drawing import INK, board_colour
from decmesh.plots.fault_marks import SHADE
from decmesh.plots.figures import STYLE, WIDTH_IN
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from protocol.robot.network import cables
from protocol.robot.scenario import Scenario
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import run_to_spool

TITLES = {"blackout": "a chain", "ring": "one spare link"}
SHOWN_S, SHOWN_DEG = 4.0, (-9.0, 12.0)
CUT, RED = (0, 1), "#c0341d"


def draw_network(axes: Axes, scenario: Scenario) -> None:
    """Draw the boards from the ground up, and their links."""
    for link in cables(scenario.adjacency):
        bend = -0.4 if link in scenario.spare_links else 0.0
        look = {"color": RED, "linestyle": ":"} if link == CUT else {"color": INK}
        ends = ((0.0, board) for board in link)
        axes.add_patch(
            FancyArrowPatch(*ends, arrowstyle="-", connectionstyle=f"arc3,rad={bend}", **look)
        )
    axes.text(0.25, np.mean(CUT), "cut", color=RED, va="center")
    for board, joint in enumerate(scenario.joints):
        axes.plot(0.0, board, "o", color=INK, markersize=7.0)
        axes.text(0.25, board, joint, va="center")
    axes.set(xlim=(-1.0, 1.2), ylim=(-0.3, len(scenario.joints) - 0.7))
    axes.set_axis_off()


def draw_robot(panel: SubFigure, name: str) -> Axes:
    """Run a scenario with and without its cut, and draw both. Return the axes of the motion."""
    recording = read_back(run_to_spool(load(name)))
    run, intact = recording.trajectory, simulated(load(name, ["event=[]"]))
    network, motion = panel.subplots(1, 2, width_ratios=(1, 3.2))
    draw_network(network, run.scenario)
    cut_deg, intact_deg = np.degrees(run.orientations_rad), np.degrees(intact.orientations_rad)
    for i, segment in enumerate(run.scenario.link_names):
        colour = board_colour(i, len(run.joints))
        motion.plot(run.times_s, cut_deg[:, i], color=colour, linewidth=1.6, label=segment)
    dashed = motion.plot(intact.times_s, intact_deg, "--", color=INK, linewidth=0.6)
    dashed[0].set_label("without the cut")
    for fault in faults_in_range(run):
        span_s = fault.first_tick * run.tick_s, fault.end_tick * run.tick_s
        motion.axvspan(*span_s, color=SHADE, linewidth=0, zorder=-1)
    motion.set(xlim=(0.0, SHOWN_S), ylim=SHOWN_DEG, xlabel="Time (s)", ylabel="Segment angle (°)")
    deviation_deg = np.abs(cut_deg - intact_deg).max()
    tick_bytes = sum(link.frame_bytes.mean() for link in recording.links.values())
    facts = f"deviation {deviation_deg:.2f}°, {tick_bytes:,.0f} bytes per tick"
    panel.suptitle(f"{name}: {TITLES[name]}\n{facts}")
    print(f"{name}: {facts}")
    return motion


def main() -> None:
    """Run both robots and draw the figure."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench.ring", description=__doc__)
    parser.add_argument("--figure", type=Path, default=Path("ring.png"), help="PNG to write")
    path = parser.parse_args().figure
    with style.context(["default", STYLE]):
        figure = Figure(figsize=(WIDTH_IN, 2.4), layout="constrained")
        _, ring = map(draw_robot, figure.subfigures(1, 2, wspace=0.05), TITLES)
        ring.legend(loc="upper right")
        figure.savefig(path, dpi=150)
    Image.open(path).convert("RGB").quantize(method=Image.Quantize.MAXCOVERAGE).save(
        path, optimize=True
    )


if __name__ == "__main__":
    main()
