"""Sphinx extension: the Python reference, made from the names that `decmesh` exports."""

import inspect
import re

from sphinx.application import Sphinx

import decmesh
from decmesh import controller

PAGE = "deploy/site/python-reference"
INDENTED_BLOCK = re.compile(r"^(\S.*\n\n)(?=    )", re.MULTILINE)
ABSOLUTE_VALUE = re.compile(r"(?<!\S)\|\w[^|\n]*\|")
TUPLE_FIELD = re.compile(r"Alias for field number \d+")
BEFORE_NAPOLEON = 400


def setup(app: Sphinx) -> None:
    """Register the extension."""
    # Autodoc omits the members of a class that is exported under another name.
    decmesh.Scenario.__name__ = decmesh.Scenario.__qualname__ = "Scenario"
    app.connect("source-read", _add_names)
    app.connect("autodoc-process-docstring", _convert_docstring, priority=BEFORE_NAPOLEON)


def _add_names(_app: Sphinx, page: str, source: list[str]) -> None:
    if page != PAGE:
        return
    scripting = [name for name in decmesh.__all__ if name not in controller.__all__]
    functions = [name for name in scripting if inspect.isfunction(getattr(decmesh, name))]
    errors = [name for name in scripting if name.endswith("Error")]
    sections = {
        "Functions": functions,
        "Classes": [name for name in scripting if name not in functions + errors],
        "Exceptions": errors,
        "Controllers and election rules": controller.__all__,
    }
    for title, names in sections.items():
        source[0] += "\n".join(["", title, "-" * len(title), "", *map(_directive, names)])


def _directive(name: str) -> str:
    value = getattr(decmesh, name)
    if inspect.isfunction(value):
        return f".. autofunction:: {name}\n"
    if issubclass(value, Exception):
        return f".. autoexception:: {name}\n"
    # Users only receive this class, whose signature would repeat its many fields.
    signature = "(...)" if value is decmesh.BoardConfig else ""
    return f".. autoclass:: {name}{signature}\n   :members:\n   :undoc-members:\n"


def _convert_docstring(
    _app: Sphinx, kind: str, _name: str, _object: object, _options: object, lines: list[str]
) -> None:
    """Mark indented blocks and `|x|` as code, and remove the default text of tuple fields."""
    language = "text" if kind == "module" else "python"
    text = INDENTED_BLOCK.sub(rf"\1.. code-block:: {language}\n\n", "\n".join(lines))
    lines[:] = TUPLE_FIELD.sub("", ABSOLUTE_VALUE.sub(r"`\g<0>`", text)).split("\n")
