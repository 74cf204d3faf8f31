"""Reduce a robot to a chain of segments in its sagittal plane, from the ground up.

1. The joints of the chain move; all others are locked in the file's zero pose. Bodies that cannot
   move relative to each other form one segment.
2. Parallel legs are merged. Coincident joints become one joint with the combined torque, and the
   masses and inertias that they carry are added.
3. The bodies below the lowest joint are the feet, which stand on the ground.
4. A segment runs from its joint to the next joint. The last segment runs through its centre of
   mass, which is at half its length. A joint angle is zero when its two segments are aligned.
"""

from collections.abc import Iterator, Sequence
from math import atan2, cos, hypot, remainder, sin, tau
from statistics import fmean
from typing import NamedTuple

from decmesh.bodies.robot_import.model import (
    WORLD,
    ModelBody,
    ModelJoint,
    Place,
    RobotError,
    RobotModel,
)
from decmesh.bodies.robot_import.passive import Passive, in_parallel

NO_MOTOR_NM = 1e-6
"""The torque limit of a joint without a motor; a scenario requires a positive one."""
ROUNDING_M = 1e-9
SAME_PLACE_M = 0.01
"""Joints closer than this in the side view coincide. It is also the minimum segment length."""


class IncompatibleJointError(RobotError):
    """A joint cannot be part of the chain, although the remaining joints may form one."""

    def __init__(self, joint: ModelJoint, reason: str) -> None:
        super().__init__(f"{joint.name} {reason}")
        self.joint = joint


class Lump(NamedTuple):
    """The mass properties of a rigid group of bodies."""

    mass_kg: float
    com: Place
    inertia_kg_m2: float
    """Moment of inertia about the centre of mass."""


class ChainSegment(NamedTuple):
    """A segment of the chain and the joint below it."""

    joints: tuple[ModelJoint, ...]
    """The merged joints, one per leg. The first defines the position."""
    bodies: tuple[ModelBody, ...]
    """The model's bodies that form the segment."""
    mass_kg: float
    length_m: float
    com_m: float
    """Distance of the centre of mass from the joint, along the line to the next joint."""
    com_forward_m: float
    """Forward offset of the centre of mass from that line."""
    inertia_kg_m2: float
    """Moment of inertia about the centre of mass."""
    stops_rad: tuple[float, float] | None
    """The joint's end stops. A positive angle leans the segment forward of the one below."""
    passive: Passive = Passive()
    to_keyframe_rad: float = 0.0
    """The mean angle by which the joints must still turn to reach the keyframe."""

    @property
    def has_motor(self) -> bool:
        """Whether the joint is powered in any leg."""
        return any(joint.torque_limit_nm != 0.0 for joint in self.joints)

    @property
    def torque_limit_nm(self) -> float | None:
        """The torque limit of all legs together, or None if the file specifies no limit."""
        limits_nm = [joint.torque_limit_nm for joint in self.joints]
        specified_nm = [limit_nm for limit_nm in limits_nm if limit_nm is not None]
        return max(sum(specified_nm), NO_MOTOR_NM) if len(specified_nm) == len(limits_nm) else None

    @property
    def armature_kg_m2(self) -> float:
        """The rotor inertia of all legs together, at the joint. Negative values are ignored."""
        return sum(max(joint.armature_kg_m2, 0.0) for joint in self.joints)


class Pose(NamedTuple):
    """A requested standing pose, before it is balanced."""

    name: str
    """The request, for messages."""
    joints_rad: tuple[float, ...]
    """The angle of each segment relative to the one below, on flat feet."""
    knee: int | None
    """The index of the joint whose angle must be exact."""


class SagittalChain(NamedTuple):
    """The feet and the segments of a standing robot."""

    feet: tuple[ModelBody, ...]
    segments: tuple[ChainSegment, ...]
    """The segments, from the ground up."""
    pose: Pose | None = None


def path_to_world(model: RobotModel, body: int) -> list[int]:
    """Return a body and its ancestors, without the world."""
    line = []
    while body != WORLD:
        line.append(body)
        body = model.bodies[body].parent
    return line


def pitch_joints(model: RobotModel, first: int) -> list[ModelJoint]:
    """Return the sagittal joints of a body and its descendants, from that body outwards."""
    return [
        joint
        for joint in model.joints
        if joint.is_sagittal and first in path_to_world(model, joint.body)
    ]


def paired_joints(model: RobotModel, joint: ModelJoint) -> list[ModelJoint]:
    """Return the same joint of the other leg or arm.

    A biped's legs are matched joint by joint, other limbs by their position.
    """
    if model.legs:
        first_leg, second_leg = (pitch_joints(model, leg) for leg in model.legs)
        if len(first_leg) == len(second_leg) and joint in (*first_leg, *second_leg):
            return [
                second_leg[first_leg.index(joint)]
                if joint in first_leg
                else first_leg[second_leg.index(joint)]
            ]
    return [
        other
        for other in model.joints
        if other.is_sagittal
        and line_between(joint.place, other.place).length_m < SAME_PLACE_M
        and abs(abs(other.left_m) - abs(joint.left_m)) < SAME_PLACE_M
        and other.body not in path_to_world(model, joint.body)
        and joint.body not in path_to_world(model, other.body)
    ]


def build_chain(model: RobotModel, joints: Sequence[ModelJoint]) -> SagittalChain:
    """Build the chain with these joints, given from the ground up. Raises `RobotError`."""
    legs = [(joint, *paired_joints(model, joint)) for joint in joints]
    orders: dict[int, int] = {}
    for order, leg in enumerate(legs):
        for leg_joint in leg:
            if orders.setdefault(leg_joint.body, order) != order:
                first = joints[orders[leg_joint.body]].name
                raise IncompatibleJointError(joints[order], f"moves the same body as {first}")
    levels = _levels(model, joints, orders)
    parts = [
        tuple(
            sorted(
                model.bodies[body]
                for body, body_level in levels.items()
                if body and body_level == level
            )
        )
        for level in range(len(joints) + 1)
    ]
    segments: list[ChainSegment] = []
    below_rad = 0.0
    for order, (joint, line) in enumerate(zip(joints, _lines(joints, parts[1:]), strict=True)):
        lump = lump_bodies(parts[order + 1])
        towards = line_between(joint.place, lump.com)
        off_rad = towards.leans_rad - line.leans_rad
        bent_rad = remainder(line.leans_rad - below_rad, tau)
        signs = {
            leg_joint: joint_sign(leg_joint, carried=levels[leg_joint.body] > order)
            for leg_joint in legs[order]
        }
        stops = [_stops_rad(leg_joint, bent_rad, sign) for leg_joint, sign in signs.items()]
        segments.append(
            ChainSegment(
                joints=legs[order],
                bodies=parts[order + 1],
                mass_kg=lump.mass_kg,
                length_m=line.length_m,
                com_m=min(towards.length_m * cos(off_rad), line.length_m),
                com_forward_m=towards.length_m * sin(off_rad),
                inertia_kg_m2=lump.inertia_kg_m2,
                stops_rad=_common_stops_rad(joint, stops),
                passive=in_parallel(signs, bent_rad),
                to_keyframe_rad=fmean(sign * each.to_keyframe_rad for each, sign in signs.items()),
            )
        )
        below_rad = line.leans_rad
    return SagittalChain(parts[0], tuple(segments))


class SideLine(NamedTuple):
    """A straight line in the sagittal plane."""

    length_m: float
    leans_rad: float
    """Forward lean from the vertical."""


def line_between(start: Place, end: Place) -> SideLine:
    """Return the line from `start` to `end`."""
    forward_m, up_m = end.forward_m - start.forward_m, end.up_m - start.up_m
    return SideLine(hypot(forward_m, up_m), atan2(forward_m, up_m))


def _lines(
    joints: Sequence[ModelJoint], parts: Sequence[Sequence[ModelBody]]
) -> Iterator[SideLine]:
    """Yield the line of each segment. Raises `IncompatibleJointError` for an invalid segment."""
    below: SideLine | None = None
    for joint, above, part in zip(joints, [*joints[1:], None], parts, strict=True):
        if not any(body.mass_kg for body in part):
            raise IncompatibleJointError(above or joint, "adjoins a segment that has no mass")
        towards = line_between(joint.place, lump_bodies(part).com)
        if above is None:
            line = towards._replace(length_m=2.0 * towards.length_m)
            if line.length_m < SAME_PLACE_M:
                raise IncompatibleJointError(
                    joint, "carries a segment whose centre of mass lies on the joint axis"
                )
            if cos(line.leans_rad - (below.leans_rad if below else 0.0)) <= 0.0:
                raise IncompatibleJointError(joint, "carries a segment that hangs below it")
        else:
            line = line_between(joint.place, above.place)
            along_m = towards.length_m * cos(towards.leans_rad - line.leans_rad)
            if (
                line.length_m < SAME_PLACE_M
                or not ROUNDING_M < along_m <= line.length_m + ROUNDING_M
            ):
                names = ", ".join(body.name for body in part if body.mass_kg)
                reason = f"and {joint.name} do not have the centre of mass of {names} between them"
                raise IncompatibleJointError(above, reason)
        yield line
        below = line


def _levels(
    model: RobotModel, joints: Sequence[ModelJoint], orders: dict[int, int]
) -> dict[int, int]:
    """Map each body to the number of its segment, with the feet as 0. Raises `RobotError`.

    `orders` maps a body to the chain position of the joint that moves it.
    """
    root = path_to_world(model, joints[0].body)[-1]
    parts = {WORLD: WORLD}
    for body in range(1, len(model.bodies)):
        if path_to_world(model, body)[-1] == root:
            parts[body] = body if body in orders else parts[model.bodies[body].parent]
    ends = {body: (parts[model.bodies[body].parent], body) for body in orders}
    top = ends[joints[-1].body][0 if _carries_parent(model, joints, parts) else 1]
    levels, visited = {top: len(joints)}, [top]
    for part in visited:
        for body, pair in ends.items():
            if part in pair:
                other = pair[0] if part == pair[1] else pair[1]
                if other not in levels:
                    levels[other] = orders[body] + (levels[part] <= orders[body])
                    visited.append(other)
    for order, joint in enumerate(joints):
        if {levels[part] for part in ends[joint.body]} != {order, order + 1}:
            raise IncompatibleJointError(
                joint, "is not next in the chain; list --joints from the ground up"
            )
    return {body: levels[part] for body, part in parts.items()}


def _carries_parent(model: RobotModel, joints: Sequence[ModelJoint], parts: dict[int, int]) -> bool:
    """Return whether the last joint carries its parent body, as a hip does, and not its child."""
    last = joints[-1]
    if len(joints) > 1:
        return last.body in path_to_world(model, joints[-2].body)
    hanging = [body for body in parts if last.body in path_to_world(model, body)]
    rest = [model.bodies[body] for body in parts if body not in hanging]
    if not any(body.mass_kg for body in rest):
        return False
    return (
        lump_bodies(rest).com.up_m > lump_bodies([model.bodies[body] for body in hanging]).com.up_m
    )


def lump_bodies(bodies: Sequence[ModelBody]) -> Lump:
    """Combine bodies with the parallel-axis theorem. At least one of them must have a mass."""
    mass_kg = sum(body.mass_kg for body in bodies)
    com = Place(
        sum(body.mass_kg * body.com.forward_m for body in bodies) / mass_kg,
        sum(body.mass_kg * body.com.up_m for body in bodies) / mass_kg,
    )
    away_kg_m2 = sum(body.mass_kg * line_between(com, body.com).length_m ** 2 for body in bodies)
    return Lump(mass_kg, com, sum(body.inertia_kg_m2 for body in bodies) + away_kg_m2)


def joint_sign(joint: ModelJoint, *, carried: bool) -> float:
    """Return 1 if a positive angle in the file leans the upper segment forward, else -1."""
    return 1.0 if (joint.leans > 0.0) == carried else -1.0


def _stops_rad(joint: ModelJoint, bent_rad: float, sign: float) -> tuple[float, float] | None:
    """Return the stops of a joint whose angle in the file's zero pose is `bent_rad`."""
    if joint.range_rad is None:
        return None
    low_rad, high_rad = joint.range_rad
    if sign < 0.0:
        low_rad, high_rad = -high_rad, -low_rad
    return bent_rad + low_rad, bent_rad + high_rad


def _common_stops_rad(
    joint: ModelJoint, stops: Sequence[tuple[float, float] | None]
) -> tuple[float, float] | None:
    """Return the range that all legs can reach, within one revolution in each direction."""
    low_rad = max([-tau, *(limits[0] for limits in stops if limits)])
    high_rad = min([tau, *(limits[1] for limits in stops if limits)])
    if low_rad >= high_rad:
        raise RobotError(
            f"the limits of {joint.name} leave no range that all legs can reach within one"
            " revolution; check their signs and units"
        )
    return None if (low_rad, high_rad) == (-tau, tau) else (low_rad, high_rad)
