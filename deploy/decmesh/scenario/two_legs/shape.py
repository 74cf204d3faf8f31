"""The 3D body of a scenario with two legs: written in `[body]`, or derived from the boards.

In both cases the boards' segment tables decide the mass, the centre of mass and the pitch inertia
of shank, thigh and trunk, as they do with one leg. Written parts are scaled and shifted to agree
with them, so an override such as `board.hip.link.mass_kg` changes the body too.
"""

from collections.abc import Sequence
from itertools import pairwise
from math import sqrt
from typing import NamedTuple

from msgspec.structs import replace

from decmesh.scenario.schema.body_tables import BodyTable, HingeTable, PartTable
from decmesh.scenario.ticks import ResolutionError
from protocol.arithmetic.functions import ordered_sum
from protocol.robot.biped import (
    LEGS,
    PITCH_JOINTS,
    SIDES,
    Biped,
    Hinge,
    Leg,
    RigidPart,
    Vector,
    is_physical,
)
from protocol.robot.hardware import FootSpec, Segment

STANCE_PER_LEG_LENGTH, ANKLE_PER_LEG_LENGTH = 0.2, 0.05
WIDTH_PER_SOLE_LENGTH = 0.4
FOOT_MASS_SHARE = 0.0145
"""One foot, as a fraction of the body's mass (Winter)."""
LIMB_TWIST_SHARE, TRUNK_TWIST_SHARE = 0.1, 0.3
"""The inertia about a segment's long axis, as a fraction of its pitch inertia."""
LENGTH_TOLERANCE = 0.02
ROUNDING = 1e-12
"""Values that agree to this fraction are kept as written, so a saved body resolves exactly."""
FORWARD, LEFT, UP = (1.0, 0.0, 0.0), (0.0, 1.0, 0.0), (0.0, 0.0, 1.0)


class PlanarMass(NamedTuple):
    """Mass properties in the sagittal plane."""

    mass_kg: float
    x_m: float
    z_m: float
    inertia_kg_m2: float
    """About the centre of mass."""


def biped_of(table: BodyTable, segments: Sequence[Segment], sole: FootSpec) -> Biped:
    """Return the body for the segments of the six chain boards. Raises `ResolutionError`."""
    width_m = table.sole_width_m or WIDTH_PER_SOLE_LENGTH * (sole.ahead_m + sole.behind_m)
    if table.trunk is None:
        return _derived(table, segments, sole, width_m)
    right = [_hinge(hinge, "right") for hinge in table.right]
    sides = (
        [_hinge(hinge, "left") for hinge in table.left],
        right or [_mirrored(_hinge(hinge, "right")) for hinge in table.left],
    )
    legs = []
    for side, hinges, sign in zip(SIDES, sides, (1.0, -1.0), strict=True):
        _check_hinges(side, hinges)
        stance_m = table.stance_width_m
        left_m = hinges[-1].anchor_m[1] if stance_m is None else sign * 0.5 * stance_m
        legs.append(Leg(tuple(hinges), left_m, width_m))
    trunk = _part(table.trunk, "body.trunk")
    return _fitted(_assembled(table, trunk, legs), segments)


def combined(masses: Sequence[PlanarMass]) -> PlanarMass:
    """Return the rigid union of planar masses."""
    mass_kg = ordered_sum(m.mass_kg for m in masses)
    x_m = ordered_sum(m.mass_kg * m.x_m for m in masses) / mass_kg
    z_m = ordered_sum(m.mass_kg * m.z_m for m in masses) / mass_kg
    inertia_kg_m2 = ordered_sum(
        m.inertia_kg_m2
        + m.mass_kg * ((m.x_m - x_m) * (m.x_m - x_m) + (m.z_m - z_m) * (m.z_m - z_m))
        for m in masses
    )
    return PlanarMass(mass_kg, x_m, z_m, inertia_kg_m2)


def _placed(segment: Segment, joint_m: Vector) -> PlanarMass:
    x_m, z_m = joint_m[0] + segment.com_forward_m, joint_m[2] + segment.com_m
    return PlanarMass(segment.mass_kg, x_m, z_m, segment.inertia_kg_m2)


def _derived(
    table: BodyTable, segments: Sequence[Segment], sole: FootSpec, width_m: float
) -> Biped:
    """Return a body with the joints of a human leg, whose hip and ankle axes intersect."""
    length_m = segments[0].length_m + segments[1].length_m
    half_m = 0.5 * (table.stance_width_m or STANCE_PER_LEG_LENGTH * length_m)
    ankle_m = ANKLE_PER_LEG_LENGTH * length_m
    foot_kg = FOOT_MASS_SHARE * ordered_sum(segment.mass_kg for segment in segments)
    legs, halves = [], []
    for side, boards, y_m in zip(SIDES, LEGS, (half_m, -half_m), strict=True):
        shank, thigh, trunk = (segments[i] for i in boards)
        ankle, knee = (0.0, y_m, ankle_m), (0.0, y_m, ankle_m + shank.length_m)
        hip = 0.0, y_m, ankle_m + length_m
        hinges = (
            Hinge(f"{side}_hip_yaw", hip, UP, None),
            Hinge(f"{side}_hip_roll", hip, FORWARD, None),
            Hinge(f"{side}_hip", hip, LEFT, _rod(_placed(thigh, knee), y_m, LIMB_TWIST_SHARE)),
            Hinge(f"{side}_knee", knee, LEFT, _rod(_placed(shank, ankle), y_m, LIMB_TWIST_SHARE)),
            Hinge(f"{side}_ankle", ankle, LEFT, None),
            Hinge(f"{side}_ankle_roll", ankle, FORWARD, _foot(foot_kg, ankle, sole, width_m)),
        )
        legs.append(Leg(hinges, y_m, width_m))
        halves.append(_placed(trunk, hip))
    upper = _rod(combined(halves), 0.0, TRUNK_TWIST_SHARE)
    return _assembled(table, upper, legs)


def _assembled(table: BodyTable, trunk: RigidPart, legs: list[Leg]) -> Biped:
    gains = table.sideways_gain, table.sideways_kd_s
    return Biped(trunk, (legs[0], legs[1]), table.initial_left_m_s, *gains)


def _rod(mass: PlanarMass, y_m: float, twist_share: float) -> RigidPart:
    pitch = mass.inertia_kg_m2
    inertia = pitch, pitch, twist_share * pitch, 0.0, 0.0, 0.0
    return RigidPart(mass.mass_kg, (mass.x_m, y_m, mass.z_m), inertia)


def _foot(mass_kg: float, ankle_m: Vector, sole: FootSpec, width_m: float) -> RigidPart:
    """Return a box between the sole and the ankle."""
    x, y, z = (mass_kg * m * m / 12.0 for m in (sole.ahead_m + sole.behind_m, width_m, ankle_m[2]))
    com_m = 0.5 * (sole.ahead_m - sole.behind_m), ankle_m[1], 0.5 * ankle_m[2]
    return RigidPart(mass_kg, com_m, (y + z, x + z, x + y, 0.0, 0.0, 0.0))


def _part(table: PartTable, path: str) -> RigidPart:
    xx, yy, zz, xy, xz, yz = map(float, table.inertia_kg_m2)
    if not is_physical(inertia := (xx, yy, zz, xy, xz, yz)):
        raise ResolutionError(
            f"{path}.inertia_kg_m2: {table.inertia_kg_m2} is not the tensor of a rigid body; each"
            " principal moment must be positive and less than the sum of the other two"
        )
    return RigidPart(float(table.mass_kg), _vector(table.com_m), inertia)


def _vector(values: Sequence[float], divisor: float = 1.0) -> Vector:
    return values[0] / divisor, values[1] / divisor, values[2] / divisor


def _hinge(table: HingeTable, side: str) -> Hinge:
    part = None if table.part is None else _part(table.part, f"body.{side}.{table.joint}.part")
    length = sqrt(ordered_sum(value * value for value in table.axis))
    axis = _vector(table.axis, 1.0 if abs(length - 1.0) < ROUNDING else length)
    return Hinge(f"{side}_{table.joint}", _vector(table.anchor_m), axis, part)


def _mirrored(hinge: Hinge) -> Hinge:
    """Reflect a hinge in the sagittal plane. Its axis keeps the signs of x and z."""
    (x, y, z), (about_x, about_y, about_z), part = hinge.anchor_m, hinge.axis, hinge.part
    if part is not None:
        (com_x, com_y, com_z), (xx, yy, zz, xy, xz, yz) = part.com_m, part.inertia_kg_m2
        part = RigidPart(part.mass_kg, (com_x, -com_y, com_z), (xx, yy, zz, -xy, xz, -yz))
    sign = -1.0 if hinge.joint.partition("_")[2] in PITCH_JOINTS else 1.0
    axis = sign * about_x, -sign * about_y, sign * about_z
    return Hinge(hinge.joint, (x, -y, z), axis, part)


def _check_hinges(side: str, hinges: Sequence[Hinge]) -> None:
    names = [hinge.joint.removeprefix(f"{side}_") for hinge in hinges]
    pitch = [name for name in names if name in PITCH_JOINTS]
    if len(set(names)) < len(names) or pitch != [*reversed(PITCH_JOINTS)]:
        raise ResolutionError(
            f"body.{side}: the hinges are {', '.join(names)}; list each joint once from the trunk"
            " down, including hip, knee and ankle"
        )
    for name, hinge in zip(names, hinges, strict=True):
        if name in PITCH_JOINTS and hinge.axis[1] <= 0.0:
            raise ResolutionError(
                f"body.{side}.{name}.axis: a pitch axis must point to the left; use e.g. [0, 1, 0]"
            )


def _fitted(body: Biped, segments: Sequence[Segment]) -> Biped:
    """Make the parts of each segment agree with its boards.

    If the boards of both sides have equal segments, the written differences between the sides stay.
    """
    places = [
        [leg.hinges.index(leg.hinge(f"{side}_{joint}")) for joint in PITCH_JOINTS] + [0]
        for side, leg in zip(SIDES, body.legs, strict=True)
    ]
    joints_m = [
        _middle(*(leg.hinges[at[role]].anchor_m for leg, at in zip(body.legs, places, strict=True)))
        for role in range(len(PITCH_JOINTS))
    ]
    _check_lengths(joints_m, segments)
    hinges, trunk = [list(leg.hinges) for leg in body.legs], body.trunk
    for role, joint_m in enumerate(joints_m):
        rows = [(k, i) for k, at in enumerate(places) for i in range(at[role + 1], at[role])]
        parts = {(k, i): part for k, i in rows if (part := hinges[k][i].part)}
        wanted = [_placed(segments[boards[role]], joint_m) for boards in LEGS]
        is_trunk, name = role == len(PITCH_JOINTS) - 1, PITCH_JOINTS[role]
        given = [*parts.values(), *[trunk] * is_trunk]
        if {k for k, _ in parts} != {0, 1} and not is_trunk:
            raise ResolutionError(f"body: the segment above {name} has no mass; add a part")
        for (k, i), part in parts.items():
            if is_trunk or wanted[0] == wanted[1]:
                fitted = _fitted_part(part, given, combined(wanted), name)
            else:
                own = [other for (leg, _), other in parts.items() if leg == k]
                fitted = _fitted_part(part, own, wanted[k], f"{SIDES[k]}_{name}")
            hinges[k][i] = replace(hinges[k][i], part=fitted)
        if is_trunk:
            trunk = _fitted_part(trunk, given, combined(wanted), name)
    left, right = (replace(leg, hinges=tuple(h)) for leg, h in zip(body.legs, hinges, strict=True))
    return replace(body, trunk=trunk, legs=(left, right))


def _middle(left: Vector, right: Vector) -> Vector:
    return _vector([a + b for a, b in zip(left, right, strict=True)], 2.0)


def _check_lengths(joints_m: Sequence[Vector], segments: Sequence[Segment]) -> None:
    for joint, (lower, upper), segment in zip(
        PITCH_JOINTS, pairwise(joints_m), segments, strict=False
    ):
        ahead_m, above_m = upper[0] - lower[0], upper[2] - lower[2]
        if max(abs(ahead_m), abs(above_m - segment.length_m)) > LENGTH_TOLERANCE * segment.length_m:
            raise ResolutionError(
                f"board.{joint}.link.length_m: {segment.length_m:g} m disagrees with the hinges in"
                f" [body], where the next joint is {above_m:.4g} m above and {ahead_m:.2g} m ahead;"
                " change both, or set body.legs=1"
            )


def _fitted_part(
    part: RigidPart, given: Sequence[RigidPart], wanted: PlanarMass, joint: str
) -> RigidPart:
    """Return one of the `given` parts after they have been adjusted together."""
    whole = combined(
        [PlanarMass(p.mass_kg, p.com_m[0], p.com_m[2], p.inertia_kg_m2[1]) for p in given]
    )
    sizes = wanted.mass_kg, wanted.z_m, wanted.z_m, wanted.inertia_kg_m2
    if all(abs(a - b) <= ROUNDING * abs(s) for a, b, s in zip(whole, wanted, sizes, strict=True)):
        return part
    own_kg_m2 = ordered_sum(p.inertia_kg_m2[1] for p in given)
    mass_factor = wanted.mass_kg / whole.mass_kg
    spread_kg_m2 = mass_factor * (whole.inertia_kg_m2 - own_kg_m2)
    factor = (wanted.inertia_kg_m2 - spread_kg_m2) / own_kg_m2
    if factor <= 0.0:
        raise ResolutionError(
            f"board.{joint}.link.inertia_kg_m2: {wanted.inertia_kg_m2:.4g} is too small for the"
            f" parts in [body] with this mass; use more than {spread_kg_m2:.4g}"
        )
    (x_m, y_m, z_m), (xx, yy, zz, xy, xz, yz) = part.com_m, part.inertia_kg_m2
    return RigidPart(
        mass_factor * part.mass_kg,
        (x_m + wanted.x_m - whole.x_m, y_m, z_m + wanted.z_m - whole.z_m),
        (factor * xx, factor * yy, factor * zz, factor * xy, factor * xz, factor * yz),
    )
