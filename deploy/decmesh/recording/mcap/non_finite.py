"""Schemas for messages with non-finite numbers, which JSON can hold only as strings.

Foxglove and Lichtblick reject a channel whose schema lists a field with two types. A topic's usual
schema therefore declares plain numbers, and a message with non-finite numbers goes to a further
channel of the same topic. That channel's schema has the same name and fields, but declares exactly
the non-finite fields as strings. The entries of an array may differ in type, so they are described
by `prefixItems`, which validators apply and viewers ignore.
"""

import re
from collections.abc import Iterator, Sequence
from copy import deepcopy
from typing import Any

import msgspec

Schema = dict[str, Any]
FieldPath = tuple[str | int, ...]
"""The names that lead to a number, or those that lead to an array followed by its length."""
SEARCHED_AT_ONCE = 128
"""Messages that are joined for one search. So few stay in the processor's cache."""
_SPELLINGS = "NaN|Infinity|-Infinity"
_TEXT = {"type": "string", "pattern": f"^({_SPELLINGS})$"}
_find = re.compile(rf'"(?:{_SPELLINGS})"'.encode()).search


def non_finite_rows(messages: Sequence[bytes]) -> list[int]:
    """Return the positions of the messages that may have a non-finite number."""
    rows: list[int] = []
    for first in range(0, len(messages), SEARCHED_AT_ONCE):
        batch = messages[first : first + SEARCHED_AT_ONCE]
        text = b"".join(batch)
        if b"N" in text or b"I" in text:  # Capitals are rare, and one byte is found fastest.
            rows += [row for row, message in enumerate(batch, first) if _find(message)]
    return rows


def non_finite_fields(schema: Schema, message: bytes) -> tuple[FieldPath, ...]:
    """Return the fields in which a message has strings instead of the schema's numbers."""
    try:
        return tuple(_paths(schema, msgspec.json.decode(message), ()))
    except msgspec.DecodeError, ValueError, RecursionError:
        return ()  # A damaged message of another file is copied as it is.


def non_finite_schema(schema: Schema, paths: Sequence[FieldPath]) -> Schema:
    """Return the variant of a schema for messages with these `non_finite_fields`."""
    variant = deepcopy(schema)
    for path in paths:
        *parents, name = (step for step in path if isinstance(step, str))
        properties = variant["properties"]
        for parent in parents:
            properties = properties[parent]["properties"]
        field = properties[name]
        if isinstance(length := path[-1], int):
            properties[name] = field | {"prefixItems": [_with_either(field["items"])] * length}
        else:
            properties[name] = field | _TEXT
    return variant


def general_schema(schema: Schema) -> Schema:
    """Return one variant for all messages. Viewers read its numbers, but do not list them."""
    general = _with_either(schema)["properties"]
    plain = {name: field for name, field in schema["properties"].items() if field == general[name]}
    others = {f"^{name}$": field for name, field in general.items() if name not in plain}
    return schema | {"properties": plain, "patternProperties": others}


def _paths(schema: Schema, value: Any, path: FieldPath) -> Iterator[FieldPath]:
    match schema["type"], value:
        case "number", str():
            yield path
        case "array", list():
            if any(any(_paths(schema["items"], item, path)) for item in value):
                yield (*path, len(value))
        case "object", dict():
            for name, field in schema["properties"].items():
                if isinstance(inner := value.get(name), str | list | dict):
                    yield from _paths(field, inner, (*path, name))


def _with_either(schema: Schema) -> Schema:
    """Return a schema in which every number may also be a non-finite one."""
    match schema["type"]:
        case "number":
            return {"anyOf": [schema, _TEXT]}
        case "array":
            return schema | {"items": _with_either(schema["items"])}
        case "object":
            fields = {name: _with_either(inner) for name, inner in schema["properties"].items()}
            return schema | {"properties": fields}
        case _:
            return schema
