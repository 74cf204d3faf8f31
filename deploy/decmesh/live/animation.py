"""Videos and still images of a run: body, network and election, synchronised with plots.

The images use the same data (`decmesh.live.recorded_run`) and colours as the live page.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
from matplotlib import style
from matplotlib.animation import FFMpegWriter
from matplotlib.axes import Axes
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.patches import FancyArrowPatch
from numpy.typing import NDArray

from decmesh.bodies.shapes import Shape
from decmesh.live.gif import write_gif
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.rendering.biped_picture import SIZE_PX, BipedPicture
from decmesh.live.rendering.opengl import OpenGlRenderer
from decmesh.live.rendering.simple_shapes import simple_shapes
from decmesh.live.view import STATES, BoardView, LinkView, PointM, RobotView
from decmesh.plots.decimation import min_max
from decmesh.plots.drawing import (
    INK,
    PALE,
    board_colour,
    fixed_sole_m,
    labelled_rows,
    time_limits_s,
)
from decmesh.plots.figures import STYLE, encode_figure
from decmesh.plots.legends import add_legend
from decmesh.recording.arrays import Recording
from decmesh.recording.changing_body import bodies
from decmesh.recording.mcap.viewers import BOARD_COLOURS
from decmesh.recording.trajectory import Trajectory
from decmesh.user_files.atomic_file import atomic_file
from plant_server.session.status import ABSENT
from protocol.robot.biped import CHAIN_JOINTS, LEGS
from protocol.robot.states import State

LABELS_MAX = 6
"""The legend of a plot has room for this many lines."""
FRAMES_PER_S = 20
SIZE_IN, DOTS_PER_INCH = (9.6, 5.4), 100
"""960 by 540 pixels, for slides. ffmpeg requires even dimensions."""
FRAMES_MAX = 60 * FRAMES_PER_S
"""A longer run becomes a time-lapse of one minute."""
RUNNING, IMPAIRED, FAULT = (
    BOARD_COLOURS[state] for state in (State.RUNNING, State.HOLDING, State.FAULT)
)
KEY = "ring: enabled · orange: degraded · red: fault\ncross: no board · white dot: centre of mass"
BIPED_KEY = "blue: running · orange: degraded · red: fault\nwhite, cross: no board · small: holder"
LINKS = {"flowing": (RUNNING, "-"), "lossy": (IMPAIRED, "--"), "cut": (FAULT, ":")}
UNCONNECTED = PALE, ":"
"""The look of a link with no board at one end. It carries nothing, whatever its faults."""
ERROR_FLOOR_DEG, ERROR_TOP_DEG = 0.01, 100.0


class Film:
    """A figure that is reused for every frame of a run. `show` redraws it for another tick."""

    def __init__(self, recording: Recording, picture: BipedPicture | None = None) -> None:
        """Lay the figure out. Two legs are drawn by `picture`, by default without OpenGL."""
        self._run = RecordedRun("", recording)
        run = recording.trajectory
        self.tick_s = run.tick_s
        self._picture = picture or (BipedPicture(run, None) if self._run.two_legs else None)
        self.figure = Figure(figsize=SIZE_IN, dpi=DOTS_PER_INCH, layout="constrained")
        FigureCanvasAgg(self.figure)
        grid = self.figure.add_gridspec(3, 2, width_ratios=(1.0, 1.25))
        self._body = self.figure.add_subplot(grid[:, 0])
        self._network = self.figure.add_subplot(grid[0, 1])
        plots = [self.figure.add_subplot(grid[row, 1]) for row in (1, 2)]
        self._plot(plots)
        self._now = [axes.axvline(0.0, color=INK, linewidth=1.0) for axes in plots]
        self._reach_m = 1.08 * max(
            sum(board.link.length_m for board in boards) for _, boards in bodies(run)
        )
        self.show(0)
        self.figure.draw_without_rendering()
        self.figure.set_layout_engine("none")  # Freeze the layout between frames.

    def show(self, tick: int) -> None:
        """Draw the robot as it was at the start of a tick."""
        robot = self._run.at(tick)
        if self._picture is None:
            self._draw_body(robot)
            self._draw_network(robot)
        else:
            self._draw_biped(self._picture, robot)
            self._draw_leg_networks(robot)
        for line in self._now:
            line.set_xdata([robot.time_s, robot.time_s])

    def _plot(self, plots: Sequence[Axes]) -> None:
        """Draw the static plots: segment angles and joint torques over time."""
        run = self._run.run
        angles, torques = plots
        count = len(run.joints if self._picture is None else CHAIN_JOINTS)
        for axes, names, (rows, values) in (
            (
                angles,
                run.scenario.link_names,
                min_max(run.ticks, lambda block: np.degrees(run.rows(block).orientations_rad[:-1])),
            ),
            (torques, run.joints, min_max(run.ticks, lambda block: run.torques_nm[block])),
        ):
            times_s = (run.start_tick + rows) * run.tick_s
            for line in labelled_rows(count, LABELS_MAX):
                line_style = {
                    "color": board_colour(line, count),
                    "label": names[line].replace("_", " ") if self._picture else names[line],
                    "linestyle": "--" if self._picture and line in LEGS[1] else "-",
                }
                axes.plot(times_s[:, line], values[:, line], **line_style)
            axes.set_xlim(time_limits_s(run))
            add_legend(axes, loc="best", ncols=3)
        angles.set_title("Segment angles (°)", loc="left")
        torques.set_title("Joint torques (N m)", loc="left")
        torques.set_xlabel("Time (s)")

    def _draw_body(self, robot: RobotView) -> None:
        axes, reach_m = self._body, self._reach_m
        axes.clear()
        axes.set(xlim=(-0.55 * reach_m, 0.55 * reach_m), ylim=(-0.08 * reach_m, reach_m))
        axes.set_aspect("equal")
        axes.set_axis_off()
        slope = np.tan(np.radians(robot.tilt_deg))
        foot = robot.foot
        pivot_m = robot.segments[0].start_m[0] if foot is None else foot.pivot_m[0]
        ground_m = np.array([-0.5 * reach_m, 0.5 * reach_m])
        axes.plot(ground_m, -slope * (ground_m - pivot_m), color=PALE, linewidth=1.0)
        if foot is None:
            sole_m = [(pivot_m + x_m, 0.0) for x_m in fixed_sole_m(self._run.run)]
        else:
            sole_m = [foot.heel_m, foot.toes_m]
        axes.plot(*zip(*sole_m, strict=True), color=INK, linewidth=4.0)
        for segment, board in zip(robot.segments, robot.boards, strict=True):
            hangs = segment.end_m[1] < segment.start_m[1]  # It can then lie over its parent.
            colour, width = ("0.1", 4.0) if hangs else ("0.6", 7.0)
            x_m, y_m = zip(segment.start_m, segment.end_m, strict=True)
            axes.plot(x_m, y_m, color=colour, linewidth=width)
            _draw_board(axes, segment.start_m, board, size=13.0)
        axes.plot(*robot.com_m, "o", color="white", markeredgecolor=INK, markersize=5.0, zorder=5)
        _caption(axes, robot, KEY)

    def _draw_biped(self, picture: BipedPicture, robot: RobotView) -> None:
        self._body.clear()
        self._body.set_axis_off()
        picture.draw(self._body, robot)
        _caption(self._body, robot, BIPED_KEY)

    def _draw_network(self, robot: RobotView) -> None:
        """Draw the boards, their links, and the error with which each entered the election."""
        axes, rows = self._network, {board.joint: i for i, board in enumerate(robot.boards)}
        axes.clear()
        axes.set(ylim=(-0.6, len(rows) - 0.4), xlim=(-0.6, 4.6))
        axes.set_axis_off()
        axes.set_title("Election: the joint with the largest error is enabled", loc="left")
        _draw_links(axes, robot, {joint: (0.0, row) for joint, row in rows.items()})
        for i, board in enumerate(robot.boards):
            _draw_board(axes, (0.0, i), board, size=11.0)
            axes.text(0.35, i, board.joint, va="center")
            if board.state == ABSENT:
                axes.text(1.4, i, "no board", va="center")
            elif board.rounds:
                _draw_error(axes, i, board)

    def _draw_leg_networks(self, robot: RobotView) -> None:
        """Draw both chains as seen from the front, with each board's state and error."""
        axes, rows = self._network, len(LEGS[0])
        axes.clear()
        axes.set(ylim=(-0.6, rows - 0.4), xlim=(-4.6, 4.6))
        axes.set_axis_off()
        axes.set_title("In each leg, the most urgent joint is enabled (ring)", loc="left")
        places = {
            joint: (-0.6 if i // rows else 0.6, float(i % rows))
            for i, joint in enumerate(CHAIN_JOINTS)
        }
        _draw_links(axes, robot, places)
        for board in robot.boards[: len(places)]:
            x, y = places[board.joint]
            _draw_board(axes, (x, y), board, size=11.0)
            error = f", urgency {board.rounds[0].error_deg or 0.0:.1f}°" if board.rounds else ""
            text = f"{board.joint.replace('_', ' ')}: {board.state}{error}"
            axes.text(1.9 * x, y, text, va="center", ha="left" if x > 0 else "right", size=8.0)


def _caption(axes: Axes, robot: RobotView, key: str) -> None:
    notes = "".join(f", {note}" for note in robot.notes)
    axes.set_title(f"{robot.time_s:.2f} s{notes}", loc="left", fontsize=12.0)
    axes.text(0.5, 0.0, key, transform=axes.transAxes, ha="center", va="top", color=INK)


def _draw_board(
    axes: Axes, position: tuple[float, float], board: BoardView, *, size: float
) -> None:
    """Draw a dot in the colour of the board's state, with a ring if it is enabled.

    A joint without a board gets a cross.
    """
    if board.state == ABSENT:
        axes.plot(*position, "X", color=INK, markeredgecolor="white", markersize=size, zorder=4)
        return
    if board.enabled:
        axes.plot(
            *position, "o", color="white", markeredgecolor=INK, markersize=1.5 * size, zorder=3
        )
    colour = BOARD_COLOURS[STATES[board.state]]
    axes.plot(*position, "o", color=colour, markeredgecolor=INK, markersize=size, zorder=4)


def _draw_links(axes: Axes, robot: RobotView, places: Mapping[str, PointM]) -> None:
    absent = {board.joint for board in robot.boards if board.state == ABSENT}
    for link in robot.links:
        is_connected = absent.isdisjoint((link.sender, link.receiver))
        _draw_link(axes, link, places, is_connected=is_connected)


def _draw_link(
    axes: Axes, link: LinkView, places: Mapping[str, PointM], *, is_connected: bool
) -> None:
    sender, receiver = places[link.sender], places[link.receiver]
    colour, line = LINKS[link.look] if is_connected else UNCONNECTED
    bend = -0.35 / max(abs(receiver[1] - sender[1]), 1.0) ** 0.5
    if link.spare:  # Both directions pass the boards on the side that has no labels.
        bend = (-0.55 if receiver[1] > sender[1] else 0.7) * (-1.0 if sender[0] < 0.0 else 1.0)
    arrow = FancyArrowPatch(
        sender,
        receiver,
        connectionstyle=f"arc3,rad={bend}",
        arrowstyle="->" if is_connected else "-",
        color=colour,
        linestyle=line,
        shrinkA=9,
        shrinkB=9,
        mutation_scale=8,
        zorder=2,
    )
    axes.add_patch(arrow)


def _draw_error(axes: Axes, row: int, board: BoardView) -> None:
    """Draw the board's error as a bar on a logarithmic scale, and its latest best candidate."""
    error_deg, last = board.rounds[0].error_deg or 0.0, board.rounds[-1]
    rise = np.log(max(error_deg, ERROR_FLOOR_DEG) / ERROR_FLOOR_DEG)
    share = min(1.0, rise / np.log(ERROR_TOP_DEG / ERROR_FLOOR_DEG))
    axes.barh(row, 1.3 * share, left=1.4, height=0.5, color=RUNNING if board.enabled else PALE)
    axes.text(2.8, row, f"{error_deg:.2g}°", va="center")
    axes.text(3.4, row, f"candidate: {last.joint}", va="center", color=INK)


def frames(run: Trajectory) -> list[int]:
    """Return the ticks of the frames: at real speed, or faster if they exceed `FRAMES_MAX`."""
    count = min(max(2, round(run.ticks * run.tick_s * FRAMES_PER_S)), FRAMES_MAX)
    ticks: list[int] = np.linspace(run.start_tick, run.end_tick, count).round().astype(int).tolist()
    return ticks


@contextmanager
def biped_picture(
    run: Trajectory, shapes: Sequence[Shape], backend: str | None
) -> Iterator[BipedPicture]:
    """Provide the picture of two legs: rendered with an OpenGL `backend`, or else projected."""
    geometry = run.scenario.geometry
    assert geometry is not None
    if backend is None:
        yield BipedPicture(run, None)
        return
    top_m = max((shape.top_m for shape in shapes), default=0.0)
    with OpenGlRenderer(backend, shapes or [*simple_shapes(geometry)], SIZE_PX) as renderer:
        yield BipedPicture(run, renderer, top_m)


def write_film(
    recording: Recording,
    folder: Path,
    on_frame: Callable[[float], object],
    picture: BipedPicture | None = None,
) -> Path:
    """Write `motion.mp4`, or `motion.gif` if ffmpeg is not installed. Raises OSError."""
    path = folder / ("motion.mp4" if FFMpegWriter.isAvailable() else "motion.gif")
    with style.context(["default", STYLE]), atomic_file(path) as file:
        film = Film(recording, picture)

        def figures() -> Iterator[Figure]:
            for tick in frames(recording.trajectory):
                film.show(tick)
                yield film.figure
                on_frame(1)

        if path.suffix == ".gif":
            write_gif(file, map(_pixels, figures()), 1e3 / FRAMES_PER_S)
        else:
            # ffmpeg cannot infer the format from the temporary name.
            writer = FFMpegWriter(fps=FRAMES_PER_S, extra_args=["-f", "mp4"])
            with writer.saving(film.figure, file.name, DOTS_PER_INCH):
                for _figure in figures():
                    writer.grab_frame()
    return path


def _pixels(figure: Figure) -> NDArray[np.uint8]:
    """Render a figure as RGB, (height, width, 3)."""
    canvas: Any = figure.canvas
    canvas.draw()
    return np.array(canvas.buffer_rgba())[..., :3]


def write_stills(recording: Recording, times_s: Sequence[float], folder: Path) -> list[Path]:
    """Write `still-1.5s.svg` for each time. Raises OSError."""
    paths = []
    with style.context(["default", STYLE]):
        film = Film(recording)
        for time_s in times_s:
            film.show(round(time_s / film.tick_s))
            paths.append(folder / f"still-{time_s:.10g}s.svg")
            with atomic_file(paths[-1]) as file:
                file.write(encode_figure(film.figure, "svg"))
    return paths
