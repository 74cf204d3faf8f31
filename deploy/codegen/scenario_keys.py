"""Reference tables of scenario keys, generated from the pydantic models."""

import json
from collections.abc import Iterator
from typing import Any, get_args, get_origin

from pydantic import BaseModel

from decmesh.scenario.addresses import HOST_PATTERN, HOST_TEMPLATE_PATTERN
from decmesh.scenario.schema.body_tables import HINGE_PATTERN
from decmesh.scenario.schema.event_tables import LINK_PATTERN
from decmesh.scenario.schema.serial_table import PORT_PATTERN
from decmesh.scenario.schema.tables import NAME_PATTERN, ScenarioTable
from decmesh.scenario.user_code.programs import PLACEHOLDERS
from deploy.codegen.markdown import attribute_docs, table

Schema = dict[str, Any]

UNITS = {
    "nm_s_rad": "N m s/rad",
    "deg_s_per_sqrt_hz": "°/s/√Hz",
    "deg_per_sqrt_hz": "°/√Hz",
    "m_s2_per_sqrt_hz": "m/s²/√Hz",
    "nm_per_sqrt_hz": "N m/√Hz",
    "n_per_sqrt_hz": "N/√Hz",
    "m_per_sqrt_hz": "m/√Hz",
    "m_s2": "m/s²",
    "m_s": "m/s",
    "nm_rad": "N m/rad",
    "deg_nm": "°/(N m)",
    "nm_s": "N m/s",
    "kg_m2": "kg m²",
    "mhz": "MHz",
    "cm2": "cm²",
    "cm": "cm",
    "deg_s": "°/s",
    "per_s": "1/s",
    "ticks": "ticks",
    "ppm": "ppm",
    "deg": "°",
    "nm": "N m",
    "hz": "Hz",
    "ms": "ms",
    "kg": "kg",
    "n": "N",
    "j": "J",
    "m": "m",
    "s": "s",
}
"""Unit for each key suffix. The first match applies."""
BOUNDS = {"exclusiveMinimum": ">", "minimum": "≥", "exclusiveMaximum": "<", "maximum": "≤"}
BOUND_MAX = 1e9
"""Bounds from this value on are machine limits and are not documented."""
PATTERN_TYPES = {
    NAME_PATTERN: "name",
    HINGE_PATTERN: "name",
    LINK_PATTERN: "link",
    HOST_PATTERN: "address",
    HOST_TEMPLATE_PATTERN: "addresses",
    PORT_PATTERN: "path",
}
"""Displayed type of the strings that match each pattern."""
DISCRIMINATORS = ("do", "kind")
"""Keys that select the kind of an event or stimulus."""
SAME_KEYS = {"right": "left"}
"""Subtables that have the keys of another one, and therefore no section of their own."""


def scenario_keys() -> str:
    """Return a heading, a description and a table of keys for each TOML table."""
    return "\n\n".join(dict.fromkeys(_sections("", ScenarioTable)))  # Events share some subtables.


def command_placeholders() -> str:
    """Return the table of placeholders for a board's command."""
    return table(
        ("placeholder", "value"),
        [(f"`{{{name}}}`", meaning) for name, meaning in PLACEHOLDERS.items()],
    )


def unit(key: str) -> str:
    """Return the unit given by a key's suffix, or "" if it has none."""
    key = key.removesuffix("_max")
    return next((unit for end, unit in UNITS.items() if key.endswith(f"_{end}")), "")


def _sections(heading: str, kind: type[BaseModel]) -> Iterator[str]:
    """Yield the sections of a table and its subtables. The top level has the heading ""."""
    docs, properties = attribute_docs(kind), kind.model_json_schema()["properties"]
    subtables: list[tuple[str, type[BaseModel]]] = []
    rows = []
    for key, field in kind.model_fields.items():
        if key in SAME_KEYS:
            rows.append((f"`{key}`", f"as `{SAME_KEYS[key]}`", "", "none", docs[key]))
        elif tables := list(_tables(field.annotation)):
            name = f"{heading.strip('[]')}.{key}".lstrip(".")
            subheading = f"[[{name}]]" if get_origin(field.annotation) is list else f"[{name}]"
            subtables += [(subheading, model) for model in tables]
        elif key not in DISCRIMINATORS:
            schema = properties[key]
            default = "required" if field.is_required() else _default(schema["default"])
            rows.append((f"`{key}`", _type(schema), unit(key), default, docs[key]))
    choices = (key for key in DISCRIMINATORS if key in properties)
    kinds = "".join(f", `{key} = {_choices(properties[key])}`" for key in choices)
    description = " ".join((kind.__doc__ or "").split())
    section = f"### {f'`{heading}`' if heading else 'Top level'}{kinds}\n\n{description}"
    if rows:
        section += "\n\n" + table(("key", "type", "unit", "default", "meaning"), rows)
    yield section
    for subheading, model in subtables:
        yield from _sections(subheading, model)


def _tables(kind: Any) -> Iterator[type[BaseModel]]:
    """Yield the models in a type: the type itself, or the members of a list or union."""
    if isinstance(kind, type) and issubclass(kind, BaseModel):
        yield kind
    else:
        for inner in get_args(kind):
            yield from _tables(inner)


def _type(schema: Schema) -> str:
    """Describe the values that a JSON schema allows."""
    match schema:
        case {"anyOf": [first, *others]}:  # A null alternative means optional.
            alternatives = [_choices(other) for other in others if "const" in other]
            alternatives += ["table" for other in others if other.get("type") == "object"]
            return ", or ".join([_type(first), *alternatives])
        case {"type": "array", "items": items}:
            return f"list of {_type(items)}"
        case {"enum": _} | {"const": _}:
            return _choices(schema)
        case {"type": "string", "pattern": pattern}:
            return PATTERN_TYPES[pattern]
        case {"type": kind}:
            return f"{kind} {_bounds(schema)}".strip()
        case _:
            return "string or table"


def _choices(schema: Schema) -> str:
    return " or ".join(json.dumps(choice) for choice in schema.get("enum", [schema.get("const")]))


def _bounds(schema: Schema) -> str:
    minimum, maximum = schema.get("minimum"), schema.get("maximum")
    if minimum is not None and maximum is not None:
        return f"{minimum} … {maximum}"
    bounds = ((sign, schema.get(key)) for key, sign in BOUNDS.items())
    return ", ".join(
        f"{sign} {limit}" for sign, limit in bounds if limit is not None and limit < BOUND_MAX
    )


def _default(value: object) -> str:
    return "none" if value is None else f"`{json.dumps(value)}`"
