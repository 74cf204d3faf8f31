"""Wording of pydantic's validation errors: one line each, with key, value, problem and fix."""

import re
from collections.abc import Iterator, Sequence
from datetime import date, time
from math import isfinite
from typing import Any, Literal, get_args, get_origin

from pydantic import BaseModel, ValidationError
from pydantic.fields import FieldInfo
from pydantic_core import ErrorDetails

from decmesh.scenario.addresses import HOST_PATTERN, HOST_TEMPLATE_PATTERN
from decmesh.scenario.key_completion import tables_in
from decmesh.scenario.messages.key_suggestions import did_you_mean, similar_keys, similar_names
from decmesh.scenario.problems import KeysError, Problem, TableProblem, UnknownKey
from decmesh.scenario.schema.event_tables import LINK_OR_BOARD_PATTERN, LINK_PATTERN
from decmesh.scenario.schema.serial_table import PORT_PATTERN
from decmesh.scenario.schema.tables import NAME_PATTERN, ScenarioTable
from decmesh.scenario.settings import NUMBER, closest_name, hint
from decmesh.scenario.specification import misplaced_key
from protocol.robot.bound_errors import BOUNDS, bound_problem

PATTERN_ERRORS = {
    PORT_PATTERN: "is not a valid serial port; expected a path such as /dev/ttyACM0",
    LINK_PATTERN: "is not a valid link; expected e.g. ankle-knee, or all",
    LINK_OR_BOARD_PATTERN: "is not a valid link or board; expected e.g. ankle-knee, knee or all",
    NAME_PATTERN: "is not a valid name; use up to 16 of a-z, 0-9 and _, with a letter first",
    HOST_PATTERN: "is not a valid address; use a name, 10.0.0.1 or [fd00::1], without a port",
    HOST_TEMPLATE_PATTERN: "is not a valid address; expected e.g. 10.0.{n}.1 or {joint}.local",
}
"""The error text for a string that does not match a pattern, by pattern."""
UNION_MEMBER = re.compile(r"bool|int|float|str|constrained-\w+|[\w-]+\[.*\]")
"""The labels that pydantic adds to a path for the members of a union of plain types."""
EXPECTED = {
    "float_type": ("a number", "2.5"),
    "int_type": ("a whole number", "2"),
    "bool_type": ("true or false", "true"),
    "string_type": ("text", '"text" in quotes'),
    "list_type": ("a list", "[a, b] in brackets"),
    "tuple_type": ("a list", "[a, b] in brackets"),
    "dict_type": ("a table", "{ key = value }"),
    "model_type": ("a table", "{ key = value }"),
    "model_attributes_type": ("a table", "{ key = value }"),
}
"""The kind of value that a type error asks for, and an example."""
SHOWN_MAX = 60
Tables = list[type[BaseModel]]
"""A table, or the members of a union of tables that a tag selects."""


def error_lines(error: ValidationError, root: Any) -> Iterator[str]:
    """Yield the errors of `root`, a table or a union of tables, each as `path: reason`."""
    return map(str, validation_problems(error, root))


def validation_problems(error: ValidationError, root: Any, prefix: str = "") -> Iterator[Problem]:
    """Yield the errors of `root` as records. `prefix` starts each key, e.g. `body.`."""
    tables = tables_in(root)
    by_path: dict[str, list[ErrorDetails]] = {}
    for issue in error.errors():
        keys = _follow(tables, issue["loc"])[0]
        if issue["type"].startswith("union_tag"):
            keys.append(_tag_key(issue))
        by_path.setdefault(".".join(map(str, keys)), []).append(issue)
    for path, issues in by_path.items():  # A union of plain types has an issue for each member.
        specific = [issue for issue in issues if issue["type"] not in EXPECTED]
        if specific and specific[0]["type"] == "extra_forbidden":
            yield _extra_key(prefix + path, specific[0], tables)
            continue
        if specific:
            reason = _reason(specific[0], tables)
        elif any(other.startswith(f"{path}.") for other in by_path):
            continue
        else:
            reason = _wrong_type(issues, tables, path)
        problem = Problem.of(prefix + (f"{path}: {reason}" if path else reason))
        inner = _keys_at_fault((specific or issues)[0])
        yield TableProblem(problem.key, problem.reason, keys=inner) if inner else problem


def _keys_at_fault(issue: ErrorDetails) -> tuple[str, ...]:
    """Return the keys that a validator names, or else all those of an invalid table."""
    if isinstance(error := issue.get("ctx", {}).get("error"), KeysError):
        return error.keys
    return tuple(issue["input"]) if isinstance(issue["input"], dict) else ()


def _reason(issue: ErrorDetails, root: Tables) -> str:
    """Return the value, the problem and the fix of an error other than a wrong type or key."""
    kind, value, context = issue["type"], issue["input"], issue.get("ctx", {})
    if kind in ("value_error", "assertion_error"):
        return str(context["error"])
    if kind == "missing":
        return _missing_key(issue, root)
    if kind.startswith("union_tag") or kind == "literal_error":
        return _wrong_choice(issue, root)
    if kind == "string_pattern_mismatch":
        advice = PATTERN_ERRORS.get(
            context["pattern"], "is not a valid name; use a-z, 0-9 and _, with a letter first"
        )
        return f"{_shown(value)} {advice}"
    return _out_of_range(value, context)


def _out_of_range(value: object, context: dict[str, Any]) -> str:
    """Explain a value that violates a bound."""
    if isinstance(value, float) and not isfinite(value):
        return f"{value} is not a finite number; write e.g. 2.5"
    for bound in BOUNDS.keys() & context.keys():
        limit = str(context[bound]).removesuffix(".0")
        return f"{_shown(value)} {bound_problem(bound, limit)}"
    return f"{_shown(value)} is not valid here; use plain text, numbers, lists and tables"


def _missing_key(issue: ErrorDetails, root: Tables) -> str:
    """Explain a missing key."""
    *parents, key = issue["loc"]
    field = _fields_at(root, parents).get(str(key))
    if field is not None and get_origin(field.annotation) is Literal:
        return f"missing; add it with one of {', '.join(map(str, get_args(field.annotation)))}"
    inner = _fields_at(root, issue["loc"])
    return "missing; add this " + (f"table, whose keys are {', '.join(inner)}" if inner else "key")


def _extra_key(path: str, issue: ErrorDetails, root: Tables) -> Problem:
    """Explain a key that its table does not accept."""
    *parents, last = issue["loc"]
    key, fields = str(last), _fields_at(root, parents)
    for name, field in fields.items():
        if key in getattr(field.validation_alias, "choices", ()):
            reason = f"is another name for {name}, which is also set; remove one of them"
            return Problem(path, reason)
    if root == [ScenarioTable] and (advice := misplaced_key(key, issue["input"])):
        return UnknownKey(path, f"unknown key; {advice}")
    names = list(fields)
    similar = similar_names(key, names)
    if not similar and root == [ScenarioTable] and not parents:
        similar = similar_keys(key)
    if similar:
        return UnknownKey(path, f"unknown key; {did_you_mean(similar)}")
    choices = tuple(names) if closest_name(key, names) is None else ()
    return UnknownKey(path, f"unknown key; {hint(key, names)}", choices=choices)


def _wrong_choice(issue: ErrorDetails, root: Tables) -> str:
    """Explain a value, or the tag of an event or stimulus, that is not among the choices."""
    value, context = issue["input"], issue.get("ctx", {})
    if issue["type"] == "literal_error":
        choices = [choice.strip("'") for choice in re.split(", | or ", context["expected"])]
    else:
        key, tables = _tag_key(issue), _follow(root, issue["loc"])[1]
        choices = [tag for table in tables for tag in get_args(table.model_fields[key].annotation)]
        if not isinstance(value, dict) or key not in value:
            return f"missing; add it with one of {', '.join(choices)}"
        value = value[key]
    if isinstance(value, str) and value in choices:
        return f"{_shown(value)} is text; write {value} without quotes"
    advice = hint(value, choices) if isinstance(value, str) else f"choose from {', '.join(choices)}"
    return f"{_shown(value)} is not a valid choice; {advice}"


def _tag_key(issue: ErrorDetails) -> str:
    return str(issue["ctx"]["discriminator"]).strip("'")


def _wrong_type(issues: list[ErrorDetails], root: Tables, path: str) -> str:
    """Explain a value that has none of the types that its key accepts."""
    kind, value, location = issues[0]["type"], issues[0]["input"], issues[0]["loc"]
    if kind == "list_type" and _is_single_table(root, location, value):
        return f"expected a list of tables; write [[{_heading(path)}]] with double brackets"
    if kind == "model_type" and isinstance(value, list):
        return f"expected one table; write [{_heading(path)}] with single brackets"
    expected = " or ".join(dict.fromkeys(EXPECTED[issue["type"]][0] for issue in issues))
    fix = f"write e.g. {EXPECTED[kind][1]}"
    if kind == "model_type" and (keys := _fields_at(root, location)):
        fix = f"set one of its keys: {', '.join(keys)}"
    elif kind == "float_type" and isinstance(value, int) and not isinstance(value, bool):
        return f"{_shown(value)} is too large; use a smaller number"
    elif kind == "float_type" and str(value).endswith("%"):
        fix = "write a fraction, e.g. 0.2 for 20%"
    elif kind in ("float_type", "int_type") and isinstance(value, str):
        if re.fullmatch(NUMBER, value):
            fix = f"write {value:.{SHOWN_MAX}} without quotes"
        elif re.match(NUMBER, value):
            fix = "write only the number, with a decimal point and in the unit of the key"
    return f"{_shown(value)} is not {expected}; {fix}"


def _shown(value: object) -> str:
    """Return a value as the user would recognise it, shortened if it is long."""
    if isinstance(value, bool):
        return str(value).lower()
    try:
        text = value.isoformat() if isinstance(value, date | time) else repr(value)
    except ValueError:  # An integer with thousands of digits.
        return "the value"
    return text if len(text) <= SHOWN_MAX else f"{text[:SHOWN_MAX]}…"


def _is_single_table(root: Tables, location: Sequence[str | int], value: Any) -> bool:
    """Return whether a value in the place of a list is one table, where tables belong."""
    return isinstance(value, dict) and bool(_follow(root, location)[1])


def _heading(path: str) -> str:
    """Return the TOML heading of the table at a path, which has no indices."""
    return re.sub(r"\.\d+", "", path)


def _fields_at(root: Tables, location: Sequence[str | int]) -> dict[str, FieldInfo]:
    """Return the fields of the table at a pydantic location, such as `event.0.cut`."""
    _, tables = _follow(root, location)
    return {key: field for table in tables for key, field in table.model_fields.items()}


def _follow(
    root: Tables, location: Sequence[str | int]
) -> tuple[list[str | int], list[type[BaseModel]]]:
    """Return the path in the file for a pydantic location, and the tables that it leads to.

    A location also names the member of each union, as `cut` in `event.0.cut.link`. The file
    contains no such key.
    """
    path: list[str | int] = []
    tables = root
    for key in location:
        if isinstance(key, str):
            members = [table for table in tables if _has_tag(table, key)]
            if len(tables) > 1 and members:
                tables = members
                continue
            fields = [table.model_fields[key] for table in tables if key in table.model_fields]
            if not tables and UNION_MEMBER.fullmatch(key):
                continue
            tables = [inner for field in fields for inner in tables_in(field.annotation)]
        path.append(key)
    return path, tables


def _has_tag(table: type[BaseModel], name: str) -> bool:
    """Return whether a table's tag (its `do` or `kind`) can have this value."""
    tags = (table.model_fields.get(key) for key in ("do", "kind"))
    return any(name in get_args(tag.annotation) for tag in tags if tag is not None)
