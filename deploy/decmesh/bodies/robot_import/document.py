"""Pass a robot's XML trees to MuJoCo, and trace its errors back to the user's files.

MuJoCo parses a rewritten text, so its line numbers are not those of any file. That text has one
element on each line, and attached models continue the numbering, so a line identifies an element.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple
from warnings import catch_warnings
from xml.etree.ElementTree import Element
from xml.sax.saxutils import quoteattr

from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.error import RobotError
from decmesh.bodies.robot_import.mesh_folders import absolute_mesh_path, mjcf_meshes
from decmesh.bodies.robot_import.places import error_at, included_from
from decmesh.bodies.robot_import.removed_options import update_removed_options
from decmesh.bodies.robot_import.source import parse_document, read_referenced
from plant_server.body.mujoco_library import mujoco

ATTACHED_DEPTH_MAX = 4
_LINE = re.compile(r", line (\d+)")
_NAME = re.compile(r"Element name '(.+?)', id")
_NOISE = re.compile(
    r", line \d+| ?Element (?:name '.*?', id -?\d+|'\w+')|(?:XML )?Error: "
    r"|could not parse model file with error: "
)
_UNKNOWN = {
    r"unrecognized attribute: ('.*?') Element '(.*?)'": r"attribute \1 in <\2>",
    r"unrecognized element Element '(.*?)'": r"element <\1> here",
}


class Document(NamedTuple):
    """The XML trees of a robot."""

    root: Element
    attached: dict[str, Element]
    """The models that `<asset><model>` refers to, by the file name that MuJoCo is given."""

    @property
    def trees(self) -> list[Element]:
        """All trees. A model precedes the one that attaches it."""
        return [*self.attached.values(), self.root]


def load_document(root: Element, folder: Path, notes: DiagnosticGroups) -> Document:
    """Read the attached models, and update the old options of all. Raises `RobotError`."""
    document = Document(root, {})
    _attach(root, folder, document.attached, notes, depth=0)
    return document


def remove_deformables(tree: Element) -> list[str]:
    """Remove the deformable bodies, and return their names."""
    names = []
    for parent in tree.findall(".//flexcomp/.."):
        for flex in parent.findall("flexcomp"):
            names.append(flex.get("name", ""))
            parent.remove(flex)
    return names


@contextmanager
def mujoco_spec(document: Document) -> Iterator[Any]:
    """Yield the document's `MjSpec`. Errors in the block become a `RobotError` with a place."""
    elements: list[Element] = []
    files = {name: _text(tree, elements).encode() for name, tree in document.attached.items()}
    text = _text(document.root, elements)
    with quiet_mujoco(elements):
        yield mujoco.MjSpec.from_string(text, include=files)


@contextmanager
def quiet_mujoco(elements: list[Element] | None = None) -> Iterator[None]:
    """Turn errors into `RobotError`. Without a handler, a warning creates MUJOCO_LOG.TXT."""
    handler = mujoco.get_mju_user_warning()
    mujoco.set_mju_user_warning(lambda _: None)
    try:
        with catch_warnings(action="ignore"):
            yield
    except (ValueError, mujoco.FatalError) as error:
        raise _located(" ".join(str(error).split()), elements or []) from error
    finally:
        mujoco.set_mju_user_warning(handler)


def mujoco_place(element: Any) -> str:
    """Return the end of an error in `mujoco_spec` that locates an element of the spec."""
    return f"Element name '{element.name}', id 0" + (f", {element.info}" if element.info else "")


def problem_of(message: str) -> str:
    """Return an error of MuJoCo in one line, without its place."""
    message = " ".join(message.split())
    for pattern, unknown in _UNKNOWN.items():
        if match := re.search(pattern, message):
            return (
                f"MuJoCo {mujoco.__version__} has no {match.expand(unknown)};"
                " correct it or delete it"
            )
    return _NOISE.sub("", message)


def _attach(
    root: Element, folder: Path, attached: dict[str, Element], notes: DiagnosticGroups, depth: int
) -> None:
    update_removed_options(root, notes)
    # MuJoCo knows no folder, and the meshes of the imported file keep their names for the notes.
    for mesh in mjcf_meshes(root):
        if depth or mesh.tag == "flexcomp":
            mesh.set("file", str(absolute_mesh_path(mesh.attrib["file"], folder)))
    for part in root.findall("asset/model[@file]"):
        name = part.attrib["file"]
        if depth >= ATTACHED_DEPTH_MAX:
            raise error_at(part, f"{name}: models are attached over {depth} levels deep")
        path, text = read_referenced(part, (folder, included_from(part) or folder))
        inner = parse_document(text, path.parent, name)
        _attach(inner, path.parent, attached, notes, depth + 1)
        part.set("file", f"attached_{len(attached)}.xml")
        attached[part.attrib["file"]] = inner


def _text(tree: Element, elements: list[Element]) -> str:
    """Serialise a tree, and append its elements, so that `elements[i]` is on line i + 1."""
    parts = ["\n" * len(elements)]

    def write(element: Element) -> None:
        elements.append(element)
        attributes = "".join(f" {key}={quoteattr(value)}" for key, value in element.items())
        parts.append(f"<{element.tag}{attributes}>\n")
        for child in element:
            write(child)
        parts.append(f"</{element.tag}>")

    write(tree)
    return "".join(parts)


def _located(message: str, elements: list[Element]) -> RobotError:
    """MuJoCo gives the line of an element, or for URDF joints and keyframes only its name."""
    problem, name = problem_of(message), _NAME.search(message)
    if (line := _LINE.search(message)) and 0 < int(line[1]) <= len(elements):
        candidates = [elements[int(line[1]) - 1]]
    else:
        candidates = [each for each in elements if name and each.get("name") == name[1]]
        if len(candidates) > 1:  # A link often has the name of its joint.
            tag = "joint" if "joint" in problem else "link"
            candidates = [each for each in candidates if each.tag == tag]
    if len(candidates) != 1:
        return RobotError(f"{name[1]}: {problem}" if name else problem)
    return error_at(candidates[0], f"{_label(candidates[0], elements)}: {problem}")


def _label(element: Element, elements: list[Element]) -> str:
    """Name an element or its body, because a generated file may have everything on one line."""
    if name := element.get("name"):
        return f"{element.tag} {name}"
    parents = {child: parent for parent in elements for child in parent}
    owner = parents.get(element)
    while owner is not None and not owner.get("name"):
        owner = parents.get(owner)
    return f"<{element.tag}>" + ("" if owner is None else f" in {owner.tag} {owner.get('name')}")
