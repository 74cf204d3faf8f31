"""Reference tables of scenario keys, generated from the pydantic models."""

import json
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple, get_args, get_origin

from pydantic import BaseModel

from decmesh.scenario.addresses import HOST_PATTERN, HOST_TEMPLATE_PATTERN
from decmesh.scenario.schema.body_tables import HINGE_PATTERN
from decmesh.scenario.schema.event_tables import LINK_OR_BOARD_PATTERN, LINK_PATTERN
from decmesh.scenario.schema.serial_table import PORT_PATTERN
from decmesh.scenario.schema.tables import NAME_PATTERN, ScenarioTable
from decmesh.scenario.user_code.programs import PLACEHOLDERS
from deploy.codegen.contents import headings
from deploy.codegen.markdown import attribute_docs, code_list, shared_rows, table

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
    "deg_s2": "°/s²",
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
    LINK_OR_BOARD_PATTERN: "link or joint",
    HOST_PATTERN: "address",
    HOST_TEMPLATE_PATTERN: "addresses",
    PORT_PATTERN: "path",
}
"""Displayed type of the strings that match each pattern."""
DISCRIMINATORS = ("do", "kind")
"""Keys that select the kind of an event or stimulus."""
SAME_KEYS = {"right": "left"}
"""Subtables that have the keys of another one, and therefore no section of their own."""
EVENT, LINK = "[[event]]", "[[link]]"


class _Key(NamedTuple):
    """A row of a table. Tables share a key if all fields are equal."""

    name: str
    values: str
    """Type, range and unit."""
    default: str
    meaning: str


class _Section(NamedTuple):
    """A TOML table, or one kind of an event or stimulus."""

    path: str
    """The table's header in a file, e.g. `[board.servo]`; "" for the top level."""
    title: str
    description: str
    keys: tuple[_Key, ...]

    @property
    def link(self) -> str:
        """A Markdown link to this section."""
        (heading,) = headings(f"# {self.title}")
        return f"[{self.title}](#{heading.anchor})"


def scenario_keys() -> str:
    """Return a section for each TOML table. A key that several tables share is described once."""
    sections = list(dict.fromkeys(_sections("", ScenarioTable)))  # Events share some subtables.
    events = [section for section in sections if section.path == EVENT]
    others = [section for section in sections if section.path != EVENT]
    (link,) = (section for section in others if section.path == LINK)
    shared = shared_rows([key for key in event.keys if key not in link.keys] for event in events)
    of_events = [section for section in others if section.path.startswith("[event.")]
    blocks = [
        *(_table_section(section, others) for section in others if section not in of_events),
        f"## `{EVENT}`\n\nThe key `do` selects the kind of event. Several kinds share these keys:",
        _key_table(shared),
        *(_event_section(event, shared, link) for event in events),
        *(_table_section(section, others) for section in of_events),
    ]
    return "\n\n".join(blocks)


def command_placeholders() -> str:
    """Return the table of placeholders for a board's command."""
    return table(
        ("placeholder", "value"),
        [(f"`{{{name}}}`", meaning) for name, meaning in PLACEHOLDERS.items()],
    )


def unit(key: str) -> str:
    """Return the unit given by a key's suffix, or "" if it has none."""
    return next((unit for end, unit in UNITS.items() if key.endswith(f"_{end}")), "")


def _table_section(section: _Section, sections: list[_Section]) -> str:
    """Format a table. If an earlier table has all of its keys, refer to that one."""
    marks = "###" if "." in section.path else "##"
    text = f"{marks} {section.title}\n\n{section.description}"
    for earlier in sections[: sections.index(section)]:
        if set(section.keys) <= set(earlier.keys):
            return f"{text}\n\nAs in {earlier.link}: {code_list(key.name for key in section.keys)}."
    return f"{text}\n\n{_key_table(section.keys)}"


def _event_section(event: _Section, shared: list[_Key], link: _Section) -> str:
    """Format a kind of event, and only name the keys that are described elsewhere."""
    named = {
        "[Shared keys](#event)": [key.name for key in event.keys if key in shared],
        f"As in {link.link}": [key.name for key in event.keys if key in link.keys],
    }
    references = " ".join(
        f"{label}: {code_list(names)}." for label, names in named.items() if names
    )
    own = [key for key in event.keys if key not in shared and key not in link.keys]
    text = f"### {event.title}\n\n{event.description}\n\n{references}"
    return f"{text}\n\n{_key_table(own)}" if own else text


def _key_table(keys: Iterable[_Key]) -> str:
    rows = [(f"`{key.name}`", key.values, key.default, key.meaning) for key in keys]
    return table(("key", "type and unit", "default", "meaning"), rows)


def _sections(path: str, kind: type[BaseModel]) -> Iterator[_Section]:
    """Yield the sections of a table and its subtables, with the required keys first."""
    docs, properties = attribute_docs(kind), kind.model_json_schema()["properties"]
    subtables: list[tuple[str, type[BaseModel]]] = []
    keys = []
    for key, field in kind.model_fields.items():
        if key in SAME_KEYS:
            keys.append(_Key(key, f"as `{SAME_KEYS[key]}`", "none", docs[key]))
        elif tables := list(_tables(field.annotation)):
            name = f"{path.strip('[]')}.{key}".lstrip(".")
            subpath = f"[[{name}]]" if get_origin(field.annotation) is list else f"[{name}]"
            subtables += [(subpath, model) for model in tables]
            if path == EVENT:  # The heading of a subtable does not name the events that have it.
                default = "required" if field.is_required() else "none"
                keys.append(_Key(key, f"table `{subpath}`", default, docs[key]))
        elif key not in DISCRIMINATORS:
            schema = properties[key]
            default = "required" if field.is_required() else _default(schema["default"])
            keys.append(_Key(key, f"{_type(schema)} {unit(key)}".strip(), default, docs[key]))
    choices = (key for key in DISCRIMINATORS if key in properties)
    kinds = "".join(f", `{key} = {_choices(properties[key])}`" for key in choices)
    yield _Section(
        path,
        title=f"`{path}`{kinds}" if path else "Top level",
        description=" ".join((kind.__doc__ or "").split()),
        keys=tuple(sorted(keys, key=lambda key: key.default != "required")),
    )
    for subpath, model in subtables:
        yield from _sections(subpath, model)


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
    *others, last = (json.dumps(choice) for choice in schema.get("enum", [schema.get("const")]))
    return f"{', '.join(others)} or {last}" if others else last


def _bounds(schema: Schema) -> str:
    minimum, maximum = schema.get("minimum"), schema.get("maximum")
    if minimum is not None and maximum is not None:
        return f"{_number(minimum)} … {_number(maximum)}"
    bounds = ((sign, schema.get(key)) for key, sign in BOUNDS.items())
    return ", ".join(
        f"{sign} {_number(limit)}"
        for sign, limit in bounds
        if limit is not None and limit < BOUND_MAX
    )


def _number(limit: float) -> str:
    return str(limit).removesuffix(".0")


def _default(value: object) -> str:
    return "none" if value is None else f"`{json.dumps(value)}`"
