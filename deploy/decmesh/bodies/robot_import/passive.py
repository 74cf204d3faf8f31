"""The springs, dampers and dry friction of an imported joint."""

from collections.abc import Mapping
from typing import NamedTuple

from decmesh.bodies.robot_import.model import ModelJoint


class Passive(NamedTuple):
    """The passive elements of a chain's joint. Angles are those of the scenario."""

    stiffness_nm_rad: float = 0.0
    rest_rad: float = 0.0
    damping_nm_s_rad: float = 0.0
    friction_nm: float = 0.0


def in_parallel(signs: Mapping[ModelJoint, float], bent_rad: float) -> Passive:
    """Combine the passive elements of merged joints, ignoring negative coefficients.

    A joint's angle in the scenario is `bent_rad` plus its sign times its angle in the file.
    """
    springs = [
        (joint.stiffness_nm_rad, bent_rad + sign * joint.rest_rad)
        for joint, sign in signs.items()
        if joint.stiffness_nm_rad > 0.0
    ]
    stiffness_nm_rad = sum(stiffness for stiffness, _ in springs)
    preload_nm = sum(stiffness * rest_rad for stiffness, rest_rad in springs)
    return Passive(
        stiffness_nm_rad,
        preload_nm / stiffness_nm_rad if springs else 0.0,
        sum(max(joint.damping_nm_s_rad, 0.0) for joint in signs),
        sum(max(joint.friction_nm, 0.0) for joint in signs),
    )
