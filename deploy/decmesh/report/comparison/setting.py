"""A setting: the value of one `--set` key in one run, as text.

A recording holds the resolved scenario and not the file. So every key has a value, and `is_chosen`
separates the values that a file must state from those that it can leave out.
"""

import hashlib
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from pydantic import BaseModel

from decmesh.scenario.key_completion import tables_in
from decmesh.scenario.schema.units import Table
from decmesh.scenario.writing import inline
from protocol.counts import counted
from protocol.process.streams import one_line

NONE = "-"
"""The value of a key that is not set and has no default, or that does not apply to a run."""
VARIES = "varies"
"""The value of a key for several links or both legs, if these have different values."""
HASH = " (SHA-256)"
"""The suffix of the key under which the content of a file of custom code is compared."""
CHECKSUM = " (checksum)"
"""The same for an edit of the firmware or the plant."""
HASH_DIGITS = 12
LIST_LENGTH_MAX = 16


class Setting(NamedTuple):
    """The value of a key in one run."""

    text: str
    is_chosen: bool = True
    """False for a default, and for a value that follows from other keys."""
    group: str | None = None
    """The key that sets this one together with others: that of all links, or of both legs."""


Settings = dict[str, Setting]


def value_text(value: Any) -> str:
    """Format a value as `--set` takes it. A long list of numbers becomes its length and hash."""
    return one_line(value if isinstance(value, str) else _inline(value))


def trace_text(rows: Sequence[Sequence[float]]) -> str:
    """Summarise rows of time_s, delay_ms and loss. The hash distinguishes similar traces."""
    times_s, delays_ms, losses = zip(*rows, strict=True)
    delay, loss = _range_text(delays_ms), _range_text([100.0 * share for share in losses])
    steps = f"{counted(len(rows), 'step')} in {times_s[-1]:.10g} s"
    return f"{steps}, delay {delay} ms, loss {loss} % ({_hash(inline(rows))})"


def table_settings(table: Table, model: type[BaseModel]) -> Settings:
    """Return the keys of a table and of its subtables, with the defaults that it omits."""
    settings = {}
    for key, field in model.model_fields.items():
        default = None if field.is_required() else field.default
        value = table.get(key, {} if isinstance(default, BaseModel) else default)
        if isinstance(value, dict) and (models := tables_in(field.annotation)):
            inner = table_settings(value, models[0])
            if default is None:  # An optional table has an effect even if it is empty.
                settings[key] = Setting("{}", not any(one.is_chosen for one in inner.values()))
            settings |= prefixed(key, inner)
        elif isinstance(value, dict):  # The user's own keys, for which 1 and 1.0 differ.
            settings |= {one_line(f"{key}.{name}"): _typed(key, one) for name, one in value.items()}
        elif value is not None:
            settings[key] = Setting(value_text(value), value != default)
    return settings


def prefixed(prefix: str, settings: Mapping[str, Setting]) -> Settings:
    """Return the settings of a table under its path."""
    return {f"{prefix}.{key}": setting for key, setting in settings.items()}


def derived(settings: Settings, values: Mapping[str, Any]) -> Settings:
    """Return the settings, of which those with one of these values do not count as chosen."""
    texts = {key: value_text(value) for key, value in values.items() if value is not None}
    return {
        key: setting._replace(is_chosen=False) if texts.get(key) == setting.text else setting
        for key, setting in settings.items()
    }


def leaves(table: Table) -> Iterator[tuple[str, Any]]:
    """Yield each value of nested tables with its dotted key."""
    for key, value in table.items():
        if isinstance(value, dict):
            yield from ((f"{key}.{inner}", leaf) for inner, leaf in leaves(value))
        else:
            yield key, value


def _range_text(values: Sequence[float]) -> str:
    return " to ".join(dict.fromkeys(f"{value:.4g}" for value in (min(values), max(values))))


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:HASH_DIGITS]


def _typed(table: str, value: Any) -> Setting:
    if table == "registers":
        return Setting(f"{value:#010x}")
    return Setting(inline(value) if isinstance(value, float) else value_text(value))


def _inline(value: Any) -> str:
    if isinstance(value, float):
        return inline(value + 0.0).removesuffix(".0")  # The sum turns -0.0 into 0.0.
    if isinstance(value, dict):
        return f"{{{', '.join(f'{key} = {_inline(item)}' for key, item in value.items())}}}"
    if not isinstance(value, list | tuple):
        return inline(value)
    text = f"[{', '.join(map(_inline, value))}]"
    if len(value) <= LIST_LENGTH_MAX or isinstance(value[0], str | dict):
        return text
    return f"{len(value):,} values ({_hash(text)})"
