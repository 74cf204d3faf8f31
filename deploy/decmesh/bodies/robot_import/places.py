"""The file and line of each element of a robot's XML tree, for error messages."""

from pathlib import Path
from xml.etree.ElementTree import Element

from decmesh.bodies.robot_import.error import RobotError

PLACE_INSTRUCTION = "decmesh-place"
"""In expanded xacro, `<?decmesh-place LINE FILE?>` gives the origin of the enclosing element."""


class PlacedElement(Element):
    """An element that was read from a file."""

    line = 0
    file = ""
    """The name of an included or attached file. It is empty for the file that is imported."""
    folder: Path | None = None
    """The folder of an included MuJoCo file."""


def place_text(file: str, line: int) -> str:
    """Return a place as errors give it, after the name of the imported file."""
    return f"included file {file}: line {line}" if file else f"line {line}"


def error_at(element: Element | None, problem: str) -> RobotError:
    """Return an error that starts with the element's place, if it has one."""
    if isinstance(element, PlacedElement):
        problem = f"{place_text(element.file, element.line)}: {problem}"
    return RobotError(problem)


def included_from(element: Element) -> Path | None:
    """Return the folder of the included MuJoCo file that contains an element, if any."""
    return element.folder if isinstance(element, PlacedElement) else None
