"""Schemas for messages with non-finite numbers, which JSON can hold only as strings.

Foxglove and Lichtblick reject a channel whose schema lists a field with two types. A topic's usual
schema therefore declares plain numbers, and a message with a non-finite number goes to a second
channel of the same topic. That channel's schema allows the strings inside `allOf`, which validators
apply and viewers ignore.
"""

import re
from typing import Any

SUFFIX = "NonFinite"
"""Appended to the name of the usual schema."""
_SPELLINGS = "NaN|Infinity|-Infinity"
find_non_finite = re.compile(rf'"(?:{_SPELLINGS})"'.encode()).search
"""Search function for messages. It also matches string fields with such a value, which both schemas
allow.
"""


def non_finite_schema(schema: dict[str, Any]) -> dict[str, Any]:
    """Return the variant of a channel's schema that also allows non-finite numbers."""
    fields = {key: schema[key] for key in ("type", "properties", "required")}
    return {
        "$schema": schema["$schema"],
        "title": schema["title"] + SUFFIX,
        "description": f"{schema['description']} Non-finite numbers are strings.",
        "type": "object",
        "properties": {},
        "allOf": [_widened(fields)],
    }


def _widened(schema: dict[str, Any]) -> dict[str, Any]:
    match schema["type"]:
        case "number":
            return schema | {"type": ["number", "string"], "pattern": f"^({_SPELLINGS})$"}
        case "array":
            return schema | {"items": _widened(schema["items"])}
        case "object":
            fields = {name: _widened(inner) for name, inner in schema["properties"].items()}
            return schema | {"properties": fields}
        case _:
            return schema
