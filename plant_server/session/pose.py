"""Where a body is in space: forward and up, from where its ankle was at first."""

from math import cos, sin

from plant_server.body.interface import SimulatedBody
from protocol.robot.structure import GROUND

Point = tuple[float, float]


def segments_m(body: SimulatedBody) -> list[tuple[Point, Point]]:
    """Each link, from its joint to its end."""
    found: list[tuple[Point, Point]] = []
    parents, foot = body.chain.structure.parents, body.foot
    ankle = (body.support.translation_m, 0.0) if foot is None else (foot.forward_m, foot.up_m)
    for link, parent, orientation_rad in zip(
        body.chain.links, parents, body.orientations_rad(), strict=True
    ):
        start = ankle if parent == GROUND else found[parent][1]
        end = (
            start[0] + link.length_m * sin(orientation_rad),
            start[1] + link.length_m * cos(orientation_rad),
        )
        found.append((start, end))
    return found


def com_m(body: SimulatedBody) -> Point:
    """The centre of mass."""
    forward_m = up_m = mass_kg = 0.0
    for link, ((x_m, y_m), _), orientation_rad in zip(
        body.chain.links, segments_m(body), body.orientations_rad(), strict=True
    ):
        forward_m += link.mass_kg * (x_m + link.com_m * sin(orientation_rad))
        up_m += link.mass_kg * (y_m + link.com_m * cos(orientation_rad))
        if link.com_forward_m != 0.0:
            forward_m += link.mass_kg * link.com_forward_m * cos(orientation_rad)
            up_m -= link.mass_kg * link.com_forward_m * sin(orientation_rad)
        mass_kg += link.mass_kg
    return forward_m / mass_kg, up_m / mass_kg
