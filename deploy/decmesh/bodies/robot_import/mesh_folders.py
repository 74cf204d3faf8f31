"""Apply `meshdir`, `assetdir` and `strippath` to the mesh addresses of a robot's XML tree.

Afterwards, each address is relative to the folder of the robot's file, absolute, or in a ROS
package, so that sole, masses and views all read the same file. The address that MuJoCo would open
comes first. If no candidate exists, it is also the one that a note names.
"""

from os.path import isfile
from pathlib import Path
from posixpath import basename, join
from xml.etree.ElementTree import Element

from decmesh.bodies.robot_import.mesh_files import has_readable_format
from decmesh.bodies.robot_import.packages import mesh_paths
from decmesh.bodies.robot_import.places import error_at, included_from


def apply_mesh_folders(root: Element, folder: Path, *, is_attached: bool) -> None:
    """Rewrite the addresses, and remove the compiler's options for them. Raises `RobotError`."""
    is_urdf = root.tag == "robot"
    meshdir, strip = _take_options(root.findall("mujoco/compiler" if is_urdf else "compiler"))
    key = "filename" if is_urdf else "file"
    for mesh in root.findall("link/*/geometry/mesh") if is_urdf else mjcf_meshes(root):
        if not (written := mesh.get(key, "").replace("\\", "/")):
            continue
        name = basename(written) if strip else written
        candidates = [_in_folder(meshdir, name)]
        if is_urdf:
            # ROS ignores the options, and earlier MuJoCo releases stripped the paths by default.
            candidates += [written, _in_folder(meshdir, basename(written)) if meshdir else written]
        elif (beside := included_from(mesh)) is not None:
            candidates += [_in_folder(str(beside), each) for each in (name, candidates[0])]
        if is_attached:  # MuJoCo takes strippath from the model that attaches this one.
            candidates += [_in_folder(meshdir, each) for each in (written, basename(written))]
        mesh.set(key, _first_existing(list(dict.fromkeys(candidates)), folder))


def mjcf_meshes(root: Element) -> list[Element]:
    """Return the elements of a MuJoCo file that name a mesh file."""
    return [*root.findall("asset/mesh[@file]"), *root.findall(".//flexcomp[@file]")]


def absolute_mesh_path(address: str, folder: Path) -> Path:
    """Return the file at an address, or else the first place where it was sought."""
    paths = mesh_paths(address, folder) or [folder]
    return next(filter(isfile, paths), paths[0]).absolute()


def _take_options(compilers: list[Element]) -> tuple[str, bool]:
    """Return the mesh folder and `strippath`. A later `<compiler>` overrides an earlier one."""
    meshdir, strip = "", "false"
    for compiler in compilers:
        meshdir = compiler.attrib.pop("meshdir", compiler.attrib.pop("assetdir", meshdir))
        if (strip := compiler.attrib.pop("strippath", strip)).lower() not in ("true", "false"):
            raise error_at(compiler, f"invalid strippath {strip:.40}; use true or false")
    return meshdir.replace("\\", "/"), strip.lower() == "true"


def _in_folder(folder: str, address: str) -> str:
    return address if "://" in address else join(folder, address)


def _first_existing(addresses: list[str], folder: Path) -> str:
    """Prefer the named file to one of the same name in another format."""
    if len(addresses) == 1:
        return addresses[0]
    exact = (each for each in addresses if any(map(isfile, mesh_paths(each, folder))))
    converted = (each for each in addresses if has_readable_format(each, folder))
    return next(exact, None) or next(converted, addresses[0])
