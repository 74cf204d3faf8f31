"""The torque limit of each joint, from its actuators, their gears and its own limit."""

from math import inf
from typing import Any

import numpy as np

from decmesh.bodies.robot_import.compiled import CompiledRobot
from plant_server.body.mujoco_library import mujoco

UNLIMITED_NM = 1e9
"""Files use such values for "no limit"."""


def torque_limits_nm(robot: CompiledRobot) -> list[float | None]:
    """Return a limit for each joint: 0 without a motor, None if the file specifies none.

    A joint has no motor if the file gives one to other joints only.
    """
    model = robot.model
    joint_limits_nm = [
        float(np.abs(ends).max()) if limited else inf
        for ends, limited in zip(model.jnt_actfrcrange, model.jnt_actfrclimited, strict=True)
    ]
    motors_nm: dict[int, float] = {}
    for motor in range(model.nu):
        joint, gear = int(model.actuator_trnid[motor][0]), abs(float(model.actuator_gear[motor][0]))
        torque_nm = gear * _force_limit(model, motor) if gear else 0.0
        motors_nm[joint] = motors_nm.get(joint, 0.0) + torque_nm
    absent_nm = 0.0 if motors_nm and not robot.has_other_actuators else inf
    limits_nm = [
        0.0
        if model.joint(joint).name in robot.unpowered
        else min(limit_nm, motors_nm.get(joint, absent_nm))
        for joint, limit_nm in enumerate(joint_limits_nm)
    ]
    return [limit_nm if limit_nm < UNLIMITED_NM else None for limit_nm in limits_nm]


def _force_limit(model: Any, motor: int) -> float:
    """Return an actuator's limit before its gear: its force range, or its command range."""
    limit = inf
    if model.actuator_forcelimited[motor]:
        limit = float(np.abs(model.actuator_forcerange[motor]).max())
    is_motor = (
        model.actuator_gaintype[motor] == mujoco.mjtGain.mjGAIN_FIXED
        and model.actuator_biastype[motor] == mujoco.mjtBias.mjBIAS_NONE
    )
    if is_motor and model.actuator_ctrllimited[motor]:
        gain = abs(float(model.actuator_gainprm[motor][0]))
        limit = min(limit, gain * float(np.abs(model.actuator_ctrlrange[motor]).max()))
    return limit
