"""Read the vertices of an STL, OBJ or COLLADA file.

MuJoCo reads neither ASCII STL nor COLLADA, and rejects large or flat meshes.
"""

import re
from os.path import isfile
from pathlib import Path

import numpy as np

from decmesh.bodies.robot_import.collada import collada_vertices
from decmesh.bodies.robot_import.packages import mesh_paths
from decmesh.tabular.columns import Floats
from decmesh.user_text import decode_text

BYTES_MAX = 32 << 20
STL_HEADER_BYTES = 84
_TRIANGLE = np.dtype([("normal", "<f4", 3), ("corners", "<f4", (3, 3)), ("attribute", "<u2")])


class MeshError(Exception):
    """A mesh cannot be used. The message continues a sentence that starts with its name."""


class MissingMeshError(MeshError):
    """No file exists at a mesh's address."""


def read_vertices(address: str, folder: Path) -> Floats:
    """Return the vertices of a mesh, (n, 3). Raises `MeshError`."""
    try:
        file = _find(address, folder)
        if (size := file.stat().st_size) > BYTES_MAX:
            raise MeshError(f"has {size / 2**20:.1f} MiB, over the limit of {BYTES_MAX >> 20} MiB")
        content = file.read_bytes()
    except OSError as error:
        raise MeshError(f"cannot be read: {error.strerror}") from error
    if content.startswith(b"version https://git-lfs"):
        raise MeshError("is a Git LFS pointer")
    damaged = MeshError(f"is not a valid {file.suffix[1:].upper()} file")
    try:
        with np.errstate(all="ignore"):
            vertices = _READERS[file.suffix.lower()](content)
    except ValueError as error:
        raise damaged from error
    if not len(vertices) or not np.isfinite(vertices).all():
        raise damaged
    return vertices


def has_readable_format(address: str, folder: Path) -> bool:
    """Return whether the mesh, or one of the same name, exists in a supported format."""
    try:
        _find(address, folder)
    except MeshError:
        return False
    return True


def _find(address: str, folder: Path) -> Path:
    """Return the file, or else one of the same name in another supported format."""
    paths = mesh_paths(address, folder)
    suffixes = [*_READERS, *map(str.upper, _READERS)]
    for file in (*paths, *(path.with_suffix(suffix) for path in paths for suffix in suffixes)):
        if file.suffix.lower() in _READERS and isfile(file):  # noqa: PTH113 - never raises
            return file
    if any(map(isfile, paths)):
        raise MeshError("is not STL, OBJ or DAE")
    raise MissingMeshError("was not found")


def _stl_vertices(content: bytes) -> Floats:
    """The length identifies a binary file, whose header may also start with `solid`."""
    count = int.from_bytes(content[STL_HEADER_BYTES - 4 : STL_HEADER_BYTES], "little")
    if len(content) >= STL_HEADER_BYTES + count * _TRIANGLE.itemsize:
        triangles = np.frombuffer(content, _TRIANGLE, count, STL_HEADER_BYTES)
        return triangles["corners"].reshape(-1, 3).astype(float)
    if "endsolid" not in (text := decode_text(content).lower()):
        raise ValueError("truncated")
    return _listed_vertices(text, "vertex")


def _obj_vertices(content: bytes) -> Floats:
    if not re.search(r"^[ \t]*f\s", text := decode_text(content).lower(), re.MULTILINE):
        raise ValueError("no faces")
    return _listed_vertices(text, "v")


def _listed_vertices(text: str, keyword: str) -> Floats:
    pattern = rf"^[^\S\n]*{keyword}\s+(\S+)\s+(\S+)\s+([^\s#]+)"
    return np.array(re.findall(pattern, text, re.MULTILINE), float)


_READERS = {".stl": _stl_vertices, ".obj": _obj_vertices, ".dae": collada_vertices}
