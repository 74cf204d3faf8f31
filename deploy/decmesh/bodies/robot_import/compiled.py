"""Compile a robot with MuJoCo, without the assets that its dynamics do not depend on."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from math import isnan
from pathlib import Path
from typing import Any, NamedTuple
from warnings import catch_warnings
from xml.etree.ElementTree import Element, tostring

from decmesh.bodies.robot_import import urdf
from decmesh.bodies.robot_import.contacts import enable_paired_shapes
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.error import RobotError
from decmesh.bodies.robot_import.inertia import take_inertia
from decmesh.bodies.robot_import.mesh_shapes import (
    MeshShape,
    add_mesh_sites,
    mesh_name,
    urdf_meshes,
)
from decmesh.bodies.robot_import.removed_options import update_removed_options
from decmesh.bodies.robot_import.source import parse_document, read_referenced
from decmesh.bodies.robot_import.xacro_elements import report_leftovers
from decmesh.tabular.columns import Floats
from plant_server.body.mujoco_library import mujoco

NEGLIGIBLE_KG = 1e-6
"""MuJoCo requires a mass for every moving body. At most this mass counts as none."""
SIZES_MAX = {"bodies": 1000, "joints": 300}
ATTACHED_DEPTH_MAX = 4
_UNUSED = ("sensors", "keys", "tuples", "pairs", "equalities", "skins", "flexes")
_ASSETS = ("materials", "textures", "hfields")
_ON_JOINTS = (mujoco.mjtTrn.mjTRN_JOINT, mujoco.mjtTrn.mjTRN_JOINTINPARENT)
_POSITION = re.compile(r",? line \d+|(?:XML )?Error: ")
"""MuJoCo's line numbers refer to the simplified text."""
_UNKNOWN = {
    r"unrecognized attribute: ('.*?') Element '(.*?)'": r"attribute \1 in <\2>",
    r"unrecognized element Element '(.*?)'": r"element <\1> here",
}


class CompiledRobot(NamedTuple):
    """A MuJoCo model in the file's zero pose."""

    model: Any
    data: Any
    inertias: dict[int, Floats]
    """The tensors that the file specifies, by body, in the body's inertial frame."""
    has_loops: bool
    has_other_actuators: bool
    """Some actuators act on tendons or sites instead of joints."""
    unpowered: frozenset[str]
    """Joints that a URDF marks as having no motor."""
    meshes: dict[int, MeshShape]
    """The mesh shapes, by the site that has their pose."""
    keyframes: dict[str, list[float]]
    """The `qpos` of each named keyframe."""


def compile_robot(
    text: str, folder: Path, notes: DiagnosticGroups, warnings: DiagnosticGroups
) -> CompiledRobot:
    """Compile a file's text; `folder` holds the files it refers to. Raises `RobotError`."""
    root = parse_document(text, folder)
    report_leftovers(root, notes, warnings)
    armatures_kg_m2 = urdf.armatures_kg_m2(root)
    link_meshes = list(urdf_meshes(root, folder))
    has_loops = root.tag == "robot" and urdf.simplify(root, notes, warnings)
    unpowered = urdf.unpowered(root)
    attached: dict[str, bytes] = {}
    _prepare(root, folder, attached, notes, warnings)
    with quiet_mujoco():
        spec = mujoco.MjSpec.from_string(tostring(root, encoding="unicode"), include=attached)
        for kind, limit in SIZES_MAX.items():
            if (count := len(getattr(spec, kind))) > limit:
                raise RobotError(f"{count} {kind} exceed the limit of {limit}; simplify the model")
        has_loops |= _report_constraints(spec, notes, warnings)
        others = [actuator for actuator in spec.actuators if actuator.trntype not in _ON_JOINTS]
        for actuator in others:
            spec.delete(actuator)
        for joint in spec.joints:
            joint.armature = armatures_kg_m2.get(joint.name, joint.armature)
        enable_paired_shapes(spec, notes)
        sites = list(add_mesh_sites(spec, folder))
        sites += [
            (spec.body(link).add_site(), mesh) for link, mesh in link_meshes if spec.body(link)
        ]
        keyframes = {key.name: list(key.qpos) for key in spec.keys if key.name}
        _strip(spec, folder, warnings)
        tensors = [
            (body, take_inertia(body, notes, warnings))
            for body in spec.bodies[1:]
            if _has_inertial(spec, body)
        ]
        model = spec.compile()
        data = mujoco.MjData(model)
        mujoco.mj_kinematics(model, data)
        mujoco.mj_comPos(model, data)
    if not model.njnt:
        raise RobotError("the model has no movable joint")
    if model.body_mass.max() <= NEGLIGIBLE_KG:
        causes = "; ".join(warnings.lines()) or "add <inertial> elements"
        raise RobotError(f"no body has a mass; {causes}")
    inertias = {  # settotalmass scales the inertia with the mass.
        body.id: tensor * (model.body_mass[body.id] / body.mass)
        for body, tensor in tensors
        if body.mass > NEGLIGIBLE_KG
    }
    meshes = {site.id: mesh for site, mesh in sites}
    return CompiledRobot(
        model, data, inertias, has_loops, bool(others), unpowered, meshes, keyframes
    )


@contextmanager
def quiet_mujoco() -> Iterator[None]:
    """Turn errors into `RobotError`. Without a handler, a warning creates MUJOCO_LOG.TXT."""
    handler = mujoco.get_mju_user_warning()
    mujoco.set_mju_user_warning(lambda _: None)
    try:
        with catch_warnings(action="ignore"):
            yield
    except (ValueError, mujoco.FatalError) as error:
        problem = _POSITION.sub("", " ".join(str(error).split()))
        for pattern, unknown in _UNKNOWN.items():
            if match := re.search(pattern, problem):
                problem = (
                    f"MuJoCo {mujoco.__version__} has no {match.expand(unknown)};"
                    " correct it or delete it"
                )
        raise RobotError(problem) from error
    finally:
        mujoco.set_mju_user_warning(handler)


def _prepare(
    root: Element,
    folder: Path,
    attached: dict[str, bytes],
    notes: DiagnosticGroups,
    warnings: DiagnosticGroups,
    *,
    depth: int = 0,
) -> None:
    """Update old options, remove deformable bodies, and add attached models to `attached`."""
    update_removed_options(root, notes)
    for parent in root.findall(".//flexcomp/.."):
        for flex in parent.findall("flexcomp"):
            warnings.add("deformable bodies omitted with their mass", [flex.get("name", "")])
            parent.remove(flex)
    for part in root.findall("asset/model[@file]"):
        name = part.attrib["file"]
        if depth >= ATTACHED_DEPTH_MAX:
            raise RobotError(f"{name}: models are attached over {ATTACHED_DEPTH_MAX} levels deep")
        path, text = read_referenced(name, (folder,))
        inner = parse_document(text, path.parent)
        for mesh in inner.findall("asset/mesh[@file]"):
            mesh.set("file", str(path.parent.resolve() / _mesh_folder(inner) / mesh.attrib["file"]))
        _prepare(inner, path.parent, attached, notes, warnings, depth=depth + 1)
        part.set("file", f"attached_{len(attached)}.xml")
        attached[part.attrib["file"]] = tostring(inner, encoding="utf-8")


def _mesh_folder(root: Element) -> str:
    options = {
        key: value for compiler in root.findall("compiler") for key, value in compiler.items()
    }
    return options.get("meshdir", options.get("assetdir", ""))


def _report_constraints(spec: Any, notes: DiagnosticGroups, warnings: DiagnosticGroups) -> bool:
    """Report the constraints and tendons. Return whether a constraint closes a chain."""
    loops = []
    for constraint in spec.equalities:
        if constraint.type in (mujoco.mjtEq.mjEQ_JOINT, mujoco.mjtEq.mjEQ_TENDON):
            notes.add(
                urdf.COUPLED, [f"{constraint.name1} follows {constraint.name2 or 'a constant'}"]
            )
        elif (
            constraint.active
            and constraint.name2 not in ("", "world")
            and constraint.name1 != "world"
        ):
            loops.append(f"{constraint.name1} to {constraint.name2}")
        else:
            notes.add(
                "equality constraints ignored",
                [f"{constraint.name1}-{constraint.name2 or 'world'}"],
            )
    warnings.add(urdf.CLOSED_CHAINS, loops)
    notes.add("tendons ignored", [tendon.name or "unnamed" for tendon in spec.tendons])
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
    for tendon in spec.tendons:
        tendon.material = ""
    for kind in (*_UNUSED, "tendons", *_ASSETS):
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
            if mesh and from_shapes and has_mass and first_group <= geom.group <= last_group:
                path = (folder / spec.meshdir / mesh.file).resolve()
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
