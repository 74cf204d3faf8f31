"""The chain of links that a robot is in its sagittal plane, from the ground up.

Rule 1: joints of the chain move, all others stay as they are in the robot's file. Bodies that
        cannot move against each other are one link.
Rule 2: legs side by side are one leg: joints in the same place are one joint with the strength of
        both, and masses and inertias of what they carry add up.
Rule 3: what is below the lowest joint, the feet, stands on the ground.
Rule 4: a link goes from its joint to the next one, and the last link to its centre of mass and as
        far again. A joint is at zero when its two links are in line.
"""

from collections.abc import Iterator, Sequence
from math import atan2, cos, hypot, remainder, sin, tau
from typing import NamedTuple

from decmesh.bodies.robot_import.axes import SAGITTAL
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
"""Joints of two legs may be so far apart, seen from the side; and no link is as short."""


class IncompatibleJointError(RobotError):
    """A joint that cannot be one of the chain, though the others could."""

    def __init__(self, joint: ModelJoint, why: str) -> None:
        super().__init__(f"{joint.name} {why}")
        self.joint = joint


class Lump(NamedTuple):
    """Bodies that move as one."""

    mass_kg: float
    com: Place
    inertia_kg_m2: float
    """About the centre of mass."""


class ChainLink(NamedTuple):
    """A link, and the joint below it."""

    joints: tuple[ModelJoint, ...]
    """One of each leg; the first one has given its place."""
    bodies: tuple[ModelBody, ...]
    """What moves as one."""
    mass_kg: float
    length_m: float
    com_m: float
    """From the joint, along the line to the next one."""
    com_forward_m: float
    """In front of that line."""
    inertia_kg_m2: float
    """About the centre of mass."""
    stops_rad: tuple[float, float] | None
    """Of the joint; positive is the link forward of the one below."""
    passive: Passive = Passive()

    @property
    def has_motor(self) -> bool:
        """Whether the joint is powered in any leg."""
        return any(joint.torque_limit_nm != 0.0 for joint in self.joints)

    @property
    def torque_limit_nm(self) -> float | None:
        """Of all legs together; None if the file specifies no limit."""
        limits_nm = [joint.torque_limit_nm for joint in self.joints]
        known_nm = [limit_nm for limit_nm in limits_nm if limit_nm is not None]
        return max(sum(known_nm), NO_MOTOR_NM) if len(known_nm) == len(limits_nm) else None


class SagittalChain(NamedTuple):
    """A robot as it stands on the ground."""

    feet: tuple[ModelBody, ...]
    links: tuple[ChainLink, ...]
    """From the ground up."""


def is_sagittal(joint: ModelJoint) -> bool:
    """Whether a joint leans what it carries forward and backward, and does nothing else."""
    return joint.kind == "hinge" and abs(joint.leans) >= SAGITTAL


def line_to_world(model: RobotModel, body: int) -> list[int]:
    """A body, what it hangs on, and so on; the world is left out."""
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
        if is_sagittal(joint) and first in line_to_world(model, joint.body)
    ]


def beside(model: RobotModel, joint: ModelJoint) -> list[ModelJoint]:
    """Return the same joint of the other leg or arm.

    A biped's legs are matched joint by joint, other limbs by their position.
    """
    if model.legs:
        one, other = (pitch_joints(model, leg) for leg in model.legs)
        if len(one) == len(other) and joint in (*one, *other):
            return [other[one.index(joint)] if joint in one else one[other.index(joint)]]
    return [
        other
        for other in model.joints
        if is_sagittal(other)
        and line_between(joint.place, other.place).length_m < SAME_PLACE_M
        and abs(abs(other.left_m) - abs(joint.left_m)) < SAME_PLACE_M
        and other.body not in line_to_world(model, joint.body)
        and joint.body not in line_to_world(model, other.body)
    ]


def chain_of(model: RobotModel, joints: Sequence[ModelJoint]) -> SagittalChain:
    """The chain that moves by these joints, given from the ground up. Raises `RobotError`."""
    legs = [(joint, *beside(model, joint)) for joint in joints]
    orders: dict[int, int] = {}
    for order, leg in enumerate(legs):
        for one in leg:
            if orders.setdefault(one.body, order) != order:
                first = joints[orders[one.body]].name
                raise IncompatibleJointError(joints[order], f"moves the same body as {first}")
    levels = _levels(model, joints, orders)
    parts = [
        tuple(sorted(model.bodies[body] for body, own in levels.items() if body and own == level))
        for level in range(len(joints) + 1)
    ]
    links: list[ChainLink] = []
    below_rad = 0.0
    for order, (joint, line) in enumerate(zip(joints, _lines(joints, parts[1:]), strict=True)):
        lump = lump_of(parts[order + 1])
        towards = line_between(joint.place, lump.com)
        off_rad = towards.leans_rad - line.leans_rad
        bent_rad = remainder(line.leans_rad - below_rad, tau)
        signs = {one: _sign(one, carried=levels[one.body] > order) for one in legs[order]}
        stops = [_stops_rad(one, bent_rad, sign) for one, sign in signs.items()]
        links.append(
            ChainLink(
                joints=legs[order],
                bodies=parts[order + 1],
                mass_kg=lump.mass_kg,
                length_m=line.length_m,
                com_m=min(towards.length_m * cos(off_rad), line.length_m),
                com_forward_m=towards.length_m * sin(off_rad),
                inertia_kg_m2=lump.inertia_kg_m2,
                stops_rad=_common_stops_rad(joint, stops),
                passive=in_parallel(signs, bent_rad),
            )
        )
        below_rad = line.leans_rad
    return SagittalChain(parts[0], tuple(links))


class SideLine(NamedTuple):
    """A straight line in the sagittal plane."""

    length_m: float
    leans_rad: float
    """Forward from upright."""


def line_between(start: Place, end: Place) -> SideLine:
    """Return the line from `start` to `end`."""
    forward_m, up_m = end.forward_m - start.forward_m, end.up_m - start.up_m
    return SideLine(hypot(forward_m, up_m), atan2(forward_m, up_m))


def _lines(
    joints: Sequence[ModelJoint], parts: Sequence[Sequence[ModelBody]]
) -> Iterator[SideLine]:
    """From each joint to the next. Raises `IncompatibleJointError` where no link can be between them."""
    below: SideLine | None = None
    for joint, above, part in zip(joints, [*joints[1:], None], parts, strict=True):
        if not any(body.mass_kg for body in part):
            raise IncompatibleJointError(above or joint, "adjoins a segment that has no mass")
        towards = line_between(joint.place, lump_of(part).com)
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
                why = f"and {joint.name} do not have the centre of mass of {names} between them"
                raise IncompatibleJointError(above, why)
        yield line
        below = line


def _levels(
    model: RobotModel, joints: Sequence[ModelJoint], orders: dict[int, int]
) -> dict[int, int]:
    """The number of the link that each body is in, with the feet as 0. Raises `RobotError`.

    `orders` has the place in the chain of the joint that moves a body.
    """
    root = line_to_world(model, joints[0].body)[-1]
    parts = {WORLD: WORLD}
    for body in range(1, len(model.bodies)):
        if line_to_world(model, body)[-1] == root:
            parts[body] = body if body in orders else parts[model.bodies[body].parent]
    ends = {body: (parts[model.bodies[body].parent], body) for body in orders}
    top = ends[joints[-1].body][0 if _is_above_what_hangs(model, joints, parts) else 1]
    levels, known = {top: len(joints)}, [top]
    for part in known:
        for body, pair in ends.items():
            if part in pair:
                other = pair[0] if part == pair[1] else pair[1]
                if other not in levels:
                    levels[other] = orders[body] + (levels[part] <= orders[body])
                    known.append(other)
    for order, joint in enumerate(joints):
        if {levels[part] for part in ends[joint.body]} != {order, order + 1}:
            raise IncompatibleJointError(
                joint, "is not next in the chain; list --joints from the ground up"
            )
    return {body: levels[part] for body, part in parts.items()}


def _is_above_what_hangs(
    model: RobotModel, joints: Sequence[ModelJoint], parts: dict[int, int]
) -> bool:
    """Whether the last joint carries what its body hangs on, as a hip does, and not that body."""
    last = joints[-1]
    if len(joints) > 1:
        return last.body in line_to_world(model, joints[-2].body)
    hanging = [body for body in parts if last.body in line_to_world(model, body)]
    rest = [model.bodies[body] for body in parts if body not in hanging]
    if not any(body.mass_kg for body in rest):
        return False
    return lump_of(rest).com.up_m > lump_of([model.bodies[body] for body in hanging]).com.up_m


def lump_of(bodies: Sequence[ModelBody]) -> Lump:
    """Bodies as one, of which some have a mass; parallel axes."""
    mass_kg = sum(body.mass_kg for body in bodies)
    com = Place(
        sum(body.mass_kg * body.com.forward_m for body in bodies) / mass_kg,
        sum(body.mass_kg * body.com.up_m for body in bodies) / mass_kg,
    )
    away_kg_m2 = sum(body.mass_kg * line_between(com, body.com).length_m ** 2 for body in bodies)
    return Lump(mass_kg, com, sum(body.inertia_kg_m2 for body in bodies) + away_kg_m2)


def _sign(joint: ModelJoint, *, carried: bool) -> float:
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
    low_rad = max([-tau, *(one[0] for one in stops if one)])
    high_rad = min([tau, *(one[1] for one in stops if one)])
    if low_rad >= high_rad:
        raise RobotError(
            f"the limits of {joint.name} leave no range that all legs can reach within one"
            " revolution; check their signs and units"
        )
    return None if (low_rad, high_rad) == (-tau, tau) else (low_rad, high_rad)
