"""Formatting of pydantic's validation errors as one line each, with the path of the key."""

import re
from collections.abc import Iterator, Sequence
from typing import Any, get_args

from pydantic import BaseModel, ValidationError

from decmesh.scenario.addresses import HOST_PATTERN, HOST_TEMPLATE_PATTERN
from decmesh.scenario.event_tables import LINK_PATTERN
from decmesh.scenario.settings import hint
from decmesh.scenario.tables import NAME_PATTERN

PATTERN_ERRORS = {
    LINK_PATTERN: "is not a valid link; expected e.g. ankle-knee, or all",
    NAME_PATTERN: "is not a valid name; use up to 16 of a-z, 0-9 and _, with a letter first",
    HOST_PATTERN: "is not a valid address; use a name, 10.0.0.1 or [fd00::1], without a port",
    HOST_TEMPLATE_PATTERN: "is not a valid address; expected e.g. 10.0.{n}.1 or {joint}.local",
}
"""The error text for a string that does not match a pattern, by pattern."""
UNION_MEMBER = re.compile(r"bool|int|float|str|constrained-\w+|[\w-]+\[.*\]")
"""The labels that pydantic adds to a path for the members of a union of plain types."""


def error_lines(error: ValidationError, root: type[BaseModel]) -> Iterator[str]:
    """Yield the errors of a `root` table, each as `path: reason`."""
    for issue in error.errors():
        path = ".".join(map(str, _follow(root, issue["loc"])[0]))
        message = issue["msg"].removeprefix("Value error, ")
        if issue["type"] == "extra_forbidden":
            *parents, key = issue["loc"]
            message = f"unknown key; {hint(str(key), _keys_at(root, parents))}"
        elif issue["type"] == "string_pattern_mismatch":
            message = (
                f"{issue['input']!r} {PATTERN_ERRORS.get(issue['ctx']['pattern'], 'is invalid')}"
            )
        elif issue["type"] == "float_type" and str(issue["input"]).endswith("%"):
            message = f"{issue['input']!r:.20} is not a number; write a fraction, e.g. 0.2 for 20%"
        elif issue["type"] in ("float_type", "int_type"):
            message += f", not {issue['input']!r:.40}"
        elif issue["type"] == "list_type" and _is_single_table(root, issue["loc"], issue["input"]):
            message = f"expected a list of tables; write [[{_heading(path)}]] with double brackets"
        elif issue["type"] == "model_type" and isinstance(issue["input"], list):
            message = f"expected one table; write [{_heading(path)}] with single brackets"
        elif issue["type"] == "literal_error" and not str(issue["input"]).isascii():
            message += f", not {issue['input']!r:.40}"  # It may only look like a valid choice.
        yield f"{path}: {message[0].lower()}{message[1:]}"


def _is_single_table(root: type[BaseModel], location: Sequence[str | int], value: Any) -> bool:
    """Return whether a value in the place of a list is one table, where tables belong."""
    return isinstance(value, dict) and bool(_follow(root, location)[1])


def _heading(path: str) -> str:
    """Return the TOML heading of the table at a path, which has no indices."""
    return re.sub(r"\.\d+", "", path)


def _keys_at(root: type[BaseModel], location: Sequence[str | int]) -> list[str]:
    """Return the keys of the table at a pydantic location, such as `event.0.cut`."""
    _, tables = _follow(root, location)
    return list(dict.fromkeys(key for table in tables for key in table.model_fields))


def _follow(
    root: type[BaseModel], location: Sequence[str | int]
) -> tuple[list[str | int], list[type[BaseModel]]]:
    """Return the path in the file for a pydantic location, and the tables that it leads to.

    A location also names the member of each union, as `cut` in `event.0.cut.link`. The file
    contains no such key.
    """
    path: list[str | int] = []
    tables: list[type[BaseModel]] = [root]
    for key in location:
        if isinstance(key, str):
            members = [table for table in tables if _has_tag(table, key)]
            if len(tables) > 1 and members:
                tables = members
                continue
            fields = [table.model_fields[key] for table in tables if key in table.model_fields]
            if not tables and UNION_MEMBER.fullmatch(key):
                continue
            tables = [inner for field in fields for inner in _tables_in(field.annotation)]
        path.append(key)
    return path, tables


def _tables_in(annotation: Any) -> list[type[BaseModel]]:
    """Return the tables in a type annotation, including those inside lists and unions."""
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return [annotation]
    return [table for inner in get_args(annotation) for table in _tables_in(inner)]


def _has_tag(table: type[BaseModel], name: str) -> bool:
    """Return whether a table's tag (its `do` or `kind`) can have this value."""
    tags = (table.model_fields.get(key) for key in ("do", "kind"))
    return any(name in get_args(tag.annotation) for tag in tags if tag is not None)
