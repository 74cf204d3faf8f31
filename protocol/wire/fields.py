"""Field annotations: the meaning, unit and range of each message field, declared once.

    urgency: Annotated[float, field("largest |error| known in this epoch", unit="rad", ge=0)]

The receiver's range checks, the tables in `protocol/README.md` and the schemas of `run.mcap` all
derive from them. msgspec checks the bounds while decoding, and NaN violates every bound.
"""

from collections import namedtuple
from functools import cache
from types import GenericAlias
from typing import Annotated, Any, NamedTuple, get_args, get_origin, get_type_hints

from msgspec import Meta


def field(
    meaning: str,
    *,
    unit: str = "",
    ge: float | None = None,
    le: float | None = None,
    difference: bool = False,
    max_length: int | None = None,
) -> Meta:
    """Describe a field. `ge` and `le` are inclusive bounds.

    A `difference` field is delta-encoded against the previous entry in the same frame. `max_length`
    limits the length of an array.
    """
    extra = {"unit": unit, "difference": difference}
    if max_length is not None:
        return Meta(description=meaning, max_length=max_length, extra=extra)
    return Meta(description=meaning, ge=ge, le=le, extra=extra)


class Field(NamedTuple):
    """The declaration of one field."""

    name: str
    type: Any
    """int, float, str or bytes, or a named tuple that is encoded as a nested array."""
    repeats: bool
    """Whether the field is an array of `type`."""
    meaning: str
    unit: str
    ge: float | None
    le: float | None
    difference: bool
    max_length: int | None


@cache
def fields(message: Any) -> tuple[Field, ...]:
    """Return the fields of a message or of a nested part, in order."""
    hints = get_type_hints(message, include_extras=True)
    return tuple(_field(name, *get_args(hint)[:2]) for name, hint in hints.items())


def _field(name: str, hint: Any, meta: Meta) -> Field:
    repeats = get_origin(hint) is tuple
    extra, bounds = meta.extra or {}, meta
    if repeats:
        hint, *_ = get_args(hint)
        if get_origin(hint) is Annotated:  # The elements have their own bounds.
            hint, bounds = get_args(hint)
    return Field(
        name=name,
        type=hint,
        repeats=repeats,
        meaning=meta.description or "",
        unit=extra.get("unit", ""),
        ge=bounds.ge,
        le=bounds.le,
        difference=extra.get("difference", False),
        max_length=meta.max_length,
    )


def without_bounds(message: Any) -> Any:
    """Return a type with the layout of a message but without its range checks."""
    if not hasattr(message, "_fields"):
        return message
    inner = [(without_bounds(declared.type), declared.repeats) for declared in fields(message)]
    hints = tuple(GenericAlias(tuple, (hint, ...)) if repeats else hint for hint, repeats in inner)
    if not message._field_defaults:
        return GenericAlias(tuple, hints)
    defaults = message._field_defaults.values()
    lenient: Any = namedtuple("Lenient", message._fields, defaults=defaults)  # type: ignore[misc]  # noqa: PYI024
    lenient.__annotations__ = dict(zip(message._fields, hints, strict=True))
    return lenient
