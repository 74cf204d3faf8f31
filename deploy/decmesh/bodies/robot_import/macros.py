"""Expand a xacro file. xacro evaluates Python expressions, so this runs on request only."""

import sys
from collections.abc import Callable, Iterable
from contextlib import redirect_stdout
from functools import partial
from os.path import relpath
from pathlib import Path
from traceback import walk_tb
from typing import Any
from unittest.mock import patch
from urllib.parse import quote, unquote
from xml.dom.minidom import Node, ProcessingInstruction
from xml.parsers import expat

import xacro
from xacro import substitution_args

from decmesh.bodies.robot_import.error import RobotError
from decmesh.bodies.robot_import.packages import package_folders
from decmesh.bodies.robot_import.places import PLACE_INSTRUCTION, place_text
from decmesh.bodies.robot_import.source import invalid_xml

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
    parse = patch.object(xacro, "parse", partial(_parse_with_places, xacro.parse, path))
    try:
        with find, parse, redirect_stdout(sys.stderr):
            return str(xacro.process_file(str(path), mappings=mappings).toxml())
    except Exception as error:  # An expression in the file can raise anything.
        problem = " ".join(_problem(error).split()) or type(error).__name__
        hint = next((f"; {fix}" for symptom, fix in _FIXES.items() if symptom in problem), "")
        raise RobotError(f"{_place(error)}xacro failed: {problem}{hint}") from error


def _parse_with_places(parse: Callable[..., Any], main: Path, source: Any, filename: str) -> Any:
    """Give each element its place as a first child, which xacro copies and otherwise ignores."""
    file = "" if Path(filename) == main else relpath(filename, main.parent)
    try:
        document = parse(source, filename)
    except expat.ExpatError as error:
        raise invalid_xml(error, file) from error
    parser, lines = expat.ParserCreate(), list[int]()
    parser.StartElementHandler = lambda *_: lines.append(parser.CurrentLineNumber)
    parser.Parse(Path(filename).read_bytes(), True)
    for element, line in zip(document.getElementsByTagName("*"), lines, strict=True):
        place = document.createProcessingInstruction(PLACE_INSTRUCTION, f"{line} {quote(file)}")
        element.insertBefore(place, element.firstChild)
    return document


def _place(error: Exception) -> str:
    """Return the place of the innermost element that xacro was expanding, which it omits."""
    for frame, _ in reversed(list(walk_tb(error.__traceback__))):
        node = frame.f_locals.get("node")
        if isinstance(node, Node) and node.nodeType == Node.TEXT_NODE:
            node = node.parentNode
        if isinstance(place := getattr(node, "firstChild", None), ProcessingInstruction):
            line, _, file = place.data.partition(" ")
            return f"{place_text(unquote(file), int(line))}: "
    return ""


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
