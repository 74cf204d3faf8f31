"""Select the hinges of both legs, and reject the robots that two chains cannot represent.

Hip, knee and ankle are the pitch joints of the planar chain. A powered roll or yaw hinge between
the trunk and the sole gets a holder. All other joints are rigid.
"""

from collections.abc import Sequence
from typing import NamedTuple

from decmesh.bodies.robot_import import choice
from decmesh.bodies.robot_import.chain import (
    SAME_PLACE_M,
    SagittalChain,
    line_between,
    path_to_world,
)
from decmesh.bodies.robot_import.legs import MISMATCH_MAX
from decmesh.bodies.robot_import.model import ModelJoint, RobotError, RobotModel
from decmesh.scenario.two_legs.holders import ROTOR_SHARE_MIN
from protocol.robot.biped import PITCH_JOINTS

TO_PLANAR = "omit --legs 2 for the planar model"
LegJoints = dict[str, ModelJoint]
"""The moving joints of a leg from the trunk down, by their name without the side."""


class Legs(NamedTuple):
    """The planar chain of a biped, and the joints of its left and right leg."""

    chain: SagittalChain
    sides: tuple[LegJoints, LegJoints]

    @property
    def holders(self) -> list[ModelJoint]:
        """The roll and yaw joints of both legs."""
        return [leg[name] for leg in self.sides for name in leg if name not in PITCH_JOINTS]


def leg_chain(model: RobotModel, names: Sequence[str] | None) -> SagittalChain:
    """Return the planar chain of a biped's legs. Raises `RobotError`."""
    _check_tree(model)
    return choice.named_chain(model, _detected(model) if names is None else names)


def select_legs(model: RobotModel, names: Sequence[str] | None) -> Legs:
    """Return the legs; `names` are the pitch joints of one, from the ground up.

    Raises `RobotError` with the reason if the robot cannot be represented.
    """
    chain = leg_chain(model, names)
    joints = [joint for segment in chain.segments for joint in segment.joints]
    legs = [[joint for joint in joints if leg_of(model, joint) == leg] for leg in model.legs]
    if len(chain.segments) != len(PITCH_JOINTS) or {len(leg) for leg in legs} != {3}:
        raise RobotError(
            f"{_listed(joints)} are not the ankle, knee and hip of two matching legs; name those"
            f" three joints of one leg with --joints, or {TO_PLANAR}"
        )
    left, right = sorted(legs, key=lambda leg: -leg[0].left_m)
    _check_pose(left, right)
    _check_feet(chain)
    return Legs(chain, (_with_holders(model, left), _with_holders(model, right)))


def with_default_rotors(legs: Legs, rotor_kg_m2: float) -> tuple[Legs, list[str]]:
    """Give a rotor to each holder that has none, and return the notes on that.

    The inertia of a bare foot allows only gains that are too low to hold the joint.
    """
    bare = [joint for joint in legs.holders if joint.armature_kg_m2 < ROTOR_SHARE_MIN * rotor_kg_m2]
    left, right = (
        {
            name: joint._replace(armature_kg_m2=rotor_kg_m2) if joint in bare else joint
            for name, joint in leg.items()
        }
        for leg in legs.sides
    )
    note = f"rotor inertia missing or negligible, so {rotor_kg_m2:g} kg m² assumed: {_listed(bare)}"
    return legs._replace(sides=(left, right)), [note] if bare else []


def leg_of(model: RobotModel, joint: ModelJoint) -> int | None:
    """Return the first body of the leg that has this joint, or None."""
    return next((leg for leg in model.legs if leg in path_to_world(model, joint.body)), None)


def _listed(joints: Sequence[ModelJoint]) -> str:
    return ", ".join(joint.name for joint in joints)


def _check_tree(model: RobotModel) -> None:
    if not model.legs:
        raise RobotError(
            f"--legs 2 needs exactly one pair of legs that agree within {100 * MISMATCH_MAX:g} % in"
            f" mass and length, but the robot has none or several; {TO_PLANAR}"
        )
    passive = [j for j in model.joints if j.torque_limit_nm == 0.0 and j.kind in ("hinge", "ball")]
    in_legs = [joint for joint in passive if leg_of(model, joint) is not None]
    if model.has_loops and (in_legs or not passive):  # A closed chain has passive joints.
        where = f" through {_listed(in_legs[:3])}" if in_legs else ""
        raise RobotError(
            f"closed kinematic chains{where} are not supported with two legs; use a model with"
            f" serial legs, or {TO_PLANAR}"
        )


def _detected(model: RobotModel) -> list[str]:
    """Return the names of one leg's pitch joints, from the ground up."""
    chain, conflicts = choice.detect_chain(model)
    firsts = (segment.joints[0] for segment in chain.segments)
    joints = [joint for joint in firsts if leg_of(model, joint) is not None]
    if len(joints) < len(PITCH_JOINTS):
        cause = f" ({'; '.join(conflicts)})" if conflicts else ", as with point feet or no knees"
        raise RobotError(
            "two legs need an ankle, a knee and a hip each, but the pitch joints of a leg are"
            f" {_listed(joints) or 'none'}{cause}; {TO_PLANAR}"
        )
    if len(joints) > len(PITCH_JOINTS):
        raise RobotError(
            f"a leg has {len(joints)} pitch joints ({_listed(joints)}), but two legs support three;"
            " select ankle, knee and hip with --joints, which makes the others rigid"
        )
    return [joint.name for joint in joints]


def _check_pose(left: Sequence[ModelJoint], right: Sequence[ModelJoint]) -> None:
    if left[0].left_m - right[0].left_m < SAME_PLACE_M:
        raise RobotError(
            f"{left[0].name} and {right[0].name} are in one place, so the model is planar;"
            f" {TO_PLANAR}"
        )
    for one, other in zip(left, right, strict=True):
        if (apart_m := line_between(one.place, other.place).length_m) >= SAME_PLACE_M:
            raise RobotError(
                f"{one.name} and {other.name} are {apart_m:.3g} m apart in the side view, but both"
                f" legs must have the same lengths and zero pose; correct the file, or {TO_PLANAR}"
            )
    if unpowered := [joint for joint in (*left, *right) if joint.torque_limit_nm == 0.0]:
        raise RobotError(
            f"the file has no motor for {_listed(unpowered)}, but each pitch joint of two legs"
            f" needs one; add an effort or an actuator that is not disabled, or {TO_PLANAR}"
        )


def _check_feet(chain: SagittalChain) -> None:
    along_m = [point.forward_m for body in chain.feet for point in body.contacts]
    if along_m and max(along_m) - min(along_m) < SAME_PLACE_M / 2.0:
        raise RobotError(
            f"the feet below {_listed(chain.segments[0].joints)} touch the ground in a point, on"
            f" which no robot can stand still; add a sole to the file, or {TO_PLANAR}"
        )


def _with_holders(model: RobotModel, pitch: Sequence[ModelJoint]) -> LegJoints:
    """Return the joints of one leg, given its ankle, knee and hip."""
    assert model.geometry is not None
    line = path_to_world(model, _sole_body(model, pitch[0]))
    roles, leg = dict(zip(pitch, PITCH_JOINTS, strict=True)), LegJoints()
    for joint, (about_x, _, about_z) in zip(model.joints, model.geometry.axes, strict=True):
        if joint.body not in line or leg_of(model, joint) is None:
            continue
        if joint in roles:
            leg[roles[joint]] = joint
        elif joint.is_sagittal and "ankle" in leg:
            break  # The toes are part of the foot.
        elif _can_hold(joint):
            group = "ankle" if "knee" in leg else "hip"
            leg.setdefault(f"{group}_{'roll' if abs(about_x) > abs(about_z) else 'yaw'}", joint)
    return leg


def _sole_body(model: RobotModel, ankle: ModelJoint) -> int:
    """Return the body of a foot that reaches lowest, or without shapes its heaviest body."""
    foot = [i for i in range(len(model.bodies)) if ankle.body in path_to_world(model, i)]
    lowest_m = {i: min(p.up_m for p in c) for i in foot if (c := model.bodies[i].contacts)}
    if lowest_m:
        return min(lowest_m, key=lowest_m.__getitem__)
    return max(foot, key=lambda i: model.bodies[i].mass_kg)


def _can_hold(joint: ModelJoint) -> bool:
    low_rad, high_rad = joint.range_rad or (0.0, 0.0)
    is_powered_hinge = joint.kind == "hinge" and joint.torque_limit_nm != 0.0
    return is_powered_hinge and not joint.is_sagittal and low_rad <= 0.0 <= high_rad
