"""Draw the scenario `survivor` in both failsafe modes.

.venv/bin/python -m tests.bench.failsafe --figure deploy/docs/images/failsafe.png
"""

import argparse
from pathlib import Path

import numpy as np
from matplotlib import style
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from decmesh.metrics.injected.fault_log import faults_in_range
from decmesh.metrics.posture.sole_needed import contact_needed
from decmesh.plots.fault_marks import COLOUR, SHADE
from decmesh.plots.figures import STYLE, WIDTH_IN
from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.report.charts.timeline import draw_timeline, lane_names
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis

LINES = {"fail-operational": ("#0072b2", "-"), "basic": ("#c0341d", "--")}


def draw_motion(trunk: Axes, foot: Axes, mode: str, run: Trajectory) -> None:
    """Draw the angle of the trunk and the centre of pressure, and mark a fall."""
    colour, dashes = LINES[mode]
    ending = "stands" if run.ending == "complete" else f"{run.ending} at {run.times_s[-1]:.2f} s"
    trunk_deg = np.degrees(run.orientations_rad[:, -1])
    trunk.plot(run.times_s, trunk_deg, dashes, color=colour, label=f"{mode}: {ending}")
    foot.plot(run.times_s[:-1], 100.0 * contact_needed(run).cop_m, dashes, color=colour)
    if run.ending != "complete":
        trunk.plot(run.times_s[-1], trunk_deg[-1], "x", color=colour)


def draw_sole(axes: Axes, run: Trajectory) -> None:
    """Mark the edges of the sole, and limit the axes to it."""
    sole = run.scenario.boards[0].foot
    assert sole is not None
    for edge_cm, name in ((100.0 * sole.ahead_m, "toes"), (-100.0 * sole.behind_m, "heel")):
        axes.axhline(edge_cm, color="0.4", linewidth=0.6, linestyle=":")
        axes.text(
            0.995, edge_cm, name, transform=axes.get_yaxis_transform(), ha="right", va="bottom"
        )
    axes.set(ylim=(-130.0 * sole.behind_m, 125.0 * sole.ahead_m), ylabel="Centre of\npressure (cm)")


def draw_states(axes: Axes, run: Trajectory) -> None:
    """Draw the states of the boards that were not running."""
    spans = [span for span in RunAnalysis(run).spans if span.lane in run.joints]
    lanes = lane_names(spans)
    draw_timeline(axes, spans, run.tick_s, (0.0, run.times_s[-1]), 0.9 * WIDTH_IN)
    axes.set_yticks(range(len(lanes)), lanes[::-1])
    axes.set(ylim=(-0.6, len(lanes) - 0.4), ylabel="States", xlabel="Time (s)")


def draw_figure(runs: dict[str, Trajectory], path: Path) -> None:
    """Draw the motion in both modes above the board states of the fail-operational run."""
    survivor = runs["fail-operational"]
    figure = Figure(figsize=(WIDTH_IN, 3.6), layout="constrained")
    trunk, foot, states = figure.subplots(3, sharex=True, height_ratios=(3, 2, 1.2))
    for mode, run in runs.items():
        draw_motion(trunk, foot, mode, run)
    for fault in faults_in_range(survivor):
        start_s, end_s = fault.first_tick * survivor.tick_s, fault.end_tick * survivor.tick_s
        for axes in (trunk, foot):
            axes.axvspan(start_s, end_s, color=SHADE, linewidth=0, zorder=-1)
        top = trunk.get_xaxis_transform()
        trunk.text(
            (start_s + end_s) / 2, 1.02, fault.name, transform=top, ha="center", color=COLOUR
        )
    draw_states(states, survivor)
    trunk.set(ylabel="Trunk angle (°)", xlim=(0.0, survivor.times_s[-1]))
    draw_sole(foot, survivor)
    trunk.legend(loc="lower right")
    figure.align_ylabels()
    figure.savefig(path, dpi=150)


def main() -> None:
    """Run both modes and draw the figure."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench.failsafe", description=__doc__)
    parser.add_argument("--figure", type=Path, default=Path("failsafe.png"), help="PNG to write")
    path = parser.parse_args().figure
    runs = {mode: simulated(load("survivor", [f"failsafe.mode={mode}"])) for mode in LINES}
    with style.context(["default", STYLE]):
        draw_figure(runs, path)


if __name__ == "__main__":
    main()
