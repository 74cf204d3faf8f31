"""A robot as its file describes it, seen from its side: bodies, and the joints between them.

MuJoCo reads the file, a URDF or its own XML. Nothing else is opened: meshes, and what a file
includes, are left out and named.

Rule: places are those of the posture that the file describes, with all joints at zero.
"""

import re
import warnings
from collections.abc import Iterator
from math import inf
from typing import Any, Literal, NamedTuple

import mujoco
import numpy as np

from deploy.columns import Floats
from deploy.robot_import.contacts import contact_points

Forward = Literal["x", "-x", "y", "-y"]
"""Which way a robot looks, in the space of its file."""
FORWARD: dict[Forward, tuple[float, float, float]] = {
    "x": (1.0, 0.0, 0.0),
    "-x": (-1.0, 0.0, 0.0),
    "y": (0.0, 1.0, 0.0),
    "-y": (0.0, -1.0, 0.0),
}
UP = (0.0, 0.0, 1.0)
WORLD = 0
"""The number of the body that is no body: what stands still."""
NOTHING_KG = 1e-6
"""MuJoCo wants some mass of all that moves; what has no more than this has none."""
_OTHERS = re.compile(r"<(?:include|model|flexcomp)\s[^>]*?\bfile\s*=\s*[\"']([^\"']*)[\"']")
_NOTHING = b"<mujoco><option/></mujoco>"
"""In place of another file with a part of the robot."""
_SHAPES_ASIDE = (
    "sensors",
    "keys",
    "tuples",
    "pairs",
    "equalities",
    "skins",
    "flexes",
    "materials",
    "textures",
    "hfields",
    "meshes",
)
"""What a mass does not depend on, or would have to be read from other files."""
_ON_JOINTS = (mujoco.mjtTrn.mjTRN_JOINT, mujoco.mjtTrn.mjTRN_JOINTINPARENT)


class RobotError(ValueError):
    """There is no robot in a file that could stand here; the message is what the user reads."""


class Place(NamedTuple):
    """A point in the sagittal plane."""

    forward_m: float
    up_m: float


class ModelBody(NamedTuple):
    """A rigid body of a robot."""

    name: str
    parent: int
    """The number of the body that it hangs on, which is smaller than its own."""
    mass_kg: float
    com: Place
    inertia_kg_m2: float
    """About the centre of mass, for a turn in the sagittal plane."""
    contacts: tuple[Place, ...] = ()
    """Points with which its collision shapes can touch level ground."""


class ModelJoint(NamedTuple):
    """How a body moves against the one that it hangs on; it may have several joints."""

    name: str
    body: int
    kind: Literal["free", "ball", "slide", "hinge"]
    leans: float
    """Share of its axis that is at right angles to the sagittal plane: 1 leans the body forward, -1
    backward, and 0 does neither."""
    place: Place
    left_m: float
    """How far to the left of the robot's middle."""
    range_rad: tuple[float, float] | None
    """Of a hinge with stops."""
    torque_limit_nm: float | None
    """Of its motors together, as far as the file tells."""
    has_own: bool
    """It has a spring, a damper or a rotor, and not its motors alone."""


class RobotModel(NamedTuple):
    """All that a file says of a robot that matters here."""

    bodies: tuple[ModelBody, ...]
    """The first one is the world."""
    joints: tuple[ModelJoint, ...]
    left_out: tuple[str, ...]
    """What is not in it, a line for each kind."""


def read(text: str, forward: Forward = "x") -> RobotModel:
    """Read a robot from the text of its file. Raises `RobotError`."""
    others = dict.fromkeys(_OTHERS.findall(text), _NOTHING)
    try:
        with warnings.catch_warnings(action="ignore"):  # Of keys that a model had better not use.
            spec = mujoco.MjSpec.from_string(text, include=others)
            ties = [f"{tie.name1}-{tie.name2 or 'world'}" for tie in spec.equalities]
            shapeless = _without_shapes(spec)
            model = spec.compile()
    except ValueError as error:
        raise RobotError(" ".join(str(error).split())) from error
    data = mujoco.MjData(model)
    mujoco.mj_kinematics(model, data)
    left_out = {
        "included files not read": list(others),
        "mesh mass omitted (meshes are not read)": shapeless,
        "equality constraints ignored": ties,
    }
    ahead = np.array(FORWARD[forward])
    across = np.cross(UP, ahead)
    return RobotModel(
        tuple(_bodies(model, data, ahead, across)),
        tuple(_joints(model, data, ahead, across)),
        tuple(f"{what}: {', '.join(names)}" for what, names in left_out.items() if names),
    )


def _without_shapes(spec: Any) -> list[str]:
    """Take away what needs other files; the names of the bodies that lose mass by it."""
    shapeless = []
    always = spec.compiler.inertiafromgeom == mujoco.mjtInertiaFromGeom.mjINERTIAFROMGEOM_TRUE
    for body in spec.bodies:
        from_files = [geom for geom in body.geoms if geom.meshname or geom.hfieldname]
        if from_files and (always or not body.explicitinertial) and body.name != "world":
            shapeless.append(body.name)
        for geom in from_files:
            spec.delete(geom)
    for geom in spec.geoms:
        geom.material = ""
    for site in spec.sites:
        site.material = ""
    for actuator in list(spec.actuators):
        if actuator.trntype not in _ON_JOINTS:
            spec.delete(actuator)
    for kind in _SHAPES_ASIDE:
        for one in list(getattr(spec, kind)):
            spec.delete(one)
    spec.compiler.fusestatic = False  # What is fastened to the world may be the robot's trunk.
    spec.compiler.boundmass = NOTHING_KG
    spec.compiler.boundinertia = NOTHING_KG**2
    return shapeless


def _bodies(model: Any, data: Any, ahead: Floats, across: Floats) -> Iterator[ModelBody]:
    for body in range(model.nbody):
        mass_kg = float(model.body_mass[body])
        turned = data.ximat[body].reshape(3, 3).T @ across
        inertia_kg_m2 = float(turned @ (model.body_inertia[body] * turned))
        yield ModelBody(
            model.body(body).name or f"body {body}",
            int(model.body_parentid[body]),
            mass_kg if mass_kg > NOTHING_KG else 0.0,
            _place(data.xipos[body], ahead),
            inertia_kg_m2 if mass_kg > NOTHING_KG else 0.0,
            tuple(_place(point, ahead) for point in contact_points(model, data, body, ahead)),
        )


def _joints(model: Any, data: Any, ahead: Floats, across: Floats) -> Iterator[ModelJoint]:
    kinds: tuple[Literal["free", "ball", "slide", "hinge"], ...] = (
        "free",
        "ball",
        "slide",
        "hinge",
    )
    limits_nm = _torque_limits_nm(model)
    stiffness, damping, rotors = model.jnt_stiffness, model.dof_damping, model.dof_armature
    for joint in range(model.njnt):
        kind, at_rad = kinds[model.jnt_type[joint]], model.qpos0[model.jnt_qposadr[joint]]
        low, high = (model.jnt_range[joint] - at_rad).tolist()
        motion = model.jnt_dofadr[joint]
        yield ModelJoint(
            model.joint(joint).name or f"joint {joint}",
            int(model.jnt_bodyid[joint]),
            kind,
            float(data.xaxis[joint] @ across) if kind == "hinge" else 0.0,
            _place(data.xanchor[joint], ahead),
            float(data.xanchor[joint] @ across),
            (low, high) if kind == "hinge" and model.jnt_limited[joint] else None,
            limits_nm[joint] if 0.0 < limits_nm[joint] < inf else None,
            bool(np.any(stiffness[joint]) or np.any(damping[motion]) or rotors[motion]),
        )


def _place(point: Floats, ahead: Floats) -> Place:
    return Place(float(point @ ahead), float(point @ UP))


def _torque_limits_nm(model: Any) -> list[float]:
    """Of each joint: what its motors can do together, and what the joint itself bears."""
    motors_nm: dict[int, float] = {}
    for motor in range(model.nu):
        joint, gear = int(model.actuator_trnid[motor][0]), abs(float(model.actuator_gear[motor][0]))
        motors_nm[joint] = motors_nm.get(joint, 0.0) + gear * _force_limit(model, motor)
    bears_nm = [
        float(np.abs(ends).max()) if limited else inf
        for ends, limited in zip(model.jnt_actfrcrange, model.jnt_actfrclimited, strict=True)
    ]
    return [min(bears, motors_nm.get(joint, inf)) for joint, bears in enumerate(bears_nm)]


def _force_limit(model: Any, motor: int) -> float:
    """Of an actuator, before its gear: by its forces, or by its command if that is a force."""
    if model.actuator_forcelimited[motor]:
        return float(np.abs(model.actuator_forcerange[motor]).max())
    is_motor = (
        model.actuator_gaintype[motor] == mujoco.mjtGain.mjGAIN_FIXED
        and model.actuator_biastype[motor] == mujoco.mjtBias.mjBIAS_NONE
    )
    if is_motor and model.actuator_ctrllimited[motor]:
        gain = abs(float(model.actuator_gainprm[motor][0]))
        return gain * float(np.abs(model.actuator_ctrlrange[motor]).max())
    return inf
