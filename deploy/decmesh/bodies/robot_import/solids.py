"""A robot's masses, joint axes and contact points in 3D, in the file's zero pose.

The axes are the robot's own: x points forward, y to the left and z up.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from decmesh.bodies.robot_import.axes import RobotAxes
from decmesh.bodies.robot_import.compiled import NEGLIGIBLE_KG, CompiledRobot
from decmesh.bodies.robot_import.contacts import contact_points
from decmesh.bodies.robot_import.feet import FootShapes
from decmesh.tabular.columns import Floats

THICKNESS_MIN = 1e-4
"""The smallest second moment of a solid along any axis, as a fraction of the largest."""


class Solid(NamedTuple):
    """The mass properties of a rigid body."""

    mass_kg: float
    com_m: Floats
    inertia_kg_m2: Floats
    """The tensor about the centre of mass, (3, 3)."""


class Geometry(NamedTuple):
    """The 3D data of a model, in the order of its bodies and joints."""

    solids: tuple[Solid, ...]
    contacts_m: tuple[Floats, ...]
    """For each body, the points with which it can touch level ground, (n, 3)."""
    anchors_m: Floats
    axes: Floats
    """A positive angle in the file turns a joint's body about its axis."""
    turn: Floats
    """The rotation from the file's axes to the robot's."""


def geometry_of(robot: CompiledRobot, frame: RobotAxes, feet: FootShapes) -> Geometry:
    """Return the geometry of a compiled robot in its own axes."""
    model, data = robot.model, robot.data
    turn = np.array([frame.ahead, frame.left, frame.up])
    solids, contacts_m = [], []
    for body in range(model.nbody):
        mass_kg, axes = float(model.body_mass[body]), turn @ data.ximat[body].reshape(3, 3)
        tensor = axes @ robot.inertias.get(body, np.diag(model.body_inertia[body])) @ axes.T
        counts = float(mass_kg > NEGLIGIBLE_KG)
        solids.append(Solid(counts * mass_kg, turn @ data.xipos[body], counts * tensor))
        points = [
            point
            for level in (frame.ahead, frame.left)
            for point in contact_points(model, data, body, level, frame.up)
            if body not in feet.ignored
        ]
        points += list(feet.meshes_m.get(body, ()))
        contacts_m.append(np.reshape(points, (-1, 3)) @ turn.T)
    return Geometry(
        tuple(solids), tuple(contacts_m), data.xanchor @ turn.T, data.xaxis @ turn.T, turn
    )


def united(solids: Sequence[Solid]) -> Solid | None:
    """Return the rigid union of solids, or None if they have no mass."""
    mass_kg = sum(solid.mass_kg for solid in solids)
    if not mass_kg:
        return None
    com_m = np.average([s.com_m for s in solids], axis=0, weights=[s.mass_kg for s in solids])
    tensor = np.zeros((3, 3))
    for solid in solids:
        arm_m = solid.com_m - com_m
        away_m2 = arm_m @ arm_m * np.eye(3) - np.outer(arm_m, arm_m)
        tensor += solid.inertia_kg_m2 + solid.mass_kg * away_m2
    return Solid(mass_kg, com_m, _physical(tensor))


def _physical(tensor: Floats) -> Floats:
    """Return the nearest tensor of a body with some thickness in every direction."""
    moments, axes = np.linalg.eigh(0.5 * np.trace(tensor) * np.eye(3) - tensor)
    floor = max(THICKNESS_MIN * moments[-1], NEGLIGIBLE_KG**2)
    second = axes @ np.diag(moments.clip(min=floor)) @ axes.T
    repaired: Floats = np.trace(second) * np.eye(3) - second
    return repaired
