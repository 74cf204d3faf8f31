"""The 3D body of a robot with two legs, and the order of its boards.

    0 left_ankle   1 left_knee   2 left_hip        one chain, one IMU, one election
    3 right_ankle  4 right_knee  5 right_hip       the same
    6 and above    holders of roll and yaw joints  no links and no election

The body is described in its reference pose: x points forward, y to the left and z up, the soles
are flat at z = 0, and every joint angle is 0. A positive angle turns the upper side of a hinge
about its axis, so a pitch joint with the axis +y leans forward, as in the planar body.
"""

from collections.abc import Iterator
from math import fabs
from typing import Annotated

from msgspec import Meta, Struct

from protocol.robot.added_keys import ADDED
from protocol.robot.hardware import FootSpec, Length, Mass, Offset
from protocol.robot.settings import Name
from protocol.robot.structure import GROUND, Adjacency

SIDES = ("left", "right")
PITCH_JOINTS = ("ankle", "knee", "hip")
SEGMENTS = ("shank", "thigh", "trunk")
"""The segment above each pitch joint. Each leg's `trunk` is half of the upper body."""
LEGS = (range(3), range(3, 6))
"""The boards of each leg, from the ground up."""
ANKLES = (0, 3)
KNEES = (1, 4)
CHAIN_JOINTS = tuple(f"{side}_{joint}" for side in SIDES for joint in PITCH_JOINTS)
CHAIN_PARENTS = (GROUND, 0, 1, GROUND, 3, 4)
HINGES_MAX = 9
"""Hinges per leg."""
UNIT_TOLERANCE = 1e-9
SPEED_MAX_M_S = 1.0
SIDEWAYS_GAIN, SIDEWAYS_KD_S = 1.5, 0.15
SIDEWAYS_GAIN_MAX = 100.0

Vector = tuple[Offset, Offset, Offset]
_Moment = Annotated[float, Meta(ge=-1e12, le=1e12)]
Inertia = tuple[_Moment, _Moment, _Moment, _Moment, _Moment, _Moment]
"""The elements xx, yy, zz, xy, xz and yz of an inertia tensor about the centre of mass."""


class RigidPart(Struct, frozen=True, forbid_unknown_fields=True):
    """A rigid body in the reference pose."""

    mass_kg: Mass
    com_m: Vector
    inertia_kg_m2: Inertia


class Hinge(Struct, frozen=True, forbid_unknown_fields=True):
    """A joint of a leg. It is rigid if no board has its name."""

    joint: Name
    anchor_m: Vector
    axis: Vector
    """A unit vector."""
    part: RigidPart | None
    """The body between this hinge and the next one down; None if that has no mass."""


class Leg(Struct, frozen=True, forbid_unknown_fields=True):
    """The hinges of one leg from the trunk down, and its sole.

    The part of the last hinge is the foot. The sole's length is that of the ankle's board.
    """

    hinges: Annotated[tuple[Hinge, ...], Meta(min_length=3, max_length=HINGES_MAX)]
    sole_left_m: Offset
    """The y coordinate of the middle of the sole."""
    sole_width_m: Length

    def hinge(self, joint: str) -> Hinge:
        """Return the hinge of a joint of this leg."""
        return next(hinge for hinge in self.hinges if hinge.joint == joint)


class Biped(Struct, frozen=True, forbid_unknown_fields=True):
    """A rigid upper body on two legs."""

    trunk: RigidPart
    legs: tuple[Leg, Leg]
    """The left leg and the right leg."""
    initial_left_m_s: Annotated[float, Meta(ge=-SPEED_MAX_M_S, le=SPEED_MAX_M_S)] = 0.0
    """The velocity of the whole body to the left at the start."""
    sideways_gain: Annotated[float, Meta(ge=0, le=SIDEWAYS_GAIN_MAX), ADDED] = SIDEWAYS_GAIN
    sideways_kd_s: Annotated[float, Meta(ge=0, le=SIDEWAYS_GAIN_MAX), ADDED] = SIDEWAYS_KD_S
    """The knees' feedback of the roll and of its rate, in m g h (`sideways`)."""

    @property
    def parts(self) -> list[RigidPart]:
        """The trunk and the parts of both legs."""
        return [
            self.trunk,
            *(hinge.part for leg in self.legs for hinge in leg.hinges if hinge.part),
        ]


class BipedGeometry(Struct, frozen=True):
    """A body with the further dimensions that a drawing needs."""

    body: Biped
    joints: list[str]
    """The names of the boards."""
    soles: list[FootSpec]
    """The left sole and the right sole."""
    trunk_m: float
    """The length of the trunk."""


def with_ankle_link(adjacency: Adjacency) -> Adjacency:
    """Return the neighbours of each board with a cable between the two ankles."""
    partners = dict(zip(ANKLES, reversed(ANKLES), strict=True))
    return tuple(
        tuple(sorted((*others, partners[board]))) if board in partners else others
        for board, others in enumerate(adjacency)
    )


def shape_conflicts(body: Biped, joints: list[str], parents: tuple[int, ...]) -> Iterator[str]:
    """Yield each mismatch between a body and its boards, as `path: reason`."""
    holders = len(joints) - len(CHAIN_JOINTS)
    if tuple(joints[:6]) != CHAIN_JOINTS or parents != CHAIN_PARENTS + (GROUND,) * holders:
        yield f"board: two legs need the chains {', '.join(CHAIN_JOINTS)}, and then the holders"
        return
    names = [hinge.joint for leg in body.legs for hinge in leg.hinges]
    if len(set(names)) < len(names) or not set(joints) <= set(names):
        yield "body: each board needs exactly one hinge with its name"
    for side, leg in zip(SIDES, body.legs, strict=True):
        pitch = [f"{side}_{joint}" for joint in reversed(PITCH_JOINTS)]
        if [hinge.joint for hinge in leg.hinges if hinge.joint in CHAIN_JOINTS] != pitch:
            yield f"body.{side}: expected the hinges {', '.join(pitch)}, in this order"
        if leg.hinges[-1].part is None:
            yield f"body.{side}: the last hinge carries the foot, so it needs a mass"
        for hinge in leg.hinges:
            x, y, z = hinge.axis
            if fabs(x * x + y * y + z * z - 1.0) > UNIT_TOLERANCE:
                yield f"body.{side}: the axis of {hinge.joint} is not a unit vector"
    if not all(is_physical(part.inertia_kg_m2) for part in body.parts):
        yield "body: an inertia tensor is not that of a rigid body"


def is_physical(inertia: Inertia) -> bool:
    """Return whether the principal moments are positive and satisfy the triangle inequality.

    That holds if the second moment of the mass, tr(I)/2 - I, is positive definite.
    """
    xx, yy, zz, xy, xz, yz = inertia
    half = 0.5 * (xx + yy + zz)
    a, b, c = half - xx, half - yy, half - zz
    determinant = a * (b * c - yz * yz) - xy * (xy * c + yz * xz) - xz * (xy * yz + b * xz)
    return a > 0.0 and a * b > xy * xy and determinant > 0.0
