"""The body's pose for display, as (forward, up) from the ankle's initial position.

With two legs, the origin lies on the floor.
"""

from math import cos, sin

from plant_server.body.biped_kinematics import biped_pose
from plant_server.body.interface import SimulatedBody
from protocol.robot.biped import BipedGeometry
from protocol.robot.structure import GROUND

Point = tuple[float, float]


def segments_m(body: SimulatedBody) -> list[tuple[Point, Point]]:
    """Return the position of each segment's joint and end."""
    lines: list[tuple[Point, Point]] = []
    parents, foot = body.chain.structure.parents, body.foot
    ankle = (body.support.translation_m, 0.0) if foot is None else (foot.forward_m, foot.up_m)
    for segment, parent, orientation_rad in zip(
        body.chain.segments, parents, body.orientations_rad(), strict=True
    ):
        start = ankle if parent == GROUND else lines[parent][1]
        end = (
            start[0] + segment.length_m * sin(orientation_rad),
            start[1] + segment.length_m * cos(orientation_rad),
        )
        lines.append((start, end))
    return lines


def side_view_m(geometry: BipedGeometry, body: SimulatedBody) -> list[tuple[Point, Point]]:
    """Return `segments_m` for two legs, seen from the side. A holder's segment has no length."""
    assert body.stance is not None
    pose = biped_pose(geometry, body.angles_rad, body.stance.trunk)
    lines = pose.segments_m
    lines += [
        (pose.hinges_m[joint], pose.hinges_m[joint]) for joint in geometry.joints[len(lines) :]
    ]
    return [((start[0], start[2]), (end[0], end[2])) for start, end in lines]


def com_m(body: SimulatedBody) -> Point:
    """Return the position of the centre of mass."""
    if body.stance is not None:
        return body.stance.trunk.com_x_m, body.stance.trunk.com_z_m
    forward_m = up_m = mass_kg = 0.0
    for segment, ((x_m, y_m), _), orientation_rad in zip(
        body.chain.segments, segments_m(body), body.orientations_rad(), strict=True
    ):
        forward_m += segment.mass_kg * (x_m + segment.com_m * sin(orientation_rad))
        up_m += segment.mass_kg * (y_m + segment.com_m * cos(orientation_rad))
        if segment.com_forward_m != 0.0:
            forward_m += segment.mass_kg * segment.com_forward_m * cos(orientation_rad)
            up_m -= segment.mass_kg * segment.com_forward_m * sin(orientation_rad)
        mass_kg += segment.mass_kg
    return forward_m / mass_kg, up_m / mass_kg
