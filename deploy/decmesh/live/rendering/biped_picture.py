"""The picture of a robot with two legs in a video or a still: rendered, or a projected drawing."""

from collections.abc import Iterator

import numpy as np
from matplotlib.axes import Axes

from decmesh.live.rendering.camera import projected_m
from decmesh.live.rendering.opengl import Marker, OpenGlRenderer
from decmesh.live.view import STATES, RobotView
from decmesh.plots.biped import biped_motion, points_m, state_at
from decmesh.plots.drawing import INK, PALE
from decmesh.recording.mcap.viewers import BOARD_COLOURS
from decmesh.recording.trajectory import Trajectory
from plant_server.body.biped_kinematics import BipedPose, biped_pose
from protocol.robot.biped import CHAIN_JOINTS, SIDES

SIZE_PX = 400, 470
BOARD_SHARE, OFFSET_SHARE, HOLDER_SHARE = 0.02, 0.05, 0.65
"""A board's radius and distance from its hinge, by the body's height; a holder's size."""
MARGIN = 1.22


class BipedPicture:
    """Draws the states of one run with a fixed camera, which keeps all of them in view."""

    def __init__(
        self, run: Trajectory, renderer: OpenGlRenderer | None, top_m: float = 0.0
    ) -> None:
        """Prepare the camera. `top_m` is the height of the robot's shapes, if it is known."""
        geometry = run.scenario.geometry
        assert geometry is not None
        self._run, self._renderer, self._pose = run, renderer, biped_pose(geometry)
        self._height_m = self._pose.top_m[2]
        stretch = max(top_m / self._height_m, 1.0)
        poses = [self._pose, *(pose for _, pose, _ in biped_motion(run).poses)]
        all_m = stretch * np.concatenate([points_m(pose) for pose in poses])
        self._centre_m = 0.5 * (all_m.min(axis=0) + all_m.max(axis=0))
        right_m, up_m, _ = np.abs(projected_m(all_m - self._centre_m)).max(axis=0)
        self._extent_m = 2.0 * MARGIN * max(up_m, right_m * SIZE_PX[1] / SIZE_PX[0])

    def draw(self, axes: Axes, robot: RobotView) -> None:
        """Draw a state. A diverged body keeps its last pose."""
        pose, _ = state_at(self._run, robot.tick - self._run.start_tick)
        if np.isfinite(points_m(pose)).all():
            self._pose = pose
        markers = list(self._boards(self._pose, robot))
        if self._renderer is None:
            self._project(axes, self._pose, markers)
        else:
            pixels = self._renderer.render(self._pose, markers, self._centre_m, self._extent_m)
            axes.imshow(pixels, interpolation="antialiased")

    def _boards(self, pose: BipedPose, robot: RobotView) -> Iterator[Marker]:
        """Yield a sphere beside each hinge, moved outwards until it covers no other."""
        radius_m, placed = BOARD_SHARE * self._height_m, list[np.ndarray]()
        left = np.subtract(pose.trunk.apply((0.0, 1.0, 0.0)), pose.trunk.translation_m)
        for board in robot.boards:
            outwards = left if board.joint.startswith(SIDES[0]) else -left
            at_m = pose.hinges_m[board.joint] + OFFSET_SHARE * self._height_m * outwards
            while any(np.linalg.norm(at_m - other_m) < 1.6 * radius_m for other_m in placed):
                at_m = at_m + 1.7 * radius_m * outwards
            placed.append(at_m)
            share = 1.0 if board.joint in CHAIN_JOINTS else HOLDER_SHARE
            yield at_m, share * radius_m, BOARD_COLOURS[STATES.get(board.state, 0)]

    def _project(self, axes: Axes, pose: BipedPose, markers: list[Marker]) -> None:
        def flat_m(points: object) -> np.ndarray:
            return projected_m(np.array(points) - self._centre_m)[..., :2].T

        turns = np.linspace(0.0, 2.0 * np.pi, 49)
        floor_m = 0.26 * self._extent_m * np.column_stack([np.cos(turns), np.sin(turns), 0 * turns])
        axes.fill(*flat_m(floor_m + self._centre_m * [1, 1, 0]), color="0.94", edgecolor=PALE)
        for corners_m in pose.soles_m:
            axes.fill(*flat_m(corners_m), color=INK, linewidth=2.0)
        for name, *ends_m in pose.lines_m:
            far = name.startswith(SIDES[1])
            axes.plot(
                *flat_m(ends_m),
                color="0.78" if far else "0.6",
                lw=7.0,
                zorder=3 - far,
                solid_capstyle="round",
            )
        for at_m, radius_m, colour in markers:
            size = 10.0 * radius_m / (BOARD_SHARE * self._height_m)
            axes.plot(
                *flat_m(at_m), "o", color=colour, markeredgecolor=INK, markersize=size, zorder=4
            )
        half_m = 0.5 * self._extent_m * np.array([SIZE_PX[0] / SIZE_PX[1], 1.0])
        axes.set(xlim=(-half_m[0], half_m[0]), ylim=(-half_m[1], half_m[1]), aspect="equal")
