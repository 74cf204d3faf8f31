"""The torque limit of each joint: the most that MuJoCo's actuators apply to it at rest.

The ranges of force are multiplied by the moment arms of one pose, added, and clamped to the
joint's own range. A scenario has one limit for both directions, which is the smaller one,
so that the model has no torque that the robot lacks. With only one direction, it is 0.
"""

from collections.abc import Iterator, Sequence
from functools import reduce
from math import isclose
from typing import Any, NamedTuple

import numpy as np

from decmesh.bodies.robot_import.actuator_forces import Actuator, Span, limits_of
from decmesh.bodies.robot_import.compiled import CompiledRobot
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.transmissions import ON_JOINTS
from decmesh.tabular.columns import Floats
from plant_server.body.mujoco_library import mujoco

UNLIMITED_NM = 1e9
"""Files use such values for "no limit"."""
ROUNDING_M = 1e-9
"""A shorter moment arm of a tendon or site is none."""
SAME_SHARE = 0.01
DISABLED = "actuators that the file disables give no torque"
IDLE = "actuators that move no joint of the body in the standing pose are ignored"


class JointMotors(NamedTuple):
    """The actuators of one joint, taken together."""

    limit_nm: float | None
    """0 without a motor, None if the file specifies no limit or it cannot be read."""
    unreadable: str
    """The reason why a limit cannot be read, if there is one."""
    notes: tuple[tuple[str, str], ...]
    """Statements, each with its details for this joint."""
    warnings: tuple[tuple[str, str], ...]


class _Drive(NamedTuple):
    """An actuator and its moment arm at one joint."""

    actuator: Actuator
    arm: float


def joint_motors(robot: CompiledRobot, notes: DiagnosticGroups) -> list[JointMotors]:
    """Return the motors of each joint, in the pose of `robot.data`.

    A joint has no motor if the file gives one to other joints only.
    """
    model, data = robot.model, robot.data
    actuators = [Actuator(model, data, number) for number in range(model.nactuator)]
    arms = _moment_arms(model, data)
    is_free = model.jnt_type == mujoco.mjtJoint.mjJNT_FREE.value
    for actuator in actuators:
        name = model.actuator(actuator.number).name or _target(model, actuator.number)
        if actuator.is_disabled:
            notes.add(DISABLED, [name])
        elif not arms[actuator.number, ~is_free].any():
            notes.add(IDLE, [name])
    is_hinge = model.jnt_type == mujoco.mjtJoint.mjJNT_HINGE.value
    has_motors = arms[:, is_hinge].any() or np.isin(model.actuator_trntype, ON_JOINTS).any()
    motors = []
    for joint in range(model.njnt):
        drives = [_Drive(actuators[i], float(arms[i, joint])) for i in arms[:, joint].nonzero()[0]]
        if model.joint(joint).name in robot.unpowered:
            motors.append(JointMotors(0.0, "", (), ()))
        elif effort_nm := robot.invalid_efforts_nm.get(model.joint(joint).name):
            warning = (
                "a negative effort is invalid; write it as a positive number",
                f"{effort_nm:g}",
            )
            motors.append(JointMotors(None, f"invalid effort {effort_nm:g}", (), (warning,)))
        elif drives or (has_motors and not robot.has_unread_actuators):
            enabled = [drive for drive in drives if not drive.actuator.is_disabled]
            motors.append(_driven(model, joint, enabled))
        else:
            reason = "actuators that MuJoCo rejects" if robot.has_unread_actuators else ""
            torque_nm = _joint_range(model, joint)
            motors.append(JointMotors(_limit_nm(torque_nm), reason, (), _asymmetry(torque_nm)))
    return motors


def reflected(model: Any, joint: int, values: Floats) -> float:
    """Return the sum of its actuators' armature or damping at a joint. Disabled ones count too."""
    on_joint = np.isin(model.actuator_trntype, ON_JOINTS) & (model.actuator_trnid[:, 0] == joint)
    return float(model.actuator_gear[model.actuator_outadr[on_joint], 0] ** 2 @ values[on_joint])


def _moment_arms(model: Any, data: Any) -> Floats:
    """Return the torque per unit of force, (actuators, joints). Several axes give their norm."""
    arms = np.zeros((model.nactuator, model.njnt))
    for number, first in enumerate(model.actuator_outadr):
        row = arms[number]
        for output in range(first, first + model.actuator_outnum[number]):
            entries = data.moment_rowadr[output] + np.arange(data.moment_rownnz[output])
            joints = model.dof_jntid[data.moment_colind[entries]]
            for joint, arm in zip(joints, data.actuator_moment[entries], strict=True):
                row[joint] = np.hypot(row[joint], arm) if row[joint] else arm
    return np.where(np.abs(arms) < ROUNDING_M, 0.0, arms)


def _target(model: Any, number: int) -> str:
    """Describe an actuator that has no name."""
    if model.actuator_trntype[number] in ON_JOINTS and (
        joint := model.joint(model.actuator_trnid[number, 0]).name
    ):
        return f"on {joint}"
    return f"actuator {number}"


def _driven(model: Any, joint: int, drives: Sequence[_Drive]) -> JointMotors:
    own = _joint_range(model, joint)
    torque_nm, at_rest_nm = (
        reduce(Span.plus, _torques_nm(model, drives, saturated=saturated), Span()).clamped(own)
        for saturated in (True, False)
    )
    limit_nm, notes = _limit_nm(torque_nm), []
    servos_nm = at_rest_nm.magnitude if at_rest_nm.magnitude < UNLIMITED_NM else None
    omissions = dict.fromkeys(name for drive in drives for name in drive.actuator.omissions())
    if omissions:
        notes.append(("actuator properties not imported", ", ".join(omissions)))
    if any(model.actuator_trntype[drive.actuator.number] not in ON_JOINTS for drive in drives):
        statement = "tendon, site and crank actuators become joint motors, with the moment arms"
        notes.append((f"{statement} of the standing pose and no coupling", ""))
    if limit_nm and servos_nm is not None and servos_nm < (1.0 - SAME_SHARE) * limit_nm:
        statement = "the force range is the torque limit, but the file's servo reaches less"
        notes.append(
            (f"{statement} in the standing pose", f"{servos_nm:.3g} of {limit_nm:.3g} N m")
        )
    unreadable = ""
    if any(drive.actuator.is_opaque for drive in drives):
        unreadable = "plugin or callback without a force range"
    elif any(len({each.arm for each in group}) > 1 for group in _shared(model, drives).values()):
        unreadable = "different gears share a tendon's force range"
        notes.append(("a tendon's force range is ignored, because its gears differ", ""))
    elif servos_nm is not None:
        unreadable = f"servo without a force range, {servos_nm:.3g} N m in the standing pose"
    return JointMotors(limit_nm, unreadable, tuple(notes), _asymmetry(torque_nm))


def _shared(model: Any, drives: Sequence[_Drive]) -> dict[int, list[_Drive]]:
    """Group the drives by the tendons that limit the sum of their forces."""
    groups: dict[int, list[_Drive]] = {}
    for drive in drives:
        number = drive.actuator.number
        if model.actuator_trntype[number] == mujoco.mjtTrn.mjTRN_TENDON.value:
            tendon = int(model.actuator_trnid[number, 0])
            if model.tendon_actfrclimited[tendon]:
                groups.setdefault(tendon, []).append(drive)
    return groups


def _torques_nm(model: Any, drives: Sequence[_Drive], *, saturated: bool) -> Iterator[Span]:
    """Yield the independent parts of a joint's torque."""
    forces = {drive: drive.actuator.force(saturated=saturated) for drive in drives}
    for tendon, group in _shared(model, drives).items():
        if len({drive.arm for drive in group}) == 1:
            total = reduce(Span.plus, map(forces.pop, group))
            limits = limits_of(model.tendon_actfrcrange, model.tendon_actfrclimited, tendon)
            yield total.clamped(limits).times(group[0].arm)
    yield from (force.times(drive.arm) for drive, force in forces.items())


def _joint_range(model: Any, joint: int) -> Span:
    return limits_of(model.jnt_actfrcrange, model.jnt_actfrclimited, joint)


def _limit_nm(torque_nm: Span) -> float | None:
    limit_nm = max(0.0, min(-torque_nm.low, torque_nm.high))
    return limit_nm if limit_nm < UNLIMITED_NM else None


def _asymmetry(torque_nm: Span) -> tuple[tuple[str, str], ...]:
    low_nm, high_nm = torque_nm.clamped(Span(-UNLIMITED_NM, UNLIMITED_NM))
    if isclose(-low_nm, high_nm, rel_tol=SAME_SHARE):
        return ()
    statement = (
        "the torque differs between the directions, and the weaker applies to both; raise"
        " torque_limit_nm to test the stronger one"
    )
    return ((statement, f"{torque_nm.low + 0.0:.3g} to {torque_nm.high + 0.0:.3g} N m"),)
