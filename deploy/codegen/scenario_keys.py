"""The keys of a scenario file, from the tables that check it."""

import json
from collections.abc import Iterator
from typing import Any, get_args, get_origin

from pydantic import BaseModel

from decmesh.scenario.addresses import HOST_OF_EACH_PATTERN, HOST_PATTERN
from decmesh.scenario.link_fault_tables import LINK_PATTERN
from decmesh.scenario.programs import PLACES
from decmesh.scenario.tables import NAME_PATTERN, ScenarioTable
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
"""Of a key, by how it ends; the first that fits."""
BOUNDS = {"exclusiveMinimum": ">", "minimum": "≥", "exclusiveMaximum": "<", "maximum": "≤"}
BOUND_MAX = 1e9
"""A larger bound is that of the machine, and not worth a word."""
NAMED = {
    NAME_PATTERN: "name",
    LINK_PATTERN: "link",
    HOST_PATTERN: "address",
    HOST_OF_EACH_PATTERN: "addresses",
}
"""What a text with a pattern is."""
CHOICES = ("do", "kind")
"""Keys that say which kind of event or stimulus a table is."""


def scenario_keys() -> str:
    """Give a heading, a sentence and a table for each TOML table of a scenario file."""
    return "\n\n".join(dict.fromkeys(_sections("", ScenarioTable)))  # Several events share some.


def command_places() -> str:
    """Give what can stand in braces in the command of a board."""
    return table(("placeholder", "value"), [(f"`{{{one}}}`", of) for one, of in PLACES.items()])


def unit(key: str) -> str:
    """Give the unit that a key has in its name; "" for none."""
    key = key.removesuffix("_max")
    return next((unit for end, unit in UNITS.items() if key.endswith(f"_{end}")), "")


def _sections(heading: str, kind: type[BaseModel]) -> Iterator[str]:
    """Describe a table, and after it those within it; "" is the top level."""
    docs, properties = attribute_docs(kind), kind.model_json_schema()["properties"]
    inner: list[tuple[str, type[BaseModel]]] = []
    rows = []
    for key, field in kind.model_fields.items():
        if tables := list(_tables(field.annotation)):
            name = f"{heading.strip('[]')}.{key}".lstrip(".")
            below = f"[[{name}]]" if get_origin(field.annotation) is list else f"[{name}]"
            inner += [(below, one) for one in tables]
        elif key not in CHOICES:
            about = properties[key]
            default = "required" if field.is_required() else _default(about["default"])
            rows.append((f"`{key}`", _type(about), unit(key), default, docs[key]))
    choices = (key for key in CHOICES if key in properties)
    kinds = "".join(f", `{key} = {_choices(properties[key])}`" for key in choices)
    sentence = " ".join((kind.__doc__ or "").split())
    chapter = f"### {f'`{heading}`' if heading else 'Top level'}{kinds}\n\n{sentence}"
    if rows:
        chapter += "\n\n" + table(("key", "type", "unit", "default", "meaning"), rows)
    yield chapter
    for below, one in inner:
        yield from _sections(below, one)


def _tables(kind: Any) -> Iterator[type[BaseModel]]:
    """Tables that a type is made of: itself, or those of a list or a choice."""
    if isinstance(kind, type) and issubclass(kind, BaseModel):
        yield kind
    else:
        for inner in get_args(kind):
            yield from _tables(inner)


def _type(about: Schema) -> str:
    """Say in words what a JSON schema allows."""
    match about:
        case {"anyOf": [one, *others]}:  # Another one may be null: not given.
            words = [_choices(other) for other in others if "const" in other]
            words += ["table" for other in others if other.get("type") == "object"]
            return ", or ".join([_type(one), *words])
        case {"type": "array", "items": items}:
            return f"list of {_type(items)}"
        case {"enum": _} | {"const": _}:
            return _choices(about)
        case {"type": "string", "pattern": pattern}:
            return NAMED[pattern]
        case {"type": kind}:
            return f"{kind} {_bounds(about)}".strip()
        case _:
            return "string or table"


def _choices(about: Schema) -> str:
    return " or ".join(json.dumps(choice) for choice in about.get("enum", [about.get("const")]))


def _bounds(about: Schema) -> str:
    least, most = about.get("minimum"), about.get("maximum")
    if least is not None and most is not None:
        return f"{least} … {most}"
    bounds = ((sign, about.get(key)) for key, sign in BOUNDS.items())
    return ", ".join(f"{sign} {at}" for sign, at in bounds if at is not None and at < BOUND_MAX)


def _default(value: object) -> str:
    return "none" if value is None else f"`{json.dumps(value)}`"
