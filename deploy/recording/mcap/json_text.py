"""Bodies of messages as JSON, which has no way to write a number that is none."""

import math
from typing import Any

import msgspec

_encode = msgspec.json.Encoder().encode


def dump(body: Any) -> bytes:
    """Write a dictionary or a struct; NaN and the infinities as words."""
    data = _encode(body)
    if data.find(b"null") >= 0:  # Nothing of ours is null: what is no number becomes one here.
        data = _encode(_spelled(body))
    return data


def _spelled(value: Any) -> Any:
    """The same with a word in place of every number that is none."""
    if isinstance(value, msgspec.Struct):
        parts = zip(value.__struct_encode_fields__, msgspec.structs.astuple(value), strict=True)
        value = {name: inner for name, inner in parts if inner is not None}
    if isinstance(value, dict):
        return {name: _spelled(inner) for name, inner in value.items()}
    if isinstance(value, list | tuple):
        return [_spelled(inner) for inner in value]
    if isinstance(value, float) and not math.isfinite(value):
        return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"
    return value
