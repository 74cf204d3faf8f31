"""The segments that a joint carries, as one rigid body, with every joint at its reference."""

from cmath import rect
from typing import NamedTuple

from protocol.robot.hardware import GRAVITY_M_S2
from protocol.robot.scenario import Scenario
from protocol.robot.structure import GROUND


class CarriedLoad(NamedTuple):
    """The moments of the mass about the joint."""

    moment_kg_m: complex
    """The real axis points up, and the imaginary one forward."""
    inertia_kg_m2: float

    @property
    def mgh_nm(self) -> float:
        """The torque of its weight when it is horizontal."""
        return GRAVITY_M_S2 * abs(self.moment_kg_m)


def carried_load(scenario: Scenario, board: int) -> CarriedLoad:
    """Return the load of a board's joint, without modules."""
    angles_rad, moment_kg_m, inertia_kg_m2 = {GROUND: 0.0}, 0j, 0.0
    tips_m: dict[int, complex] = {}
    for index in scenario.built_in:  # A parent precedes its children.
        each, parent = scenario.boards[index], scenario.structure.parents[index]
        below_rad = angles_rad[parent] if each.controls == "joint-angle" else 0.0
        angles_rad[index] = below_rad + each.reference_rad
        if index == board or parent in tips_m:
            link, start_m, axis = each.link, tips_m.get(parent, 0j), rect(1.0, angles_rad[index])
            com_m = start_m + axis * complex(link.com_m, link.com_forward_m)
            moment_kg_m += link.mass_kg * com_m
            inertia_kg_m2 += link.inertia_kg_m2 + link.mass_kg * abs(com_m) ** 2
            tips_m[index] = start_m + axis * link.length_m
    return CarriedLoad(moment_kg_m, inertia_kg_m2)
