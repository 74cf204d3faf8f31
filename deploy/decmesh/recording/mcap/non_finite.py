"""Schemas for messages with non-finite numbers, which JSON can hold only as strings.

Foxglove and Lichtblick reject a channel whose schema lists a field with two types. A topic's usual
schema therefore declares plain numbers, and a message with a non-finite number goes to a second
channel of the same topic. That channel's schema has the same name and fields, and also allows the
strings, so viewers omit only those messages.
"""

import re
from collections.abc import Sequence
from typing import Any

_SPELLINGS = "NaN|Infinity|-Infinity"
_find = re.compile(rf'"(?:{_SPELLINGS})"'.encode()).search


def non_finite_rows(messages: Sequence[bytes]) -> list[int]:
    """Return the positions of the messages with a non-finite number.

    A string field with such a value counts too; both schemas allow it.
    """
    text = b"".join(messages)
    if b"N" not in text and b"I" not in text:  # Capitals are rare, and one byte is found fastest.
        return []
    return [row for row, message in enumerate(messages) if _find(message)]


def non_finite_schema(schema: dict[str, Any]) -> dict[str, Any]:
    """Return the variant of a schema that also allows non-finite numbers."""
    match schema["type"]:
        case "number":
            return schema | {"type": ["number", "string"], "pattern": f"^({_SPELLINGS})$"}
        case "array":
            return schema | {"items": non_finite_schema(schema["items"])}
        case "object":
            fields = {
                name: non_finite_schema(inner) for name, inner in schema["properties"].items()
            }
            return schema | {"properties": fields}
        case _:
            return schema
