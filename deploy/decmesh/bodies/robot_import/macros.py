"""Expand a xacro file. xacro evaluates Python expressions, so this runs on request only."""

import sys
from collections.abc import Iterable
from contextlib import redirect_stdout
from functools import partial
from pathlib import Path
from unittest.mock import patch

import xacro
from xacro import substitution_args

from decmesh.bodies.robot_import.error import RobotError
from decmesh.bodies.robot_import.packages import package_folders

_FIXES = {
    "Undefined substitution arg": "set it with --xacro-arg NAME=VALUE",
    "unknown macro": "include the file that defines it, or delete the element",
}


def expand_xacro(path: Path, arguments: Iterable[str] = ()) -> str:
    """Return the expanded text; `arguments` are NAME=VALUE. Raises `RobotError`."""
    mappings = {}
    for argument in arguments:
        name, equals, value = argument.partition("=")
        if not equals:
            raise RobotError(f"invalid --xacro-arg {argument!r}; expected NAME=VALUE")
        mappings[name.removesuffix(":")] = value
    # xacro's own $(find) needs a ROS installation, and it has no hook to replace the search.
    find = patch.object(substitution_args, "_eval_find", partial(_find_package, path.resolve()))
    try:
        with find, redirect_stdout(sys.stderr):
            return str(xacro.process_file(str(path), mappings=mappings).toxml())
    except Exception as error:  # An expression in the file can raise anything.
        problem = " ".join(_problem(error).split()) or type(error).__name__
        hint = next((f"; {fix}" for symptom, fix in _FIXES.items() if symptom in problem), "")
        raise RobotError(f"xacro failed: {problem}{hint}") from error


def _problem(error: Exception) -> str:
    """Return the message without the Python classes and repetitions that xacro adds to it."""
    if isinstance(error, OSError) and error.filename:
        return f"cannot read {error.filename}: {error.strerror}"
    if not isinstance(error, xacro.XacroException) or error.exc is None:
        return str(error)
    if isinstance(error.exc, OSError | RobotError):
        return _problem(error.exc)
    context = error.args[0] or ""
    if context.startswith("<class "):
        context = ""
    return f"{context} {_problem(error.exc)} {error.suffix or ''}"


def _find_package(path: Path, name: str) -> str:
    """Find a ROS package above or beside the file, or on the ROS search paths."""
    for folder in package_folders(name, path.parent):
        if folder.is_dir():
            return str(folder)
    raise RobotError(f"package {name} not found; add its parent folder to ROS_PACKAGE_PATH")
