"""Forward kinematics of a body with two legs, for display. It needs no physics engine.

Each part has a `Placement`: the rigid motion that takes it from the reference pose. The trunk's is
recorded. A positive joint angle turns the upper side of a hinge, so the part below a hinge has the
placement of the part above it, combined with a rotation by minus the angle.
"""

from collections.abc import Sequence
from math import cos, isfinite, nan, sin
from typing import NamedTuple, Self

from plant_server.body.stance import SoleContact, TrunkState
from protocol.robot.biped import (
    CHAIN_JOINTS,
    LEGS,
    PITCH_JOINTS,
    SEGMENTS,
    SIDES,
    BipedGeometry,
    Hinge,
)

Point = tuple[float, float, float]
"""Forward, left and up, in metres."""
Quaternion = tuple[float, float, float, float]
"""w, x, y and z."""


class Placement(NamedTuple):
    """A rotation about the origin, followed by a translation."""

    rotation: Quaternion = (1.0, 0.0, 0.0, 0.0)
    translation_m: Point = (0.0, 0.0, 0.0)

    @classmethod
    def of_trunk(cls, trunk: TrunkState) -> Self:
        """Return the recorded placement of the trunk."""
        rotation = trunk.quaternion_w, trunk.quaternion_x, trunk.quaternion_y, trunk.quaternion_z
        return cls(rotation, (trunk.x_m, trunk.y_m, trunk.z_m))

    def apply(self, point_m: Point) -> Point:
        """Return the position of a point that is given in the reference pose."""
        w, x, y, z = self.rotation
        turned = _product(_product(self.rotation, (0.0, *point_m)), (w, -x, -y, -z))
        forward_m, left_m, up_m = self.translation_m
        return turned[1] + forward_m, turned[2] + left_m, turned[3] + up_m

    def below(self, hinge: Hinge, angle_rad: float) -> Placement:
        """Return the placement of the part below a hinge, given this one of the part above."""
        half_rad = -0.5 * angle_rad if isfinite(angle_rad) else nan
        x, y, z = (sin(half_rad) * value for value in hinge.axis)
        rotation = _product(self.rotation, (cos(half_rad), x, y, z))
        anchor_m, turned_m = self.apply(hinge.anchor_m), Placement(rotation).apply(hinge.anchor_m)
        forward_m, left_m, up_m = (a - b for a, b in zip(anchor_m, turned_m, strict=True))
        return Placement(rotation, (forward_m, left_m, up_m))


class BipedPose(NamedTuple):
    """The points from which a body with two legs is drawn."""

    trunk: Placement
    parts: dict[str, Placement]
    """The placement of the part below each hinge, by joint."""
    hinges_m: dict[str, Point]
    """The anchor of each hinge, by joint."""
    pelvis_m: Point
    """The point between the hips."""
    top_m: Point
    """The upper end of the trunk."""
    soles_m: list[list[Point]]
    """The corners of each sole: left heel, left toe, right toe and right heel."""
    feet_m: list[Point]
    """The point of each sole's middle line that lies below the ankle in the reference pose."""

    @property
    def segments_m(self) -> list[tuple[Point, Point]]:
        """The ends of each board's segment in the two chains. Both trunks end at the top."""
        lines: list[tuple[Point, Point]] = []
        for boards in LEGS:
            points_m = [self.hinges_m[CHAIN_JOINTS[board]] for board in boards]
            lines += zip(points_m, [*points_m[1:], self.top_m], strict=True)
        return lines

    @property
    def lines_m(self) -> list[tuple[str, Point, Point]]:
        """A stick figure: the segment's name and both ends of each line. The pelvis is `trunk`."""
        lines = []
        for side, foot_m in zip(SIDES, self.feet_m, strict=True):
            points_m = [foot_m, *(self.hinges_m[f"{side}_{joint}"] for joint in PITCH_JOINTS)]
            names = [f"{side}_{segment}" for segment in ("foot", *SEGMENTS[:-1])]
            lines += [*zip(names, points_m, points_m[1:], strict=False)]
        hips_m = [self.hinges_m[CHAIN_JOINTS[boards[-1]]] for boards in LEGS]
        ends_m = [*hips_m, self.top_m]
        return [*lines, *((SEGMENTS[-1], self.pelvis_m, end_m) for end_m in ends_m)]

    def cop_m(self, leg: int, contact: SoleContact) -> Point | None:
        """Return a foot's centre of pressure on the floor; None without contact."""
        x_m, y_m, _ = self.feet_m[leg]
        return (x_m + contact.cop_m, y_m + contact.cop_left_m, 0.0) if contact.force_n > 0 else None


def biped_pose(
    geometry: BipedGeometry,
    angles_rad: Sequence[float] | None = None,
    trunk: TrunkState | None = None,
) -> BipedPose:
    """Return the pose for the angles of all boards, by default the reference pose."""
    angles = {} if angles_rad is None else dict(zip(geometry.joints, angles_rad, strict=True))
    top = Placement() if trunk is None else Placement.of_trunk(trunk)
    parts, hinges_m, soles_m, feet_m, hips_m = {}, {}, [], [], []
    for leg, sole, boards in zip(geometry.body.legs, geometry.soles, LEGS, strict=True):
        part = top
        for hinge in leg.hinges:
            hinges_m[hinge.joint] = part.apply(hinge.anchor_m)
            part = parts[hinge.joint] = part.below(hinge, angles.get(hinge.joint, 0.0))
        ankle, _, hip = (leg.hinge(CHAIN_JOINTS[board]) for board in boards)
        x_m, y_m, half_m = ankle.anchor_m[0], leg.sole_left_m, 0.5 * leg.sole_width_m
        heel_m, toe_m = x_m - sole.behind_m, x_m + sole.ahead_m
        corners = (heel_m, half_m), (toe_m, half_m), (toe_m, -half_m), (heel_m, -half_m)
        soles_m.append([part.apply((x, y_m + y, 0.0)) for x, y in corners])
        feet_m.append(part.apply((x_m, y_m, 0.0)))
        hips_m.append(hip.anchor_m)
    x_m, y_m, z_m = (0.5 * (left + right) for left, right in zip(*hips_m, strict=True))
    pelvis_m, top_m = top.apply((x_m, y_m, z_m)), top.apply((x_m, y_m, z_m + geometry.trunk_m))
    return BipedPose(top, parts, hinges_m, pelvis_m, top_m, soles_m, feet_m)


def _product(first: Quaternion, second: Quaternion) -> Quaternion:
    (a, b, c, d), (w, x, y, z) = first, second
    return (
        a * w - b * x - c * y - d * z,
        a * x + b * w + c * z - d * y,
        a * y - b * z + c * w + d * x,
        a * z + b * y - c * x + d * w,
    )
