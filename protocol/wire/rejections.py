"""The reason for a rejected frame in words: the field, its value and what was expected.

Receivers only count rejections. They call `explain` once a tick is late, because it decodes the
frame again and is too slow for a flood.
"""

import reprlib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from protocol.wire.compact import is_compact
from protocol.wire.errors import ProtocolError, Reason
from protocol.wire.fields import Field, fields
from protocol.wire.frames import (
    DETAIL_BYTES_MAX,
    KINDS,
    LinkFrame,
    checked_body,
    receive,
    truncate_text,
    unseal,
)
from protocol.wire.link_frame import FLOAT64_MAX

PERMANENT = frozenset({Reason.SIZE, Reason.CORRUPT, Reason.VERSION, Reason.MALFORMED, Reason.RANGE})
"""The reasons that no correct sender causes. Any other frame can be a harmless leftover."""
_ELEMENTS = 3
_ARRAY = list, tuple
_TYPE_NAMES = {bytes: "bin", list: "array", tuple: "array", dict: "map", type(None): "nil"}
"""The names of msgpack that differ from Python's."""


class Rejection(NamedTuple):
    """Why a frame was rejected."""

    reason: Reason
    detail: str
    """One printable line that fits into a frame."""

    @classmethod
    def of(cls, reason: Reason, text: str) -> Rejection:
        """Create a rejection from a text that may come from a peer."""
        line = "".join(each if each.isprintable() else ascii(each)[1:-1] for each in text)
        return cls(reason, truncate_text(line, DETAIL_BYTES_MAX))


def explain(kind: type, payload: bytes, error: ProtocolError) -> Rejection:
    """Describe the error that a receiver has raised for a frame of this kind."""
    detail = error.detail
    if error.reason in (Reason.MALFORMED, Reason.RANGE):
        with suppress(ProtocolError):  # The payload may have no fields to name.
            detail = next(_frame_problems(kind, payload, error.reason), detail)
    return Rejection.of(error.reason, detail)


def _frame_problems(kind: type, payload: bytes, reason: Reason) -> Iterator[str]:
    """Yield the violations of a frame's declaration. Raises `ProtocolError`."""
    if kind is LinkFrame and is_compact(checked_body(payload)):
        values: Any = receive(LinkFrame, payload)[0]
    else:
        elements = unseal(payload)
        if len(elements) != _ELEMENTS:
            yield f"number of elements = {len(elements)}; expected 3: version, kind and fields"
            return
        version, number, values = elements
        yield from _type_problems("version", version, int)
        if number != KINDS[kind] or type(number) is not int:
            yield f"kind = {reprlib.repr(number)}; expected {KINDS[kind]} ({kind.__name__})"
    yield from _message_problems("", values, kind, bounds=reason is Reason.RANGE)


def _message_problems(path: str, values: Any, message: Any, *, bounds: bool) -> Iterator[str]:
    """Yield the problems of a frame's fields, or of the nested array at `path`."""
    if not isinstance(values, _ARRAY):
        yield from _type_problems(path or "fields", values, list)
        return
    declared = fields(message)
    most, least = len(declared), len(declared) - len(message._field_defaults)
    if not least <= len(values) <= most:
        expected = f"{least} to {most}" if least < most else str(most)
        if len(values) < least:
            expected += f", from {declared[0].name} to at least {declared[least - 1].name}"
        yield f"number of fields{path and f' of {path}'} = {len(values)}; expected {expected}"
    for field, value in zip(declared, values, strict=False):
        name = f"{path}.{field.name}" if path else field.name
        if field.repeats and not isinstance(value, _ARRAY):
            yield from _type_problems(name, value, list)
        elif field.repeats:
            for index, item in enumerate(value):
                yield from _value_problems(f"{name}[{index}]", item, field, bounds=bounds)
        else:
            yield from _value_problems(name, value, field, bounds=bounds)
        is_too_long = isinstance(value, Sequence) and len(value) > (field.max_length or len(value))
        if bounds and is_too_long:
            yield f"length of {name} = {len(value)}; expected at most {field.max_length}"


def _value_problems(name: str, value: Any, field: Field, *, bounds: bool) -> Iterator[str]:
    if hasattr(field.type, "_fields"):
        yield from _message_problems(name, value, field.type, bounds=bounds)
    elif not bounds:  # A frame that is out of range has the right types.
        yield from _type_problems(name, value, field.type)
    elif not ((field.ge is None or value >= field.ge) and (field.le is None or value <= field.le)):
        yield f"{name} = {value!r}; expected {_range_text(field)}"


def _type_problems(name: str, value: Any, expected: type) -> Iterator[str]:
    actual = type(value)
    if actual is not expected and (actual, expected) != (int, float):
        got, wanted = (_TYPE_NAMES.get(each, each.__name__) for each in (actual, expected))
        yield f"{name} = {reprlib.repr(value)}; expected {wanted}, got {got}"


def _range_text(field: Field) -> str:
    if field.le == FLOAT64_MAX:
        return "a finite number"
    least, most = (
        f"{bound:.19g}" if type(bound) is float else bound for bound in (field.ge, field.le)
    )
    if least is None or most is None:
        return f"at most {most}" if least is None else f"at least {least}"
    return f"{least} to {most}"
