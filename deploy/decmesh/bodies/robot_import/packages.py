"""Resolve ROS package names and mesh addresses to local paths, without ROS."""

from os import environ, pathsep
from pathlib import Path

PACKAGE_DEPTH_MAX = 4
"""A package whose folder was renamed is sought in this many folders, from the robot's file up."""


def package_folders(name: str, folder: Path) -> list[Path]:
    """Return the possible places of a package: around `folder`, then on the ROS search paths."""
    above = [folder, *folder.parents]
    return [
        *(each for each in above if each.name == name or _declares(each, name)),
        *(each / name for each in above),
        *(Path(prefix, name) for prefix in _search_path("ROS_PACKAGE_PATH")),
        *(Path(prefix, "share", name) for prefix in _search_path("AMENT_PREFIX_PATH")),
    ]


def mesh_paths(address: str, folder: Path) -> list[Path]:
    """Return the possible paths of a mesh that a file in `folder` refers to, best first."""
    scheme, _, path = address.replace("\\", "/").rpartition("://")
    paths = [folder / path]
    if scheme in ("package", "model"):
        (package, _, rest), folder = path.partition("/"), folder.resolve()
        roots = [*package_folders(package, folder), *[folder, *folder.parents][:PACKAGE_DEPTH_MAX]]
        paths = [root / rest for root in roots]
    return [each for each in dict.fromkeys(paths) if each.name]


def _declares(folder: Path, name: str) -> bool:
    manifest = folder / "package.xml"
    return manifest.is_file() and f"<name>{name}</name>".encode() in manifest.read_bytes()


def _search_path(variable: str) -> list[str]:
    return [entry for entry in environ.get(variable, "").split(pathsep) if entry]
