"""Report blocks on a robot with two legs: its motion, its feet, its holders and its ankle link."""

from collections.abc import Iterator, Sequence

import numpy as np

from decmesh.plots.biped import biped_motion, feet_figure, foot_curves, motion_figure
from decmesh.report.charts.holders import holders_figure
from decmesh.report.charts.strips import Strips, limits, strips
from decmesh.report.page import Block, Figure, Section
from decmesh.report.pictures import Pictures
from decmesh.report.runs import ReportedRun, remarks
from decmesh.report.sections.run_table import NONE, run_table
from decmesh.tabular.columns import Floats
from protocol.robot.biped import ANKLES, SIDES
from protocol.robot.states import DRIVING

NO_ANKLE_LINK = (
    "There is no link between the ankles; only the fail-operational mode has one, or step boards"
    " with bus.broadcast."
)
NO_HOLDERS = "There are no holders: the roll and yaw joints are rigid."


def biped_motions(runs: Sequence[ReportedRun], pictures: Pictures) -> list[Figure]:
    """Build the figure of the motion for the runs that have two legs."""
    motions = {run: biped_motion(run.recording.trajectory) for run in runs if run.two_legs}
    return pictures.add_per_run(
        "motion",
        list(motions),
        lambda run: motion_figure(motions[run], list(motions.values())),
        title="Motion of both legs",
        reading=(
            "A: segment angles from the vertical, forward positive. Faults and disturbances are "
            "labelled at their start; a cut or an outage of a link is grey. B and C: poses, evenly "
            "spaced along the motion, from light to dark; the ring is the centre of mass. The "
            "right leg is dashed in A and B. In C the robot faces the reader, so its left leg is "
            "on the right."
        ),
        wide=True,
    )


def two_legs(runs: Sequence[ReportedRun], pictures: Pictures) -> Iterator[Section]:
    """Yield the sections on feet, holders and ankle link if any of the runs has two legs."""
    if bipeds := [run for run in runs if run.two_legs]:
        yield Section("feet", "Feet", _feet(runs, bipeds, pictures))
        blocks = [*_network(runs, bipeds, pictures), *_holders(runs, bipeds, pictures)]
        yield Section("holders", "Ankle link and holders", blocks)


def _feet(
    runs: Sequence[ReportedRun], bipeds: Sequence[ReportedRun], pictures: Pictures
) -> list[Block]:
    rows = []
    for run in bipeds:
        for leg, side in enumerate(SIDES):
            parts = [*run.recording.trajectory.blocks()] or [run.recording.trajectory]
            ranges = np.vstack([_range(np.abs(foot_curves(part, leg))) for part in parts])
            least, most = _range(ranges)
            cells = [f"{least[0]:.0f}", f"{most[0]:.0f}", *(f"{value:.2f}" for value in most[1:])]
            rows.append((run, [side, *cells]))
    figures = pictures.add_per_run(
        "feet",
        bipeds,
        lambda run: feet_figure(run.recording.trajectory),
        title="Both feet",
        reading=(
            "Left: vertical load, tilt (toes down positive), roll (left edge up positive) and "
            "distance from the initial position. Right: the centre of pressure on each sole, seen "
            "from above, from light to dark; the cross is below the ankle. A foot starts to tip "
            "when its centre of pressure reaches an edge."
        ),
        wide=True,
    )
    header = ["foot", "min load (N)", "max load (N)", "max tilt (°)", "max roll (°)"]
    caption = "Extremes over all ticks, as magnitudes. A load of 0 means that the foot lifted."
    return [
        *figures,
        *run_table(runs, "Extremes of each foot", caption, [*header, "max shift (mm)"], rows),
    ]


def _range(values: Floats) -> Floats:
    """Return the minimum and the maximum of each column, ignoring NaN, (2, K)."""
    return np.array([np.fmin.reduce(values), np.fmax.reduce(values)])


def _network(
    runs: Sequence[ReportedRun], bipeds: Sequence[ReportedRun], pictures: Pictures
) -> list[Block]:
    data = {run: Strips(run.recording, None, run.analysis.spans) for run in bipeds}
    shared = limits(list(data.values()))
    left, right = (bipeds[0].joints[ankle] for ankle in ANKLES)
    figures = pictures.add_per_run(
        "network",
        bipeds,
        lambda run: strips(data[run], shared),
        title="All links and boards over time",
        reading=(
            "Frame loss on every link, and the faults and states of all boards. The link between "
            f"{left} and {right} carries no votes; over it, the ankle of a degraded leg follows "
            "the healthy one. The Links section counts its frames."
        ),
        wide=True,
    )
    unlinked = [run for run in bipeds if not run.scenario.has_ankle_link]
    return [*figures, *remarks(runs, unlinked, NO_ANKLE_LINK)]


def _holders(
    runs: Sequence[ReportedRun], bipeds: Sequence[ReportedRun], pictures: Pictures
) -> list[Block]:
    holding = [run for run in bipeds if run.scenario.holders]
    figures = pictures.add_per_run(
        "holders",
        holding,
        lambda run: holders_figure(run.recording.trajectory),
        title="Holders",
        reading="Angle and applied torque of the roll and yaw joints. The right leg is dashed.",
        wide=True,
    )
    rows = [(run, _holder_cells(run, i)) for run in holding for i in run.scenario.holders]
    header = ["holder", "max angle (°)", "max torque (N m)", "limit (N m)", "not driving (s)"]
    caption = "Largest magnitudes over all ticks, and the time without a board that drives."
    tables = run_table(runs, "Extremes of each holder", caption, header, rows)
    rigid = [run for run in bipeds if run not in holding]
    return [*figures, *tables, *remarks(runs, rigid, NO_HOLDERS)]


def _holder_cells(run: ReportedRun, board: int) -> list[str]:
    trajectory = run.recording.trajectory
    limit_nm = run.scenario.boards[board].servo.torque_limit_nm
    angle_rad = torque_nm = 0.0
    idle_ticks = 0
    for part in trajectory.blocks():
        angle_rad = float(np.fmax.reduce(np.abs(part.angles_rad[:, board]), initial=angle_rad))
        torque_nm = float(np.fmax.reduce(np.abs(part.torques_nm[:, board]), initial=torque_nm))
        idle_ticks += int(np.isin(part.state[:, board], [*DRIVING], invert=True).sum())
    return [
        run.joints[board],
        f"{np.degrees(angle_rad):.2f}",
        f"{torque_nm:.1f}",
        f"{limit_nm:.1f}" if np.isfinite(limit_nm) else NONE,
        f"{idle_ticks * trajectory.tick_s:.3f}",
    ]
