"""The points with which a model's collision shapes can touch level ground."""

from collections.abc import Iterator
from itertools import product
from typing import Any

import mujoco
import numpy as np

from decmesh.tabular.columns import Floats

UPRIGHT = 0.9
"""A cylinder stands on a cap if the vertical component of its axis is at least this."""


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
