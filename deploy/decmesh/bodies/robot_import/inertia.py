"""Repair inertias that no rigid body can have, as CAD exports and rounding produce them.

A planar model uses one moment of each body, about the pitch axis. The repair leaves that moment as
written, unless negative principal moments have to be set to zero.
"""

from math import ceil, isnan
from typing import Any

import numpy as np

from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.document import mujoco_place
from decmesh.bodies.robot_import.error import RobotError
from decmesh.tabular.columns import Floats

SLIGHT = 0.1
"""A larger violation, relative to the largest principal moment, is a warning."""
PLACEHOLDER_KG_M2 = 1e-5
"""Files give such moments to sensor frames; a violation there is only a note."""
ROUNDING = 1e-9


def take_inertia(body: Any, notes: DiagnosticGroups, warnings: DiagnosticGroups) -> Floats:
    """Return the tensor of a spec's body in its inertial frame, and leave one that MuJoCo accepts.

    Raises `RobotError` for a negative or non-finite mass.
    """
    if isnan(body.fullinertia[0]):
        tensor = np.diag(body.inertia)
    else:
        xx, yy, zz, xy, xz, yz = body.fullinertia
        tensor = np.array([[xx, xy, xz], [xy, yy, yz], [xz, yz, zz]])
    if not 0.0 <= body.mass < np.inf or not np.isfinite(tensor).all():
        raise RobotError(
            f"invalid mass ({body.mass:g} kg) or inertia; expected finite values and a mass of at"
            f" least 0 {mujoco_place(body)}"
        )
    moments, axes = np.linalg.eigh(tensor)
    largest = float(np.abs(moments).max())
    violation = max(moments[2] - moments[1] - moments[0], -moments[0])
    if body.mass > 0.0 and violation > ROUNDING * largest:
        fraction = min(violation / largest, 1.0)
        problem = "negative moment" if moments[0] < 0.0 else "triangle inequality"
        groups = notes if fraction <= SLIGHT or largest < PLACEHOLDER_KG_M2 else warnings
        groups.add(
            "invalid inertias repaired, keeping the pitch moment where possible",
            [f"{body.name} ({problem}, by {ceil(100 * fraction)} %)"],
        )
    body.fullinertia = [np.nan, 0.0, 0.0, 0.0, 0.0, 0.0]
    body.inertia = [largest] * 3
    repaired: Floats = axes @ np.diag(moments.clip(min=0.0)) @ axes.T
    return tensor if moments[0] >= 0.0 else repaired
