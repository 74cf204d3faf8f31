"""Compile a robot with MuJoCo, without the assets that its dynamics do not depend on."""

from math import isnan
from pathlib import Path
from typing import Any, NamedTuple

from decmesh.bodies.robot_import import urdf
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.document import load_document, mujoco_spec, remove_deformables
from decmesh.bodies.robot_import.error import RobotError
from decmesh.bodies.robot_import.floor import keep_floor_shapes
from decmesh.bodies.robot_import.inertia import take_inertia
from decmesh.bodies.robot_import.key_elements import key_sizes, report_long_keys, select_keyframe
from decmesh.bodies.robot_import.mesh_folders import absolute_mesh_path
from decmesh.bodies.robot_import.mesh_shapes import (
    MeshShape,
    add_mesh_sites,
    mesh_name,
    urdf_meshes,
)
from decmesh.bodies.robot_import.source import parse_document
from decmesh.bodies.robot_import.transmissions import keep_actuated_tendons, settle_actuators
from decmesh.bodies.robot_import.xacro_elements import report_leftovers
from decmesh.tabular.columns import Floats
from plant_server.body.mujoco_library import mujoco

NEGLIGIBLE_KG = 1e-6
"""MuJoCo requires a mass for every moving body. At most this mass counts as none."""
SIZES_MAX = {"bodies": 1000, "joints": 300}
_UNUSED = ("sensors", "tuples", "pairs", "equalities", "skins", "flexes")
_ASSETS = ("materials", "textures", "hfields")


class CompiledRobot(NamedTuple):
    """A MuJoCo model in the file's zero pose."""

    model: Any
    data: Any
    inertias: dict[int, Floats]
    """The tensors that the file specifies, by body, in the body's inertial frame."""
    has_loops: bool
    has_unread_actuators: bool
    """Some muscles, or actuators on tendons or sites, had to be deleted."""
    unpowered: frozenset[str]
    """Joints that a URDF marks as having no motor."""
    meshes: dict[int, MeshShape]
    """The mesh shapes, by the site that has their pose."""
    key_size: int
    """The number of values in the requested keyframe's `qpos`, or 0 for an attached model's."""
    invalid_efforts_nm: dict[str, float]
    """The negative efforts of a URDF, by joint."""


def compile_robot(
    text: str,
    folder: Path,
    notes: DiagnosticGroups,
    warnings: DiagnosticGroups,
    keyframe: str | None = None,
) -> CompiledRobot:
    """Compile a file's text; `folder` holds the files it refers to. Raises `RobotError`.

    The model has the names of all keyframes, but the `qpos` of `keyframe` only.
    """
    root = parse_document(text, folder)
    report_leftovers(root, notes, warnings)
    armatures_kg_m2 = urdf.armatures_kg_m2(root)
    invalid_nm = urdf.invalid_efforts_nm(root)
    link_meshes = list(urdf_meshes(root, folder))
    has_loops = root.tag == "robot" and urdf.simplify(root, notes, warnings)
    document = load_document(root, folder, notes)
    sizes = key_sizes(document)
    select_keyframe(document, keyframe)
    deformables = [name for tree in document.trees for name in remove_deformables(tree)]
    warnings.add("deformable bodies omitted with their mass", deformables)
    with mujoco_spec(document) as spec:
        _check_size(spec)
        has_loops |= _report_constraints(spec, notes, warnings)
        for joint in spec.joints:
            joint.armature = armatures_kg_m2.get(joint.name, joint.armature)
        off_floor = keep_floor_shapes(spec, notes)
        sites = list(add_mesh_sites(spec, folder, off_floor))
        sites += [
            (spec.body(link).add_site(), mesh) for link, mesh in link_meshes if spec.body(link)
        ]
        key_size = next((len(key.qpos) for key in spec.keys if key.name == keyframe), 0)
        _strip(spec, folder, warnings)
        has_unread = not settle_actuators(spec, warnings)
        model, data, inertias = _compile(spec, notes, warnings)
    _check_content(model, warnings)
    if not deformables and not has_unread:  # Otherwise the file's sizes exceed the model's.
        report_long_keys(sizes, model, notes)
    meshes, unpowered = {site.id: mesh for site, mesh in sites}, urdf.unpowered(root)
    return CompiledRobot(
        model=model,
        data=data,
        inertias=inertias,
        has_loops=has_loops,
        has_unread_actuators=has_unread,
        unpowered=unpowered,
        meshes=meshes,
        key_size=key_size,
        invalid_efforts_nm=invalid_nm,
    )


def data_at(model: Any, qpos: Floats) -> Any:
    """Return new data with the positions and transmissions of a pose."""
    data = mujoco.MjData(model)
    data.qpos = qpos
    for stage in (mujoco.mj_kinematics, mujoco.mj_comPos, mujoco.mj_tendon, mujoco.mj_transmission):
        stage(model, data)
    return data


def _compile(
    spec: Any, notes: DiagnosticGroups, warnings: DiagnosticGroups
) -> tuple[Any, Any, dict[int, Floats]]:
    """Return the model, its data in the zero pose, and the tensors that the file specifies."""
    tensors = [
        (body, take_inertia(body, notes, warnings))
        for body in spec.bodies[1:]
        if _has_inertial(spec, body)
    ]
    model = spec.compile()
    data = data_at(model, model.qpos0)
    inertias = {  # settotalmass scales the inertia with the mass.
        body.id: tensor * (model.body_mass[body.id] / body.mass)
        for body, tensor in tensors
        if body.mass > NEGLIGIBLE_KG
    }
    return model, data, inertias


def _check_size(spec: Any) -> None:
    for kind, limit in SIZES_MAX.items():
        if (count := len(getattr(spec, kind))) > limit:
            raise RobotError(f"{count} {kind} exceed the limit of {limit}; simplify the model")


def _check_content(model: Any, warnings: DiagnosticGroups) -> None:
    if not model.njnt:
        raise RobotError("the model has no movable joint")
    if model.body_mass.max() <= NEGLIGIBLE_KG:
        causes = "; ".join(warnings.lines()) or "add <inertial> elements"
        raise RobotError(f"no body has a mass; {causes}")


def _report_constraints(spec: Any, notes: DiagnosticGroups, warnings: DiagnosticGroups) -> bool:
    """Report the constraints and tendons. Return whether a constraint closes a chain."""
    loops = []
    for constraint in spec.equalities:
        if not constraint.active:
            notes.add(
                "inactive equality constraints ignored, as in MuJoCo",
                [constraint.name or "-".join(filter(None, (constraint.name1, constraint.name2)))],
            )
        elif constraint.type in (mujoco.mjtEq.mjEQ_JOINT, mujoco.mjtEq.mjEQ_TENDON):
            notes.add(
                urdf.COUPLED, [f"{constraint.name1} follows {constraint.name2 or 'a constant'}"]
            )
        elif constraint.name2 not in ("", "world") and constraint.name1 != "world":
            loops.append(f"{constraint.name1} to {constraint.name2}")
        else:
            notes.add(
                "equality constraints ignored",
                [f"{constraint.name1}-{constraint.name2 or 'world'}"],
            )
    warnings.add(urdf.CLOSED_CHAINS, loops)
    keep_actuated_tendons(spec, notes)
    notes.add("gravity compensation ignored", [body.name for body in spec.bodies if body.gravcomp])
    return bool(loops)


def _has_inertial(spec: Any, body: Any) -> bool:
    always = spec.compiler.inertiafromgeom == mujoco.mjtInertiaFromGeom.mjINERTIAFROMGEOM_TRUE
    return bool(body.explicitinertial) and not (always and body.geoms)


def _strip(spec: Any, folder: Path, warnings: DiagnosticGroups) -> None:
    """Delete everything that needs another file, except the meshes that give a body its mass."""
    needed = _keep_massive_meshes(spec, folder, warnings)
    for shape in (*spec.geoms, *spec.sites):
        shape.material = ""
    for light in spec.lights:
        light.texture = ""
    for kind in (*_UNUSED, *_ASSETS):
        for element in list(getattr(spec, kind)):
            spec.delete(element)
    for mesh in list(spec.meshes):
        if mesh_name(mesh) not in needed:
            spec.delete(mesh)
    spec.compiler.fusestatic = False  # A body that is fixed to the world may be the trunk.
    spec.compiler.boundmass = max(spec.compiler.boundmass, NEGLIGIBLE_KG)
    spec.compiler.boundinertia = max(spec.compiler.boundinertia, NEGLIGIBLE_KG**2)


def _keep_massive_meshes(spec: Any, folder: Path, warnings: DiagnosticGroups) -> set[str]:
    """Delete the other mesh shapes. Returns the names of the meshes that are still used."""
    meshes, needed = {mesh_name(mesh): mesh for mesh in spec.meshes}, set()
    never = spec.compiler.inertiafromgeom == mujoco.mjtInertiaFromGeom.mjINERTIAFROMGEOM_FALSE
    first_group, last_group = spec.compiler.inertiagrouprange
    for index, body in enumerate(spec.bodies):
        from_shapes = index > 0 and not never and not _has_inertial(spec, body)
        for geom in [shape for shape in body.geoms if shape.meshname or shape.hfieldname]:
            has_mass = geom.density if isnan(geom.mass) else geom.mass
            mesh = meshes.get(geom.meshname)
            if geom.meshname and mesh is None:
                warnings.add(
                    "shapes omitted, because no <mesh> asset has that name",
                    [f"{body.name} ({geom.meshname})"],
                )
            if mesh and from_shapes and has_mass and first_group <= geom.group <= last_group:
                path = absolute_mesh_path(mesh.file, folder).resolve()
                if not mesh.file or path.is_file():
                    mesh.file = mesh.file and str(path)
                    needed.add(geom.meshname)
                    continue
                warnings.add(
                    "mass omitted, because the mesh that defines it was not found",
                    [f"{body.name} ({mesh.file})"],
                )
            spec.delete(geom)
    return needed
