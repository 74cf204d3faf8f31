"""Read a robot file into one XML tree, with its includes.

The parser tolerates the same departures from XML as MuJoCo and the ROS tools: undeclared namespace
prefixes, `--` in comments and white space before the declaration. Nothing is evaluated.
"""

import re
from pathlib import Path
from urllib.parse import unquote
from xml.etree.ElementTree import Element
from xml.parsers import expat

from decmesh.bodies.robot_import.error import RobotError
from decmesh.bodies.robot_import.mesh_folders import apply_mesh_folders
from decmesh.bodies.robot_import.places import (
    PLACE_INSTRUCTION,
    PlacedElement,
    error_at,
    place_text,
)
from decmesh.bodies.robot_import.xacro_elements import reject_unexpanded
from decmesh.user_text import read_user_text
from protocol.process.text_file import TextFileError

BYTES_MAX = 20 << 20
INCLUDES_MAX = 200
DEPTH_MAX = 400
_IGNORED = re.compile(r"<!--.*?(?:-->|\Z)|<\?xml\s[^<>]*>", re.DOTALL)


def file_text(path: Path) -> str:
    """Read and decode a robot file. Raises `OSError` and `RobotError`."""
    try:
        return read_user_text(path, BYTES_MAX)
    except TextFileError as error:
        raise RobotError(f"expected a URDF or MuJoCo XML file, but {error}") from error


def parse_document(text: str, folder: Path, file: str = "") -> Element:
    """Parse a robot, insert the files that it includes from `folder`, and locate its meshes.

    `file` is the name of an attached model, for errors. Raises `RobotError`.
    """
    root = _parse(text, file)
    reject_unexpanded(root)
    if root.tag not in ("robot", "mujoco"):
        raise error_at(
            root, f"unsupported root element <{root.tag}>; expected <robot> (URDF) or <mujoco>"
        )
    if root.tag == "mujoco":
        _insert_includes(root, (folder,), [])
    elif (include := root.find("include")) is not None:
        name = include.get("filename") or include.get("file")
        raise error_at(
            include, f"URDF cannot include {name}; write <xacro:include> and use --xacro"
        )
    apply_mesh_folders(root, folder, is_attached=bool(file))
    return root


def read_referenced(reference: Element, folders: tuple[Path, ...]) -> tuple[Path, str]:
    """Return the path and text of the file that an element refers to. Raises `RobotError`."""
    if not (name := reference.get("file", "")):
        raise error_at(reference, f'<{reference.tag}> names no file; add file="..."')
    paths = [folder / name.replace("\\", "/") for folder in folders]
    try:
        path = next((path for path in paths if path.is_file()), None)
        if path is not None:
            return path.resolve(), file_text(path)
    except OSError as error:
        raise error_at(reference, f"included file {name}: {error.strerror}") from error
    except RobotError as error:
        raise error_at(reference, f"included file {name}: {error}") from error
    raise error_at(
        reference, f"included file {name} not found in {folders[0].resolve()}; copy it there"
    )


def invalid_xml(error: expat.ExpatError, file: str) -> RobotError:
    """Return the error for a file that is not well-formed."""
    place, problem = place_text(file, error.lineno), expat.ErrorString(error.code)
    return RobotError(f"{place}: invalid XML ({problem}); expected a URDF or MuJoCo XML file")


def _parse(text: str, file: str, folder: Path | None = None) -> Element:
    parser, top = expat.ParserCreate(), PlacedElement("document")
    parents, expanded = [top], set[Element]()

    def start(tag: str, attributes: dict[str, str]) -> None:
        element = PlacedElement(tag, attributes)
        element.file, element.line, element.folder = file, parser.CurrentLineNumber, folder
        if len(parents) > DEPTH_MAX:
            raise error_at(element, f"over {DEPTH_MAX} nested elements")
        parents[-1].append(element)
        parents.append(element)

    def instruction(target: str, content: str) -> None:
        # Only the first counts. xacro leaves those of the elements that it has replaced.
        line, _, origin = content.partition(" ")
        if target == PLACE_INSTRUCTION and line.isdecimal() and parents[-1] not in expanded:
            expanded.add(parents[-1])
            parents[-1].file, parents[-1].line = unquote(origin), int(line)

    parser.StartElementHandler, parser.EndElementHandler = start, lambda _: parents.pop()
    parser.ProcessingInstructionHandler = instruction
    # Line breaks are kept, so that errors have the file's line numbers.
    plain = _IGNORED.sub(lambda match: "\n" * match[0].count("\n"), text)
    try:
        parser.Parse(plain.rstrip("\0\x1a \r\n"), True)
    except expat.ExpatError as error:
        raise invalid_xml(error, file) from error
    return top[0]


def _insert_includes(parent: Element, folders: tuple[Path, ...], visited: list[Path]) -> None:
    """Replace <include> elements by their files.

    Like MuJoCo, search beside the main file first, then beside the including file.
    """
    children: list[Element] = []
    for child in parent:
        if child.tag != "include":
            _insert_includes(child, folders, visited)
            children.append(child)
            continue
        name = child.get("file", "")
        path, text = read_referenced(child, folders)
        if path in visited:
            raise error_at(child, f"{name} is included twice; MuJoCo allows each file once")
        if len(visited) >= INCLUDES_MAX:
            raise error_at(child, f"{name}: over {INCLUDES_MAX} included files")
        visited.append(path)
        included = _parse(text, name, path.parent)
        _insert_includes(included, (folders[0], path.parent), visited)
        children += included
    parent[:] = children
