"""Distinguish a xacro file from a URDF in which some xacro elements were left behind.

ROS and Pinocchio skip unknown elements, so such a URDF is valid for them. It is accepted if it
describes a robot by itself, and nothing in it shows that expansion would change that robot.
"""

import re
from collections.abc import Iterator
from xml.etree.ElementTree import Element

from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.places import error_at

_EXPRESSION = re.compile(r"\$\{|\$\((?:arg|eval)\s")
_DEFINITIONS = ("macro", "property", "arg")
_CONDITIONS = ("if", "unless")
_WITHOUT_DYNAMICS = ("visual", "material", "gazebo", "transmission", "ros2_control")


def reject_unexpanded(root: Element) -> None:
    """Raise `RobotError` if the document needs xacro."""
    for element, cause in _needs(root):
        raise error_at(
            element,
            f"the file uses xacro ({cause}); delete that if it is a leftover, or expand the file"
            " with --xacro if you trust it, since xacro evaluates expressions",
        )


def report_leftovers(root: Element, notes: DiagnosticGroups, warnings: DiagnosticGroups) -> None:
    """Name the xacro elements of a URDF. One that could stand for a part is a warning."""
    commands, relevant = _commands(root), set(_relevant(root))
    for element, command in commands.items():
        name = element.get("filename") or element.get("name")
        label = f"<{element.tag} {name}>" if name else f"<{element.tag}>"
        if element in relevant and command not in (*_DEFINITIONS, *_CONDITIONS):
            warnings.add(
                "xacro elements ignored, as in ROS; if they stand for parts, import the original"
                " with --xacro",
                [label],
            )
        else:
            notes.add("xacro elements ignored, as in ROS", [label])


def _needs(root: Element) -> Iterator[tuple[Element, str]]:
    """Yield the elements and expressions without which the robot would be incomplete."""
    commands, relevant = _commands(root), list(_relevant(root))
    used = {element: commands[element] for element in relevant if element in commands}
    macros = {element.get("name") for element, command in used.items() if command == "macro"}
    has_macros = bool(macros) or "include" in used.values()
    is_whole = root.tag == "robot" and _is_whole(root)
    for element, command in used.items():
        if command in _CONDITIONS:
            has_effect = any(part not in commands for part in _relevant(element))
        else:
            has_effect = has_macros and command not in (*_DEFINITIONS, "include")
        if has_effect or not is_whole:
            yield element, f"<{element.tag}>"
    for part in root:
        if part.tag in macros:  # Early versions of xacro called macros without a prefix.
            yield part, f"<{part.tag}>"
        if root.tag == "mujoco" or part.tag in ("link", "joint"):
            for element in (part, *_relevant(part)):
                values = (value for key, value in element.items() if key != "filename")
                yield from ((element, value) for value in values if _EXPRESSION.search(value))


def _commands(root: Element) -> dict[Element, str]:
    """Return the xacro elements, each with its tag without the prefix."""
    prefixes = {"xacro"} | {
        key.removeprefix("xmlns:") for key, uri in root.attrib.items() if "/xacro" in uri
    }
    tags = {element: element.tag.rpartition(":") for element in root.iter()}
    return {
        element: command
        for element, (prefix, _, command) in tags.items()
        if prefix in prefixes or element.tag == "macro"
    }


def _relevant(parent: Element) -> Iterator[Element]:
    """Yield the descendants that can affect the dynamics, without the bodies of definitions."""
    for child in parent:
        if child.tag not in _WITHOUT_DYNAMICS:
            yield child
            if child.tag.rpartition(":")[2] not in _DEFINITIONS:
                yield from _relevant(child)


def _is_whole(robot: Element) -> bool:
    """Return whether a URDF has a movable joint, and the links of all its joints."""
    links = {link.get("name") for link in robot.findall("link")}
    moves = any(joint.get("type") != "fixed" for joint in robot.findall("joint"))
    return moves and all(end.get("link") in links for end in robot.findall("joint/*[@link]"))
