"""The boards that hold the roll and yaw joints of the legs at angle 0.

A holder is a joint-angle servo without links. It has the parts of the nearest pitch joint's board.
Its gains are as high as its delay allows while the foot is in the air, where the joint turns the
least inertia.
"""

from copy import deepcopy
from typing import Any

import numpy as np

from decmesh.scenario.schema.tables import BoardTable
from decmesh.tabular.columns import Floats
from protocol.robot.biped import Biped, RigidPart
from protocol.robot.hardware import GRAVITY_M_S2

STIFFNESS_PER_LOAD = 3.0
"""The largest K_p, in m g h of one leg's load."""
KD_S_MAX = 0.05
"""The largest K_d, as a multiple of the largest K_p."""
DAMPING_PER_DELAY = 0.8
"""K_d times the delay over the inertia. A lone inertia is stable up to pi/2."""
DELAYS_PER_KD_S = 3.5
"""The smallest ratio K_d/K_p, in delays. Softer yaw joints let a braked hip twist the legs."""
DELAY_S_MIN = 0.0085
"""The delay with typical parts. Using at least this keeps the gains valid if they are added."""
ROTOR_PER_BODY_INERTIA = 1e-3
"""The default rotor, as a fraction of m h²."""
ROTOR_SHARE_MIN = 0.1
"""A rotor inertia below this fraction of the default one is a placeholder."""
INHERITED = ("clock", "sensors", "actuator", "unattended")
NO_SEGMENT = {"mass_kg": 1e-6, "length_m": 1e-4, "com_m": 1e-4}
"""A holder's servo does not use its segment."""


def holder_table(joint: str, nearest: dict[str, Any], tick_ms: float) -> dict[str, Any]:
    """Return a holder's table without its gains, given that of the nearest pitch joint."""
    table = {key: deepcopy(nearest[key]) for key in INHERITED if key in nearest}
    table["sensors"] = {
        key: value
        for key, value in table.get("sensors", {}).items()
        if not key.startswith(("imu_", "foot_")) and key != "encoder_offset_deg"
    }
    table.get("actuator", {}).pop("armature_kg_m2", None)
    table.get("clock", {}).pop("counts_from_boot", None)  # It belongs to the step firmware.
    limit = {key: value for key, value in nearest.get("servo", {}).items() if "limit" in key}
    return table | {
        "joint": joint,
        "parent": "ground",
        "controls": "joint-angle",
        "lumped_delay_ms": tick_ms,
        "servo": limit,
        "link": {"name": joint, **NO_SEGMENT},
    }


def default_rotor_kg_m2(body: Biped) -> float:
    """Return the rotor of a holder whose body is derived, or whose source file has none."""
    mass_kg, height_m = _mass_and_height(body)
    return _rounded(ROTOR_PER_BODY_INERTIA * mass_kg * height_m * height_m)


def holder_gains(
    body: Biped, boards: list[BoardTable], tick_ms: float
) -> dict[str, dict[str, float]]:
    """Return K_p and K_d of each holder among the boards of a body."""
    mass_kg, height_m = _mass_and_height(body)
    stiffness_nm_rad = STIFFNESS_PER_LOAD * 0.5 * mass_kg * GRAVITY_M_S2 * height_m
    inertias = _free_inertias_kg_m2(body, {b.joint: b.actuator.armature_kg_m2 for b in boards})
    gains = {}
    for board in boards:
        lags_ms = board.sensors.joint_rate_filter_ms + board.actuator.lag_ms
        delay_s = max((board.lumped_delay_ms + 0.5 * tick_ms + lags_ms) / 1e3, DELAY_S_MIN)
        kd = min(KD_S_MAX * stiffness_nm_rad, DAMPING_PER_DELAY * inertias[board.joint] / delay_s)
        kp = min(stiffness_nm_rad, kd / (DELAYS_PER_KD_S * delay_s))
        gains[board.joint] = {"kp_nm_rad": _rounded(kp), "kd_nm_s_rad": _rounded(kd)}
    return gains


def _rounded(value: float) -> float:
    """Keep three digits, so that the digest does not depend on the rounding of linear algebra."""
    return float(f"{value:.3g}")


def _mass_and_height(body: Biped) -> tuple[float, float]:
    parts = body.parts
    masses_kg = np.array([part.mass_kg for part in parts])
    heights_m = [part.com_m[2] for part in parts]
    return float(masses_kg.sum()), float(np.average(heights_m, weights=masses_kg))


def _free_inertias_kg_m2(body: Biped, rotors_kg_m2: dict[str, float]) -> dict[str, float]:
    """Return the inertia that resists each given joint if the others and the trunk are free."""
    joints = list(rotors_kg_m2)
    trunk_twists = np.eye(6, 6 + len(joints))
    matrix = np.diag([0.0] * 6 + list(rotors_kg_m2.values()))
    matrix += trunk_twists.T @ _spatial_inertia(body.trunk) @ trunk_twists
    for leg in body.legs:
        twists = trunk_twists.copy()
        for hinge in leg.hinges:
            if hinge.joint in joints:
                twist = [*hinge.axis, *np.cross(hinge.anchor_m, hinge.axis)]
                twists[:, 6 + joints.index(hinge.joint)] = twist
            if hinge.part is not None:
                matrix += twists.T @ _spatial_inertia(hinge.part) @ twists
    mobilities = np.diag(np.linalg.pinv(matrix, hermitian=True))[6:]
    return dict(zip(joints, (1.0 / mobilities).tolist(), strict=True))


def _spatial_inertia(part: RigidPart) -> Floats:
    """Return the spatial inertia about the origin, for twists (angular, linear)."""
    xx, yy, zz, xy, xz, yz = part.inertia_kg_m2
    cross = np.cross(np.eye(3), part.com_m)
    rotational = np.array([[xx, xy, xz], [xy, yy, yz], [xz, yz, zz]])
    moment = part.mass_kg * cross
    return np.block([[rotational + moment @ cross.T, moment], [moment.T, part.mass_kg * np.eye(3)]])
