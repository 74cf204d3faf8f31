"""The visible shapes of a robot file, in the file's zero pose and axes. The dynamics ignore them.

A body with a readable mesh shows only its meshes; any other body shows its primitives.
"""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any
from xml.etree.ElementTree import Element

import numpy as np

from decmesh.bodies.robot_import.compiled import CompiledRobot
from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.document import (
    load_document,
    mujoco_spec,
    quiet_mujoco,
    remove_deformables,
)
from decmesh.bodies.robot_import.packages import mesh_paths
from decmesh.bodies.robot_import.places import error_at
from decmesh.bodies.robot_import.source import parse_document
from decmesh.bodies.shapes import Shape
from plant_server.body.mujoco_library import mujoco

MESH_SUFFIXES = (".stl", ".STL", ".obj", ".OBJ")
"""The formats that MuJoCo reads. For any other mesh, a file of the same name in one is used."""
PRIMITIVES = ("box", "capsule", "cylinder", "ellipsoid", "sphere")
HIDDEN_FROM_GROUP = 3
_SECTIONS = ("compiler", "default", "asset", "worldbody")


def visual_shapes(text: str, folder: Path, robot: CompiledRobot) -> tuple[list[Shape], list[str]]:
    """Return the shapes, whose `part` is the index of their body, and the unreadable meshes.

    Raises `RobotError`.
    """
    root, missing = parse_document(text, folder), list[str]()
    if root.tag == "robot":
        with quiet_mujoco():
            shapes = _compiled_shapes(_urdf_spec(root, folder, robot, missing), robot)
    else:
        document = load_document(root, folder, DiagnosticGroups())
        for tree in document.trees:
            remove_deformables(tree)
            tree[:] = [part for part in tree if tree.tag == "robot" or part.tag in _SECTIONS]
        with mujoco_spec(document) as spec:
            _keep_visible(spec, folder, missing)
            shapes = _compiled_shapes(spec, robot)
    return shapes, sorted(set(missing))


def _compiled_shapes(spec: Any, robot: CompiledRobot) -> list[Shape]:
    spec.compiler.fusestatic = spec.compiler.discardvisual = False
    spec.compiler.boundmass = spec.compiler.boundinertia = 1e-6
    spec.compiler.balanceinertia = True
    model = spec.compile()
    data = mujoco.MjData(model)
    mujoco.mj_kinematics(model, data)
    return list(_shapes(model, data, robot))


def _mesh_file(name: str, folder: Path) -> Path | None:
    """Find a mesh that MuJoCo can read."""
    for place in mesh_paths(name, folder):
        for file in (
            place.with_suffix(suffix)
            for suffix in (*{place.suffix} & {*MESH_SUFFIXES}, *MESH_SUFFIXES)
        ):
            if file.is_file() and _is_readable(file):
                return file.resolve()
    return None


def _is_readable(file: Path) -> bool:
    spec = mujoco.MjSpec()
    _add_mesh(spec, "mesh", file)
    with suppress(ValueError):
        spec.compile()
        return True
    return False


def _add_mesh(spec: Any, name: str, file: Path) -> Any:
    shell = mujoco.mjtMeshInertia.mjMESH_INERTIA_SHELL
    return spec.add_mesh(name=name, file=str(file.resolve()), inertia=shell)


def _keep_visible(spec: Any, folder: Path, missing: list[str]) -> None:
    """Keep the bodies and shapes, without whatever needs another file or a collision."""
    lost = set()
    for mesh in [mesh for mesh in spec.meshes if mesh.file]:
        mesh.name = mesh.name or Path(mesh.file).stem
        if file := _mesh_file(mesh.file, folder):
            mesh.file, mesh.inertia = str(file), mujoco.mjtMeshInertia.mjMESH_INERTIA_SHELL
        else:
            missing.append(mesh.file)
            lost.add(mesh.name)
            spec.delete(mesh)
    for shape in (*spec.geoms, *spec.sites):
        shape.material = ""
    for light in spec.lights:
        light.texture = ""
    for geom in list(spec.geoms):
        geom.contype = geom.conaffinity = 0
        if geom.meshname in lost or geom.hfieldname:
            spec.delete(geom)
    for element in (*spec.materials, *spec.textures, *spec.hfields, *spec.skins):
        spec.delete(element)


def _urdf_spec(root: Element, folder: Path, robot: CompiledRobot, missing: list[str]) -> Any:
    """Return a fixed body per link, with its visual shapes or else its collision shapes."""
    spec = mujoco.MjSpec()
    for link in root.findall("link[@name]"):
        number = mujoco.mj_name2id(robot.model, mujoco.mjtObj.mjOBJ_BODY, link.attrib["name"])
        if number <= 0:
            continue
        pose = {"pos": robot.data.xpos[number], "quat": robot.data.xquat[number]}
        body, lost = spec.worldbody.add_body(name=link.attrib["name"], **pose), list[str]()
        for kind in ("visual", "collision"):
            for part in [] if body.geoms else link.findall(kind):
                _add_urdf_shape(spec, body, part, folder, lost)
        missing += [] if any(geom.meshname for geom in body.geoms) else lost
    return spec


def _add_urdf_shape(spec: Any, body: Any, part: Element, folder: Path, missing: list[str]) -> None:
    shape, origin = part.find("geometry/*"), part.find("origin")
    if shape is None:
        return
    quaternion = np.zeros(4)
    mujoco.mju_euler2Quat(quaternion, _numbers(origin, "rpy", "0 0 0"), "XYZ")
    pose = {
        "pos": _numbers(origin, "xyz", "0 0 0"),
        "quat": quaternion,
        "contype": 0,
        "conaffinity": 0,
    }
    if shape.tag == "mesh":
        if (file := _mesh_file(name := shape.get("filename", ""), folder)) is None:
            missing.append(name)
            return
        mesh = _add_mesh(spec, str(len(spec.meshes)), file)
        mesh.scale = _numbers(shape, "scale", "1 1 1")
        body.add_geom(type=mujoco.mjtGeom.mjGEOM_MESH, meshname=mesh.name, **pose)
    elif shape.tag in PRIMITIVES:
        radius_m, length_m = (_numbers(shape, key, "1")[0] for key in ("radius", "length"))
        box_m = 0.5 * _numbers(shape, "size", "1 1 1")
        size_m = box_m if shape.tag == "box" else np.array([radius_m, 0.5 * length_m, radius_m])
        if size_m.min() > 0.0:
            body.add_geom(
                type=getattr(mujoco.mjtGeom, f"mjGEOM_{shape.tag.upper()}"), size=size_m, **pose
            )


def _numbers(element: Element | None, key: str, default: str) -> Any:
    text, count = default if element is None else element.get(key, default), len(default.split())
    with suppress(ValueError):
        values = np.array(text.split(), float)
        if len(values) == count and np.isfinite(values).all():
            return values
    raise error_at(
        element, f"{key}={text!r} of a shape is invalid; expected {count} finite numbers"
    )


def _shapes(model: Any, data: Any, robot: CompiledRobot) -> Iterator[Shape]:
    for body in range(1, model.nbody):
        name = model.body(body).name
        part = str(robot.model.body(name).id if name else body)
        geoms = np.flatnonzero((model.geom_bodyid == body) & (model.geom_rgba[:, 3] > 0)).tolist()
        geoms = [i for i in geoms if model.geom_group[i] < HIDDEN_FROM_GROUP] or geoms
        kinds = {
            i: mujoco.mjtGeom(model.geom_type[i]).name[len("mjGEOM_") :].lower() for i in geoms
        }
        wanted, seen = ("mesh",) if "mesh" in kinds.values() else PRIMITIVES, set()
        for i in (i for i in geoms if kinds[i] in wanted):
            mesh, number = None, model.geom_dataid[i]
            if kinds[i] == "mesh":
                if (key := (number, *data.geom_xpos[i])) in seen:
                    continue  # The same mesh for display and for collisions.
                seen.add(key)
                vertices_m = model.mesh_vert[model.mesh_vertadr[number] :][
                    : model.mesh_vertnum[number]
                ]
                faces = model.mesh_face[model.mesh_faceadr[number] :][: model.mesh_facenum[number]]
                mesh = vertices_m.astype(float), faces.copy()
            turn, size_m = data.geom_xmat[i].reshape(3, 3).copy(), model.geom_size[i].copy()
            yield Shape(part, kinds[i], size_m, data.geom_xpos[i].copy(), turn, mesh)
