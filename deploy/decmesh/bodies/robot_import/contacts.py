"""The points with which a model's collision shapes can touch level ground."""

from collections.abc import Iterator
from itertools import product
from typing import Any

import numpy as np

from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.tabular.columns import Floats
from plant_server.body.mujoco_library import mujoco

FLAT_M = 0.005
"""Points up to this far above the lowest one belong to the sole."""
MESH_FLAT_M = 0.002
"""The same for a mesh, whose rounded edges carry no load."""
UPRIGHT = 0.9
"""A cylinder stands on a cap if the vertical component of its axis is at least this."""


def enable_paired_shapes(spec: Any) -> None:
    """Give a `contype` to the shapes that collide only through `<contact><pair>`.

    Pairs within the robot count only for a body that has no other colliding shape.
    """
    roots = {
        geom.name: number
        for number, body in enumerate(spec.worldbody.bodies)
        for geom in body.find_all("geom")
    }
    external, internal = set[str](), set[str]()
    for pair in spec.pairs:
        names = (pair.geomname1, pair.geomname2)
        (internal if roots.get(names[0]) == roots.get(names[1]) else external).update(names)
    for body in spec.bodies[1:]:
        _enable([geom for geom in body.geoms if geom.name in external])
        if not any(map(collides, body.geoms)):
            _enable([geom for geom in body.geoms if geom.name in internal])


def enable_named_shapes(spec: Any, notes: DiagnosticGroups) -> bool:
    """If nothing collides, the pairs are in a scene file. Choose by name then, and return True."""
    shapes = [geom for body in spec.bodies[1:] for geom in body.geoms]
    if any(map(collides, shapes)):
        return False
    named = [geom for geom in shapes if "collision" in geom.name.lower()]
    _enable(named)
    notes.add(
        "no shape collides in this file; collision shapes chosen by name",
        [geom.name for geom in named],
    )
    return True


def collides(geom: Any) -> bool:
    """Return whether a shape can collide without a `<pair>`."""
    return bool(geom.contype or geom.conaffinity)


def _enable(geoms: list[Any]) -> None:
    for geom in geoms:
        geom.contype = 1


def contact_points(model: Any, data: Any, body: int, ahead: Floats, up: Floats) -> Iterator[Floats]:
    """Yield the candidate contact points of a body's primitive shapes, in world coordinates."""
    for geom in np.flatnonzero(model.geom_bodyid == body):
        if model.geom_contype[geom] or model.geom_conaffinity[geom]:
            axes = data.geom_xmat[geom].reshape(3, 3)
            kind = int(model.geom_type[geom])
            for offset in _offsets(kind, model.geom_size[geom], axes, ahead, up):
                yield data.geom_xpos[geom] + offset


def _offsets(kind: int, size: Floats, axes: Floats, ahead: Floats, up: Floats) -> list[Floats]:
    """Return a shape's points relative to its centre. `size` holds radii and half-lengths."""
    kinds = mujoco.mjtGeom
    if kind == kinds.mjGEOM_BOX:
        return [axes @ (size * signs) for signs in product((-1.0, 1.0), repeat=3)]
    if kind == kinds.mjGEOM_SPHERE:
        return [-size[0] * up]
    if kind == kinds.mjGEOM_ELLIPSOID:
        scaled = size * (axes.T @ up)
        return [-axes @ (size * scaled) / np.linalg.norm(scaled)]
    if kind not in (kinds.mjGEOM_CAPSULE, kinds.mjGEOM_CYLINDER):
        return []
    ends = [sign * size[1] * axes[:, 2] for sign in (-1.0, 1.0)]
    if kind == kinds.mjGEOM_CYLINDER and abs(axes[:, 2] @ up) >= UPRIGHT:
        return [end + sign * size[0] * ahead for end in ends for sign in (-1.0, 1.0)]
    return [end - size[0] * up for end in ends]
