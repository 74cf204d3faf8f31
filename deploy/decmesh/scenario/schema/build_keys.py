"""The types of a step board's keys `source`, `include_dirs` and `defines`."""

import math
import re
from typing import Annotated, Any

from pydantic import AfterValidator, Field, PlainValidator, WithJsonSchema

from decmesh.scenario.problems import KeysError
from protocol.robot.step import BUILD_ENTRIES_MAX, MACRO_NAME

TEXT_MAX = 4096
MacroValue = bool | int | float | str


def _path(value: Any) -> str:
    if not isinstance(value, str) or not 0 < len(value) <= TEXT_MAX or "\0" in value:
        raise ValueError(
            f"{value!r:.40} is not a valid path; expected the name of a file or folder"
        )
    return value


def _source(value: Any) -> str | list[str]:
    if not isinstance(value, list):
        return _path(value)
    if not 0 < len(value) <= BUILD_ENTRIES_MAX:
        raise ValueError(f"the list has {len(value):,} paths; use 1 to {BUILD_ENTRIES_MAX:,}")
    return list(map(_path, value))


def _macro_value(value: Any) -> MacroValue:
    is_text = isinstance(value, str) and value.isprintable() and len(value) <= TEXT_MAX
    if is_text or isinstance(value, int) or (isinstance(value, float) and math.isfinite(value)):
        checked: MacroValue = value
        return checked
    raise ValueError(
        f"{value!r:.40} is not a valid macro value; use a finite number, a boolean or one line of"
        " text"
    )


def _macro_names(defines: dict[str, MacroValue]) -> dict[str, MacroValue]:
    for name in defines:
        if not re.match(MACRO_NAME, name):
            raise KeysError(f"{name!r:.40} is not a valid macro name; expected e.g. NODE_ID", name)
    return defines


def macro_text(value: MacroValue) -> str:
    """Return a macro's replacement text. A string is C code, so a string literal needs quotes."""
    return str(int(value) if isinstance(value, bool) else value)


SourcePaths = Annotated[
    str | list[str], PlainValidator(_source), WithJsonSchema({"type": "string or list of string"})
]
IncludeDirs = Annotated[
    list[Annotated[str, AfterValidator(_path)]], Field(max_length=BUILD_ENTRIES_MAX)
]
Defines = Annotated[
    dict[str, Annotated[MacroValue, PlainValidator(_macro_value)]],
    Field(max_length=BUILD_ENTRIES_MAX),
    AfterValidator(_macro_names),
]
