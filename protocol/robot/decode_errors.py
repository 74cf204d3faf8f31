"""Wording of msgspec's decoding errors: key, value, problem and fix, as in scenario files."""

import json
import re
from collections.abc import Callable
from math import isfinite
from typing import Any, NamedTuple

from protocol.robot.bound_errors import bound_problem

SHOWN_MAX = 40
_ERROR = re.compile(r"(?P<reason>.*?)(?: - at `(?:key` in `)?\$(?P<path>[^`]*)`)?", re.DOTALL)
_STEP = re.compile(r"\.(\w+)|\[(\d+|\.\.\.)\]")
_ANY_KEY = "..."
"""How msgspec names an entry of a dictionary in a path."""
_KINDS = {
    "int": "a whole number",
    "float": "a number",
    "str": "text",
    "bytes": "bytes",
    "bool": "true or false",
    "array": "a list",
    "object": "a table",
    "null": "null",
}
_BOUND_NAMES = {">": "gt", ">=": "ge", "<": "lt", "<=": "le"}
_UNKNOWN = object()


class DecodeProblem(NamedTuple):
    """A decoding error in plain words."""

    path: list[str]
    """The keys and indices that lead to the value."""
    reason: str


def decode_problem(error: Exception, data: object) -> DecodeProblem:
    """Explain the error that msgspec raised for `data`, a tree of lists and dictionaries."""
    match = _ERROR.fullmatch(str(error))
    assert match is not None, "everything matches"
    path = [name or index for name, index in _STEP.findall(match["path"] or "")]
    reason = match["reason"].replace("`", "")
    for pattern, explain in _EXPLANATIONS.items():
        if parts := re.fullmatch(pattern, reason, re.DOTALL):
            reason = explain(_value_at(data, path), *parts.groups())
            break
    else:  # The struct's own check wrote the text.
        reason = reason[:1].lower() + reason[1:]
    return DecodeProblem([key for key in path if key != _ANY_KEY], reason)


def json_problem(error: Exception, payload: str | bytes) -> str:
    """Explain the error that msgspec raised for a JSON document, as `path: reason`."""
    try:
        data = json.loads(payload)
    except json.JSONDecodeError as syntax:
        return f"invalid JSON in line {syntax.lineno}, column {syntax.colno}"
    except UnicodeError:
        return "invalid JSON: the text is not UTF-8"
    except ValueError, RecursionError:  # A number or the nesting exceeds a limit of Python.
        data = _UNKNOWN
    path, reason = decode_problem(error, data)
    return f"{'.'.join(path)}: {reason}" if path else reason


def _value_at(data: Any, path: list[str]) -> object:
    """Return the value at a path, or `_UNKNOWN` if the path does not identify one."""
    for key in path:
        if isinstance(data, dict) and key == _ANY_KEY and len(data) == 1:
            (data,) = data.values()
        elif isinstance(data, dict) and key in data:
            data = data[key]
        elif isinstance(data, list | tuple) and key.isdigit() and int(key) < len(data):
            data = data[int(key)]
        else:
            return _UNKNOWN
    return data


def _shown(value: object) -> str:
    if value is None or isinstance(value, bool):
        return json.dumps(value)
    try:
        return "a value" if value is _UNKNOWN else _shortened(repr(value))
    except ValueError, RecursionError:
        return "a value"


def _shortened(text: str) -> str:
    return text if len(text) <= SHOWN_MAX else f"{text[:SHOWN_MAX]}…"


def _wrong_type(value: object, expected: str) -> str:
    kinds = " or ".join(_KINDS.get(kind, kind) for kind in expected.split(" | "))
    return f"{_shown(value)} is not {kinds}"


def _out_of_range(value: object, operator: str, limit: str) -> str:
    if isinstance(value, float) and not isfinite(value):
        return f"{value} is not a finite number"
    return f"{_shown(value)} {bound_problem(_BOUND_NAMES[operator], limit.removesuffix('.0'))}"


def _wrong_length(value: object, limit: str) -> str:
    limit = limit.replace("length ", "").replace(">=", "at least").replace("<=", "at most")
    return f"{_shown(value)} has the wrong length; use a length of {limit}"


def _not_a_multiple(value: object, step: str) -> str:
    step = step.removesuffix(".0")
    return f"{_shown(value)} is not " + (
        "a whole number" if step == "1" else f"a multiple of {step}"
    )


_EXPLANATIONS: dict[str, Callable[..., str]] = {
    r"Expected (?:int|float) ([<>]=?) (\S+)": _out_of_range,
    r"Expected \w+ of ((?:at \w+ )?length [^,]+)(?:, got \d+)?": _wrong_length,
    r"Expected \w+ that's a multiple of (\S+)": _not_a_multiple,
    r"Expected str matching regex .*": lambda value: f"{_shown(value)} has an invalid form",
    r"Expected (\w+(?: \| \w+)*)(?:, got \w+)?": _wrong_type,
    r"(?:Number|Integer value) out of range": lambda value: f"{_shown(value)} is too large",
    r"Invalid (?:enum )?value (.*)": lambda _, text: f"{_shortened(text)} is not a valid choice",
    r"Object contains unknown field (.*)": lambda _, key: f"unknown key {_shown(key)}; remove it",
    r"Object missing required field (.*)": lambda _, key: f"missing key {key}; add it",
    r"JSON is malformed: .*(byte \d+)\)": lambda _, place: f"invalid JSON at {place}",
}
"""A pattern of each of msgspec's texts, and a function of the value and the pattern's groups."""
