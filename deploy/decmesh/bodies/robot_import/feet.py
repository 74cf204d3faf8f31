"""The points with which each body can touch the ground, including the meshes of the feet.

1. All collision shapes of a foot count: primitives and meshes.
2. A part without a usable collision shape has its visual meshes instead, if they reach lowest.
3. If the foot's heaviest part has no usable shape, the sole is unknown. The other shapes, such as
   the housing of an ankle, are then ignored.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

import numpy as np
from scipy.spatial import ConvexHull, QhullError

from decmesh.bodies.robot_import.axes import RobotAxes
from decmesh.bodies.robot_import.compiled import CompiledRobot
from decmesh.bodies.robot_import.contacts import FLAT_M, contact_points
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.legs import Limb, ancestors
from decmesh.bodies.robot_import.mesh_files import MeshError, MissingMeshError
from decmesh.bodies.robot_import.pitch_axes import SAGITTAL, pitch_hinges
from decmesh.tabular.columns import Floats
from plant_server.body.mujoco_library import mujoco

MESHES_MAX = 100
"""The most meshes that are read for one part of a foot."""
SIZE_SHARE_MIN = 0.002
"""Meshes that are smaller than this fraction of the robot have a wrong scale."""
UNUSED = "foot meshes not used for the sole; provide valid files, or correct [board.foot]"


class FootShapes(NamedTuple):
    """The differences between the feet and their primitive collision shapes."""

    meshes_m: dict[int, Floats]
    """The convex hull of a body's meshes, in world coordinates."""
    ignored: set[int]
    """The bodies whose primitives are not part of a sole."""


def foot_shapes(
    robot: CompiledRobot,
    legs: Sequence[Limb],
    frame: RobotAxes,
    notes: DiagnosticGroups,
    warnings: DiagnosticGroups,
) -> FootShapes:
    """Read the meshes of the feet. A missing one gets a note, and an unusable one a warning."""
    model, shapes = robot.model, FootShapes({}, set())
    for foot in _feet(robot, legs, frame):
        hulls_m = _hulls_m(robot, foot, notes, warnings, collides=True)
        heights_m = {
            body: min(point @ frame.up for point in points)
            for body in foot
            for primitives in [contact_points(model, robot.data, body, frame.ahead, frame.up)]
            if (points := [*primitives, *hulls_m.get(body, ())])
        }
        bare = _unsupported(robot, foot, list(heights_m))
        visible_m = _hulls_m(robot, bare, notes, warnings, collides=False)
        ground_m = min(heights_m.values(), default=np.inf)
        if any((hull_m @ frame.up).min() < ground_m - FLAT_M for hull_m in visible_m.values()):
            hulls_m |= visible_m
            names = [model.body(body).name for body in visible_m]
            notes.add("visual meshes used in place of collision shapes", names)
        heaviest = max(foot, key=lambda body: model.body_mass[body])
        if _unsupported(robot, [heaviest], [*heights_m, *visible_m]):
            shapes.ignored.update(foot)
            names = [model.body(body).name for body in heights_m]
            warnings.add("collision shapes above the foot are not taken for its sole", names)
        else:
            shapes.meshes_m.update(hulls_m)
    return shapes


def hull(points: Floats) -> Floats:
    """Return the corners of the convex hull of points in 2D or 3D."""
    for options in (None, "QJ"):  # A flat mesh needs joggled input.
        with suppress(QhullError):
            return np.asarray(points[ConvexHull(points, qhull_options=options).vertices])
    return points


def _feet(robot: CompiledRobot, legs: Sequence[Limb], frame: RobotAxes) -> Iterator[list[int]]:
    """Yield the bodies below each ankle or, without legs, below the lowest pitch joint."""
    model, data = robot.model, robot.data
    ankles = [joint for leg in legs for joint in pitch_hinges(data, leg, frame.left, frame.up)[2:3]]
    if not legs:
        is_hinge = model.jnt_type == mujoco.mjtJoint.mjJNT_HINGE.value
        pitch = np.flatnonzero(is_hinge & (np.abs(data.xaxis @ frame.left) >= SAGITTAL))
        ankles = sorted(pitch.tolist(), key=lambda joint: data.xanchor[joint] @ frame.up)[:1]
    for ankle in ankles:
        first = int(model.jnt_bodyid[ankle])
        tree = np.flatnonzero(model.body_rootid == model.body_rootid[first]).tolist()
        hangs = bool(legs) or (data.subtree_com[first] - data.xanchor[ankle]) @ frame.up <= FLAT_M
        if foot := [body for body in tree if (first in ancestors(model, body)) == hangs]:
            yield foot


def _unsupported(robot: CompiledRobot, bodies: list[int], with_shapes: list[int]) -> list[int]:
    """Return the bodies that have no shape in their own rigid part or further out."""
    parts = robot.model.body_weldid
    covered = {parts[above] for body in with_shapes for above in ancestors(robot.model, body)}
    return [body for body in bodies if parts[body] not in covered]


def _hulls_m(
    robot: CompiledRobot,
    bodies: list[int],
    notes: DiagnosticGroups,
    warnings: DiagnosticGroups,
    *,
    collides: bool,
) -> dict[int, Floats]:
    """Return the hull of each body whose meshes of this kind are all usable."""
    hulls_m = {}
    for body in bodies:
        sites = [
            site
            for site, shape in robot.meshes.items()
            if robot.model.site_bodyid[site] == body and shape.collides == collides
        ]
        try:
            if sites:
                hulls_m[body] = _hull_m(robot, body, sites)
        except MeshError as error:
            (notes if isinstance(error, MissingMeshError) else warnings).add(UNUSED, [str(error)])
    return hulls_m


def _hull_m(robot: CompiledRobot, body: int, sites: list[int]) -> Floats:
    """Return the hull of the meshes at these sites. Raises `MeshError`, with the mesh's name."""
    data, parts_m = robot.data, []
    if len(sites) > MESHES_MAX:
        raise MeshError(f"{robot.model.body(body).name} has over {MESHES_MAX} meshes")
    size_m = np.linalg.norm(np.ptp([*data.xipos[1:], *data.xanchor], axis=0))
    for site in sites:
        name, _, vertices_m = robot.meshes[site]
        try:
            points_m = vertices_m() @ data.site_xmat[site].reshape(3, 3).T + data.site_xpos[site]
        except MeshError as error:
            raise type(error)(f"{name} {error}") from error
        if not (reach_m := np.abs(points_m - data.xipos[body]).max()) <= 2.0 * size_m:
            raise MeshError(f"{name} reaches {reach_m:.3g} m from the foot (check its scale)")
        parts_m.append(hull(points_m))
    if (length_m := np.ptp(np.vstack(parts_m), axis=0).max()) < SIZE_SHARE_MIN * size_m:
        raise MeshError(f"{name} is only {length_m:.2g} m long (check its scale)")
    return hull(np.vstack(parts_m))
