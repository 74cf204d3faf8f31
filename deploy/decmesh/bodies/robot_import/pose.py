"""The standing pose that the user requests: a knee bend or a keyframe.

The knee gets exactly the requested angle, and `standing_posture` balances the robot around it.
A pose that the stops or the motors do not allow is rejected.
"""

from collections.abc import Iterator
from math import degrees, inf, radians

import numpy as np

from decmesh.bodies.robot_import.chain import (
    Pose,
    SagittalChain,
    build_chain,
    joint_sign,
    pitch_joints,
)
from decmesh.bodies.robot_import.choice import LEG_JOINTS, floating_base
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.model import RobotError, RobotModel, with_motors_at
from decmesh.bodies.robot_import.posture import (
    Posture,
    carried_moments_kg_m,
    segments_in_file_rad,
    standing_posture,
)
from decmesh.bodies.robot_import.sole import foot_pitch_rad, with_flat_feet
from protocol.robot.hardware import GRAVITY_M_S2

TOLERANCE_RAD = radians(0.5)
TRUNK_LEAN_MAX_RAD = radians(45.0)
"""A robot that must bow further than this to balance is not in the requested pose."""
BIRD_KNEE_MIN_RAD = radians(10.0)
"""A knee points backward if the middle of its range leans the thigh further forward than this."""
LESS_BEND = "choose a pose with less knee bend"


def with_standing_motors(
    model: RobotModel, chain: SagittalChain, bend_deg: float | None
) -> tuple[RobotModel, SagittalChain]:
    """Return model and chain with the torque limits of the standing posture. Raises `RobotError`.

    The torque of a tendon, site, crank or muscle depends on the pose. The posture does not depend
    on the torque limits, so one pass suffices.
    """
    posture = standing_posture(with_flat_feet(_requested(model, chain, bend_deg)))
    changes_rad = posture.joints_rad - np.diff(segments_in_file_rad(chain), prepend=0.0)
    changes_rad[0] += foot_pitch_rad(chain)
    turns_rad = {
        model.joints.index(joint): change_rad
        * joint_sign(joint, carried=model.bodies[joint.body] in segment.bodies)
        for segment, change_rad in zip(chain.segments, changes_rad, strict=True)
        for joint in segment.joints
    }
    standing = with_motors_at(model, turns_rad)
    numbers = [model.joints.index(segment.joints[0]) for segment in chain.segments]
    return standing, build_chain(standing, [standing.joints[number] for number in numbers])


def with_pose(model: RobotModel, chain: SagittalChain, bend_deg: float | None) -> SagittalChain:
    """Return the chain with this knee bend, or else the model's keyframe. Raises `RobotError`."""
    chain = _requested(model, chain, bend_deg)
    if chain.pose is not None:
        flat = with_flat_feet(chain)
        posture = standing_posture(flat)
        _check_balance(flat, chain.pose, posture)
        _check_torques(flat, chain.pose, posture)
    return chain


def _requested(model: RobotModel, chain: SagittalChain, bend_deg: float | None) -> SagittalChain:
    """Return the chain with the requested pose, if there is one and the end stops allow it."""
    if bend_deg is None and model.keyframe is None:
        return chain
    flat, knee = with_flat_feet(chain), _knee(model, chain)
    joints_rad = np.diff(segments_in_file_rad(chain), prepend=0.0)
    if model.keyframe is not None:
        joints_rad += [segment.to_keyframe_rad for segment in chain.segments]
        joints_rad[0] -= foot_pitch_rad(chain)
    pose = Pose(f"keyframe {model.keyframe!r}", tuple(joints_rad), knee)
    if bend_deg is None:
        _check_keyframe(flat, pose)
    else:
        pose = _bent(flat, pose, bend_deg)
    return chain._replace(pose=pose)


def pose_notes(model: RobotModel, chain: SagittalChain, posture: Posture) -> Iterator[str]:
    """Yield the angles of a requested pose, and the treatment of a keyframe's other joints."""
    if chain.pose is None:
        return
    angles = ", ".join(
        f"{segment.joints[0].name} {degrees(angle_rad):+.1f}°"
        for segment, angle_rad in zip(chain.segments, posture.joints_rad, strict=True)
    )
    yield f"standing pose of {chain.pose.name}, as each segment's lean on the one below: {angles}"
    if model.keyframe is not None and model.legs:
        yield "the upper body's rigid joints are locked at the keyframe's angles"
    groups, base = DiagnosticGroups(), floating_base(model)
    for segment in chain.segments:
        turns_rad = [joint.to_keyframe_rad * np.sign(joint.leans) for joint in segment.joints]
        if np.ptp(turns_rad) > TOLERANCE_RAD:
            names = " and ".join(joint.name for joint in segment.joints)
            groups.add("the keyframe's legs differ, so both take the mean angle", [names])
    moving = [joint for segment in chain.segments for joint in segment.joints]
    for joint in (each for each in model.joints if each not in moving and each.body not in base):
        if abs(joint.to_keyframe_rad) > TOLERANCE_RAD:
            angle = f"{joint.name} ({degrees(joint.to_keyframe_rad):.1f}°)"
            groups.add("joints that stay at zero instead of the keyframe's angle", [angle])
    yield from groups.lines()


def _knee(model: RobotModel, chain: SagittalChain) -> int | None:
    """Return the knee's place in the chain, or None unless there is one above the lowest joint."""
    if not model.legs:
        return 1 if len(chain.segments) >= LEG_JOINTS else None
    knees = set(pitch_joints(model, model.legs[0])[1:2])
    return next((i for i, each in enumerate(chain.segments) if i and knees & {*each.joints}), None)


def _bent(chain: SagittalChain, pose: Pose, bend_deg: float) -> Pose:
    """Bend the knee to the side with more travel, and keep the orientation of the trunk."""
    name, knee, joints_rad = f"--knee-bend {bend_deg:g}", pose.knee, np.array(pose.joints_rad)
    if knee is None:
        joints = ", ".join(segment.joints[0].name for segment in chain.segments)
        raise RobotError(
            f"{name} needs a knee above an ankle, but the joints are {joints}; select others with"
            " --joints, or omit --knee-bend"
        )
    stops_rad = chain.segments[knee].stops_rad
    middle_rad = np.mean(stops_rad) if stops_rad else joints_rad[knee]
    sign = 1.0 if middle_rad > BIRD_KNEE_MIN_RAD else -1.0
    low_rad, high_rad = sorted(sign * stop_rad for stop_rad in stops_rad or (-inf, inf))
    if not low_rad - TOLERANCE_RAD <= radians(bend_deg) <= high_rad + TOLERANCE_RAD:
        raise RobotError(
            f"{name} is beyond the end stops of {chain.segments[knee].joints[0].name}; use"
            f" {max(0.0, degrees(low_rad)):.1f} to {degrees(high_rad):.1f}"
        )
    change_rad = sign * radians(bend_deg) - joints_rad[knee]
    joints_rad[knee] += change_rad
    joints_rad[knee - 1 : knee + 2 : 2] -= 0.5 * change_rad
    return Pose(name, tuple(joints_rad), knee)


def _check_keyframe(chain: SagittalChain, pose: Pose) -> None:
    for segment, angle_rad in zip(chain.segments, pose.joints_rad, strict=True):
        low_rad, high_rad = segment.stops_rad or (-inf, inf)
        if (excess_rad := max(low_rad - angle_rad, angle_rad - high_rad)) > TOLERANCE_RAD:
            raise RobotError(
                f"{pose.name} puts {segment.joints[0].name} {degrees(excess_rad):.1f}° beyond its"
                " end stop; correct the keyframe, whose angles are in radians, or use --knee-bend"
            )


def _check_balance(chain: SagittalChain, pose: Pose, posture: Posture) -> None:
    changes_rad = posture.segments_rad - np.cumsum(pose.joints_rad)
    if abs(posture.sway_rad) > TOLERANCE_RAD or np.abs(changes_rad).max() > TRUNK_LEAN_MAX_RAD:
        raise RobotError(
            f"with {pose.name}, the centre of mass cannot be above"
            f" {chain.segments[0].joints[0].name} within the end stops; {LESS_BEND}"
        )


def _check_torques(chain: SagittalChain, pose: Pose, posture: Posture) -> None:
    loads_nm = GRAVITY_M_S2 * carried_moments_kg_m(chain, posture.segments_rad)[:, 0]
    for segment, load_nm, angle_rad in zip(
        chain.segments, loads_nm, posture.joints_rad, strict=True
    ):
        spring_nm = segment.passive.stiffness_nm_rad * (angle_rad - segment.passive.rest_rad)
        needed_nm, limit_nm = abs(load_nm - spring_nm), segment.torque_limit_nm
        if limit_nm is not None and needed_nm > limit_nm:
            legs = len(segment.joints)
            raise RobotError(
                f"with {pose.name}, {segment.joints[0].name} needs {needed_nm / legs:.3g} N m, but"
                f" its limit is {limit_nm / legs:.3g} N m; {LESS_BEND}"
            )
