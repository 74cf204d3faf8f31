"""The sole of an imported robot: from its feet's shapes, or else from its size."""

from collections.abc import Iterable
from itertools import pairwise
from math import atan2, cos, degrees, hypot, radians, sin
from typing import NamedTuple

from decmesh.bodies.robot_import.chain import SagittalChain
from decmesh.bodies.robot_import.contacts import FLAT_M, MESH_FLAT_M
from decmesh.bodies.robot_import.model import ModelBody, Place
from protocol.robot.hardware import FootSpec
from protocol.robot.scenario import Scenario
from protocol.robot.sole import plausible_sole

EXTENT_MIN_M = 0.001
"""A sole must reach at least this far to both sides of the ankle."""
PITCH_MAX_RAD = radians(75.0)
"""A steeper edge of a foot is not taken for its sole."""
KNEE_AND_HIP = 2
"""A leg with this many joints stands on its shin, which must not be laid flat."""


class Sole(NamedTuple):
    """A sole and its origin."""

    extent: FootSpec
    note: str
    """An import note that gives the extent and its origin."""


def sole_of(chain: SagittalChain, scenario: Scenario) -> Sole:
    """Return the model's sole if a robot can stand on it, else the plausible one."""
    pitch_rad = foot_pitch_rad(chain)
    measured = measured_sole(chain, pitch_rad)
    if measured is not None and _supports(measured):
        shapes = "meshes" if any(body.has_mesh for body in chain.feet) else "collision shapes"
        note = f"sole from the {shapes} of the feet: {extent_text(measured)}"
        if pitch_rad:
            note += (
                f"; the toes were {'raised' if pitch_rad > 0.0 else 'lowered'} by"
                f" {abs(degrees(pitch_rad)):.1f}° to lay the feet flat"
            )
        return Sole(measured, note)
    plausible = plausible_sole(scenario.boards)
    reason = (
        "the feet have no usable collision shapes or meshes"
        if measured is None
        else f"the model's sole ({extent_text(measured)}) does not extend to both sides of the"
        " joint"
    )
    return Sole(plausible, f"sole assumed from the body's size: {extent_text(plausible)}; {reason}")


def foot_pitch_rad(chain: SagittalChain) -> float:
    """Return how far the toes point down in the file's zero pose.

    It is zero unless the foot cannot stand in that pose, but can on the longest edge of its
    underside.
    """
    edges = [
        (end.forward_m - start.forward_m, start.up_m - end.up_m)
        for start, end in pairwise(_underside(_points(chain)))
    ]
    leg_joints = sum(
        len(segment.joints) == len(chain.segments[0].joints) for segment in chain.segments
    )
    if not edges or leg_joints == KNEE_AND_HIP or _supports(measured_sole(chain, 0.0)):
        return 0.0
    ahead_m, down_m = max(edges, key=lambda edge: hypot(*edge))
    pitch_rad = atan2(down_m, ahead_m)
    is_plausible = abs(pitch_rad) <= PITCH_MAX_RAD
    return pitch_rad if is_plausible and _supports(measured_sole(chain, pitch_rad)) else 0.0


def with_flat_feet(chain: SagittalChain) -> SagittalChain:
    """Return the chain with the lowest joint's stops and spring as they are on flat feet."""
    (lowest, *others), pitch_rad = chain.segments, foot_pitch_rad(chain)
    stops_rad, passive = lowest.stops_rad, lowest.passive
    turned = lowest._replace(
        stops_rad=stops_rad and (stops_rad[0] - pitch_rad, stops_rad[1] - pitch_rad),
        passive=passive._replace(rest_rad=passive.rest_rad - pitch_rad),
    )
    return chain._replace(segments=(turned, *others))


def sole_thickness_m(feet: Iterable[ModelBody]) -> float:
    """Return how far above the lowest point of the feet a point of the sole may be."""
    return MESH_FLAT_M if any(body.has_mesh for body in feet) else FLAT_M


def _points(chain: SagittalChain) -> list[Place]:
    """Return the feet's contact points, relative to the lowest joint."""
    ankle = chain.segments[0].joints[0].place
    return [
        Place(point.forward_m - ankle.forward_m, point.up_m - ankle.up_m)
        for body in chain.feet
        for point in body.contacts
    ]


def _underside(points: Iterable[Place]) -> list[Place]:
    """Return the lower convex hull from heel to toes (Andrew's monotone chain)."""
    hull: list[Place] = []
    for x, y in sorted({(round(x, 6), round(y, 6)) for x, y in points}):
        while len(hull) > 1:
            (x0, y0), (x1, y1) = hull[-2:]
            if (x1 - x0) * (y - y0) > (y1 - y0) * (x - x0):
                break
            hull.pop()
        hull.append(Place(x, y))
    return hull


def measured_sole(chain: SagittalChain, pitch_rad: float) -> FootSpec | None:
    """Return the extent of the lowest points after the toes are raised by `pitch_rad`."""
    c, s = cos(pitch_rad), sin(pitch_rad)
    points = [Place(x * c - y * s, x * s + y * c) for x, y in _points(chain)]
    if not points:
        return None
    top_m = min(point.up_m for point in points) + sole_thickness_m(chain.feet)
    along_m = [point.forward_m for point in points if point.up_m <= top_m]
    # Adding 0.0 turns a negative zero into zero.
    return FootSpec(round(max(along_m), 4) + 0.0, round(-min(along_m), 4) + 0.0)


def _supports(sole: FootSpec | None) -> bool:
    return sole is not None and min(sole.ahead_m, sole.behind_m) >= EXTENT_MIN_M


def extent_text(sole: FootSpec) -> str:
    """Describe a sole for a note."""
    return f"{sole.ahead_m:g} m ahead, {sole.behind_m:g} m behind"
