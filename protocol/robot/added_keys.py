"""Keys added to the resolved scenario after a release.

Stored digests must stay valid, so a new key is written only if it differs from its default.
Declare it in any struct of the scenario, with the earlier behaviour as the default:

    backlash_rad: Annotated[float, ADDED] = 0.0

In an array-like struct, such as an event, it must follow the existing fields.

msgspec's `omit_defaults` cannot do this: it compares by identity, so it writes a parsed 0.0, and
turning it on for a struct would drop defaults that existing digests include.
"""

from functools import cache
from typing import Annotated, Any, Union, get_args, get_origin

import msgspec
from msgspec import NODEFAULT, Struct
from msgspec.structs import FieldInfo, fields

ADDED = object()
"""Marks a field that is omitted at its default. It goes in the outermost `Annotated`."""
_SCALARS = frozenset({float, int, bool, str, type(None)})


def to_tables(value: Struct) -> Any:
    """Convert like `msgspec.to_builtins`, omitting `ADDED` fields that equal their default."""
    tables = msgspec.to_builtins(value)
    _prune(value, tables)
    return tables


def _prune(value: Any, written: Any) -> None:
    if isinstance(value, Struct):
        (_prune_table if isinstance(written, dict) else _prune_array)(value, written)
    elif isinstance(value, dict):
        _prune(list(value.values()), written.values())
    # A stimulus can have 200,000 scalars.
    elif isinstance(value, tuple | list) and not _SCALARS.issuperset(map(type, value)):
        for item, written_item in zip(value, written, strict=True):
            _prune(item, written_item)


def _prune_table(struct: Struct, written: dict[str, Any]) -> None:
    for _, name, key, omitted in _layout(type(struct)):
        value = getattr(struct, name)
        if value == omitted:
            written.pop(key, None)
        elif key in written and type(value) not in _SCALARS:
            _prune(value, written[key])


def _prune_array(struct: Struct, written: list[Any]) -> None:
    for index, name, _, omitted in reversed(_layout(type(struct))):
        if index >= len(written):
            continue
        value = getattr(struct, name)
        if value == omitted and index == len(written) - 1:
            written.pop()
        else:
            _prune(value, written[index])


@cache
def _layout(kind: type[Struct]) -> list[tuple[int, str, str, Any]]:
    """Return the fields that can be omitted, or contain one that can.

    Each has its index in an array, its attribute name, its key, and the value that is omitted.
    """
    first = 0 if kind.__struct_config__.tag is None else 1
    return [
        (index, field.name, field.encode_name, omitted)
        for index, field in enumerate(fields(kind), first)
        if (omitted := _omitted_value(field)) is not NODEFAULT or not _is_plain(field.type)
    ]


def _is_plain(kind: Any) -> bool:
    """Return whether no value of a type can contain an `ADDED` field, as in a trace's steps."""
    origin, parts = get_origin(kind), get_args(kind)
    if origin is Annotated:
        return _is_plain(parts[0])
    if origin in (tuple, list, dict, Union) and parts:
        return all(part is ... or _is_plain(part) for part in parts)
    if isinstance(kind, type) and issubclass(kind, Struct):
        return not _layout(kind)
    return any(kind is scalar for scalar in _SCALARS)


def _omitted_value(field: FieldInfo) -> Any:
    if ADDED not in getattr(field.type, "__metadata__", ()):
        return NODEFAULT
    assert not field.required, f"{field.name}: an added key needs a default"
    return field.default_factory() if field.default is NODEFAULT else field.default
