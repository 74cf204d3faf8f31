"""Side view of a robot as its file describes it: bodies, and the joints between them.

Positions are those of the file's zero pose, in the robot's own forward and up directions.
"""

from collections.abc import Iterator, Mapping, Sequence
from math import acos, degrees
from pathlib import Path
from typing import Literal, NamedTuple

import numpy as np

from decmesh.bodies.robot_import.axes import Axis, RobotAxes, find_frame
from decmesh.bodies.robot_import.compiled import (
    NEGLIGIBLE_KG,
    CompiledRobot,
    compile_robot,
    data_at,
)
from decmesh.bodies.robot_import.contacts import contact_points
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.error import RobotError as RobotError  # noqa: PLC0414 - raised by `read`
from decmesh.bodies.robot_import.feet import FootShapes, foot_shapes, hull
from decmesh.bodies.robot_import.keyframes import apply_keyframe, report_short_keyframe
from decmesh.bodies.robot_import.legs import Limb, find_legs
from decmesh.bodies.robot_import.motors import DISABLED, IDLE, JointMotors, joint_motors, reflected
from decmesh.bodies.robot_import.pitch_axes import SAGITTAL, oblique_hinges, pitch_hinges
from decmesh.bodies.robot_import.series import SeriesKind, series_hinges
from decmesh.bodies.robot_import.solids import Geometry, geometry_of
from decmesh.bodies.robot_import.urdf import COUPLED
from decmesh.tabular.columns import Floats
from plant_server.body.mujoco_library import mujoco

WORLD = 0
"""The number of the world body."""
GRAVITY_M_S2 = 9.81
_KINDS: tuple[Literal["free", "ball", "slide", "hinge"], ...] = ("free", "ball", "slide", "hinge")


class Place(NamedTuple):
    """A point in the sagittal plane."""

    forward_m: float
    up_m: float


class ModelBody(NamedTuple):
    """A rigid body of a robot."""

    name: str
    parent: int
    """The number of the parent body, which is smaller than this body's number."""
    mass_kg: float
    com: Place
    inertia_kg_m2: float
    """Moment of inertia about the centre of mass, for rotation in the sagittal plane."""
    contacts: tuple[Place, ...] = ()
    """Points with which its collision shapes can touch level ground."""
    has_mesh: bool = False
    """Whether the contacts include those of a mesh."""


class ModelJoint(NamedTuple):
    """A joint between a body and its parent. A body may have several joints."""

    name: str
    body: int
    kind: Literal["free", "ball", "slide", "hinge"] | SeriesKind
    """A hinge in series with a motor's hinge is `backlash`, or else `flex`."""
    leans: float
    """Lateral component of the axis: 1 leans the body forward, -1 backward, and 0 does neither."""
    place: Place
    left_m: float
    """Offset to the left of the robot's middle."""
    range_rad: tuple[float, float] | None
    """The range of a hinge with end stops, otherwise None."""
    torque_limit_nm: float | None
    """The combined limit of the motors: 0 without a motor, None if the file specifies no limit."""
    has_own: bool
    """Whether the joint has a spring, a damper or a rotor inertia."""
    stiffness_nm_rad: float = 0.0
    damping_nm_s_rad: float = 0.0
    friction_nm: float = 0.0
    armature_kg_m2: float = 0.0
    rest_rad: float = 0.0
    """Angle at which the spring is at rest, from the zero pose."""
    is_sagittal: bool = False
    """Whether it is a hinge that counts as rotating in the sagittal plane."""
    to_keyframe_rad: float = 0.0
    """The angle by which a hinge must still turn to reach the keyframe."""
    unmodelled: tuple[str, ...] = ()
    """The properties of its spring and damper that the plant lacks."""


class RobotModel(NamedTuple):
    """The parts of a robot's file that the import uses."""

    bodies: tuple[ModelBody, ...]
    """The bodies, starting with the world."""
    joints: tuple[ModelJoint, ...]
    notes: tuple[str, ...]
    """Notes on the parts that were omitted or changed, one line for each kind."""
    warnings: tuple[str, ...] = ()
    """Warnings about changes that are likely to affect results, one line for each kind."""
    legs: tuple[int, ...] = ()
    """The first body of each leg of a biped."""
    has_loops: bool = False
    """Whether the file has closed kinematic chains."""
    orientation: str = ""
    """A note on the forward and up directions."""
    geometry: Geometry | None = None
    """The same bodies and joints in 3D."""
    keyframe: str | None = None
    """The keyframe to stand in. For the upper body of a biped, it replaces the zero pose."""
    motors: tuple[JointMotors, ...] = ()
    """The actuators of each joint, in the zero pose until `with_motors_at` replaces them."""
    motor_notes: tuple[str, ...] = ()
    """The `notes` that `with_motors_at` replaces, too."""
    compiled: CompiledRobot | None = None
    has_couplings: bool = False
    """Whether the file makes a joint follow another one."""


def read(
    text: str,
    forward: Axis | None = None,
    *,
    up: Axis | None = None,
    folder: Path = Path(),
    keyframe: str | None = None,
) -> RobotModel:
    """Read a robot from the text of a file in `folder`. Raises `RobotError`.

    `forward` and `up` are detected unless given.
    """
    notes, warnings = DiagnosticGroups(), DiagnosticGroups()
    robot = compile_robot(text, folder, notes, warnings, keyframe)
    motors = joint_motors(robot, notes)
    limits_nm = [each.limit_nm for each in motors]
    series = series_hinges(robot.model, robot.data, limits_nm)
    legs = find_legs(robot.model, robot.data, series)
    frame = find_frame(robot.model, robot.data, legs, forward, up)
    if legs:
        middle = (legs[0].start + legs[1].start) / 2.0
    else:
        middle = robot.data.subtree_com[robot.model.body_subtreemass[1:].argmax() + 1]
    gravity_m_s2 = float(np.linalg.norm(robot.model.opt.gravity))
    if abs(gravity_m_s2 / GRAVITY_M_S2 - 1.0) > 0.01:  # noqa: PLR2004 - one per cent
        warnings.add("the file's gravity is replaced by Earth's", [f"{gravity_m_s2:g} m/s²"])
    qpos = robot.data.qpos
    if keyframe is not None:
        qpos = apply_keyframe(robot, legs or (), keyframe, folder)
        report_short_keyframe(robot, legs or (), notes, warnings)
    joints = _with_roles(
        list(_joints(robot, frame, middle, qpos, limits_nm)),
        series,
        _leg_pitches(robot, legs or (), frame, warnings),
    )
    feet = foot_shapes(robot, legs or (), frame, notes, warnings)
    return RobotModel(
        bodies=tuple(_bodies(robot, frame, feet)),
        joints=tuple(joints),
        notes=notes.lines(),
        warnings=warnings.lines(),
        legs=tuple(leg.bodies[0] for leg in legs or ()),
        has_loops=robot.has_loops,
        orientation=frame.note,
        geometry=geometry_of(robot, frame, feet),
        keyframe=keyframe,
        motors=tuple(motors),
        motor_notes=notes.lines(only=(DISABLED, IDLE)),
        compiled=robot,
        has_couplings=COUPLED in notes,
    )


def with_motors_at(model: RobotModel, turns_rad: Mapping[int, float]) -> RobotModel:
    """Return the model with the torque limits that it has after these hinges have turned."""
    robot, notes = model.compiled, DiagnosticGroups()
    assert robot is not None
    qpos = robot.data.qpos.copy()
    qpos[robot.model.jnt_qposadr[list(turns_rad)]] += list(turns_rad.values())
    motors = joint_motors(robot._replace(data=data_at(robot.model, qpos)), notes)
    return model._replace(
        joints=tuple(
            joint._replace(torque_limit_nm=each.limit_nm)
            for joint, each in zip(model.joints, motors, strict=True)
        ),
        notes=(*(n for n in model.notes if n not in model.motor_notes), *notes.lines()),
        motor_notes=notes.lines(only=(DISABLED, IDLE)),
        motors=tuple(motors),
    )


def _leg_pitches(
    robot: CompiledRobot, legs: Sequence[Limb], frame: RobotAxes, warnings: DiagnosticGroups
) -> set[int]:
    """Return the legs' pitch joints, and warn about those that are too slanted to count."""
    pitches = set()
    for leg in legs:
        pitches.update(pitch_hinges(robot.data, leg, frame.left, frame.up))
        for joint in oblique_hinges(robot.data, leg, frame.left, frame.up):
            slant_deg = degrees(acos(abs(robot.data.xaxis[joint] @ frame.left)))
            warnings.add(
                "the legs cannot bend at joints whose axes are too far from the lateral one",
                [f"{_joint_name(robot, joint)} ({slant_deg:.0f}°)"],
            )
    return pitches


def _with_roles(
    joints: Sequence[ModelJoint], series: Mapping[int, SeriesKind], leg_pitches: set[int]
) -> Iterator[ModelJoint]:
    """Mark the hinges that are in series with a motor's, and the pitch joints among the others."""
    for number, joint in enumerate(joints):
        if number in series:
            yield joint._replace(kind=series[number])
        else:
            yield joint._replace(is_sagittal=number in leg_pitches or abs(joint.leans) >= SAGITTAL)


def _joint_name(robot: CompiledRobot, joint: int) -> str:
    return robot.model.joint(joint).name or f"joint {joint}"


def _bodies(robot: CompiledRobot, frame: RobotAxes, feet: FootShapes) -> Iterator[ModelBody]:
    model, data = robot.model, robot.data
    for body in range(model.nbody):
        mass_kg = float(model.body_mass[body])
        axis = data.ximat[body].reshape(3, 3).T @ frame.left
        tensor = robot.inertias.get(body, np.diag(model.body_inertia[body]))
        points = contact_points(model, data, body, frame.ahead, frame.up)
        contacts = [_place(point, frame) for point in points if body not in feet.ignored]
        if body in feet.meshes_m:
            outline_m = hull(feet.meshes_m[body] @ np.c_[frame.ahead, frame.up])
            contacts += map(Place._make, outline_m.tolist())
        yield ModelBody(
            model.body(body).name or f"body {body}",
            int(model.body_parentid[body]),
            mass_kg if mass_kg > NEGLIGIBLE_KG else 0.0,
            _place(data.xipos[body], frame),
            max(float(axis @ tensor @ axis), NEGLIGIBLE_KG**2) if mass_kg > NEGLIGIBLE_KG else 0.0,
            tuple(contacts),
            body in feet.meshes_m,
        )


def _joints(
    robot: CompiledRobot,
    frame: RobotAxes,
    middle: Floats,
    qpos: Floats,
    limits_nm: Sequence[float | None],
) -> Iterator[ModelJoint]:
    model, data = robot.model, robot.data
    has_springs, has_dampers, has_friction = (
        not model.opt.disableflags & getattr(mujoco.mjtDisableBit, f"mjDSBL_{name}").value
        for name in ("SPRING", "DAMPER", "FRICTIONLOSS")
    )
    for joint, limit_nm in enumerate(limits_nm):
        kind, at_rad = _KINDS[model.jnt_type[joint]], data.qpos[model.jnt_qposadr[joint]]
        low, high = (model.jnt_range[joint] - at_rad).tolist()
        dof = model.jnt_dofadr[joint]
        stiffness = float(model.jnt_stiffness[joint]) if has_springs else 0.0
        damping = float(model.dof_damping[dof]) + reflected(model, joint, model.actuator_damping)
        armature = float(model.dof_armature[dof]) + reflected(model, joint, model.actuator_armature)
        if not np.isfinite([stiffness, damping, armature, model.dof_frictionloss[dof]]).all():
            raise RobotError(
                f"{_joint_name(robot, joint)} of body {model.body(model.jnt_bodyid[joint]).name}"
                " has a non-finite stiffness, damping, friction, armature or gear; correct it"
            )
        yield ModelJoint(
            _joint_name(robot, joint),
            int(model.jnt_bodyid[joint]),
            kind,
            float(data.xaxis[joint] @ frame.left) if kind == "hinge" else 0.0,
            _place(data.xanchor[joint], frame),
            float((data.xanchor[joint] - middle) @ frame.left),
            (low, high) if kind == "hinge" and model.jnt_limited[joint] else None,
            limit_nm,
            has_own=bool(stiffness or damping or armature),
            stiffness_nm_rad=stiffness,
            damping_nm_s_rad=damping if has_dampers else 0.0,
            friction_nm=float(model.dof_frictionloss[dof]) if has_friction else 0.0,
            armature_kg_m2=armature,
            rest_rad=float(model.qpos_spring[model.jnt_qposadr[joint]] - at_rad),
            to_keyframe_rad=float(qpos[model.jnt_qposadr[joint]] - at_rad)
            if kind == "hinge"
            else 0.0,
            unmodelled=tuple(_unmodelled(model, joint)),
        )


def _unmodelled(model: mujoco.MjModel, joint: int) -> Iterator[str]:
    yields = getattr(model, "jnt_springyield", None)  # Not every supported MuJoCo has it.
    if yields is not None and yields[joint]:
        yield "springyield"
    if model.jnt_stiffnesspoly[joint].any():
        yield "nonlinear stiffness"
    if model.dof_dampingpoly[model.jnt_dofadr[joint]].any():
        yield "nonlinear damping"


def _place(point: Floats, frame: RobotAxes) -> Place:
    return Place(float(point @ frame.ahead), float(point @ frame.up))
