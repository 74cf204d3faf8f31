"""Scenario files written by a program: tables as TOML, and no more of them than differ."""

import json
import os
import re
from collections.abc import Iterator, Mapping
from math import isfinite
from pathlib import Path
from typing import Any

from decmesh.scenario.formats import CURRENT_FORMAT
from decmesh.scenario.reading import SCENARIOS, extended, tree_of

EXTENDS = "extends"
_BARE_KEY = re.compile(r"[A-Za-z0-9_-]+")


def scenario_text(tables: Mapping[str, Any], below: Path | None, folder: Path) -> str:
    """A scenario file for a folder, of these tables; if they began with another one, `below` it.

    Then it extends that one, and says only what differs. Raises `ScenarioError`, or ValueError for
    what TOML does not have.
    """
    version = {"format": tables.get("format", CURRENT_FORMAT)}
    whole = version | _without_extends(tables)
    if below is None:
        return toml(whole)
    old = _without_extends(tree_of(str(below)))
    changed = version | differences(whole, old)
    if extended(old, changed) != whole:  # What is gone cannot be said by a file above.
        return toml(whole)
    return toml({EXTENDS: _named(below, folder), **changed})


def differences(tables: Mapping[str, Any], below: Mapping[str, Any]) -> dict[str, Any]:
    """What has to be put over `below` so that these tables come out."""
    found = {}
    for key, value in tables.items():
        old = below.get(key)
        if isinstance(value, dict) and isinstance(old, dict):
            inner = differences(value, old)
            if inner:
                found[key] = inner
        elif key not in below or value != old:
            found[key] = value
    return found


def toml(tables: Mapping[str, Any]) -> str:
    """Write tables down. Raises ValueError for what TOML does not have."""
    return "\n".join(_lines(tables, "")).strip("\n") + "\n"


def inline(value: Any) -> str:
    """Write one value down, in one line. Raises ValueError."""
    if isinstance(value, str) and '"' in value and "'" not in value and value.isprintable():
        return f"'{value}'"
    if isinstance(value, bool | str):
        return json.dumps(value, ensure_ascii=False).replace("\x7f", r"\u007f")
    if isinstance(value, int):
        return int.__repr__(value)
    if isinstance(value, float):
        return float.__repr__(value) if isfinite(value) else str(float(value))
    if isinstance(value, list):
        return f"[{', '.join(map(inline, value))}]"
    if isinstance(value, dict):
        return f"{{{', '.join(f'{_key(key)} = {inline(one)}' for key, one in value.items())}}}"
    raise ValueError(
        f"{value!r} cannot be written as TOML; use a string, number, boolean, list or dict"
    )


def _lines(tables: Mapping[str, Any], path: str) -> Iterator[str]:
    """First the values of a table, then the tables in it."""
    below = {key: value for key, value in tables.items() if _has_heading(value)}
    for key, value in tables.items():
        if key not in below:
            yield f"{_key(key)} = {inline(value)}"
    for key, value in below.items():
        name = path + _key(key)
        for one in [value] if isinstance(value, dict) else value:
            yield ""
            yield f"[{name}]" if isinstance(value, dict) else f"[[{name}]]"
            yield from _lines(one, f"{name}.")


def _has_heading(value: Any) -> bool:
    """Whether a value is a table, or a list of tables."""
    listed = isinstance(value, list) and value and all(isinstance(one, dict) for one in value)
    return isinstance(value, dict) or bool(listed)


def _key(key: str) -> str:
    return key if _BARE_KEY.fullmatch(key) else inline(key)


def _without_extends(tables: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in tables.items() if key != EXTENDS}


def _named(path: Path, folder: Path) -> str:
    """How a file in a folder names the scenario that it extends."""
    if path.parent == SCENARIOS:
        return path.stem
    there = os.path.relpath(path, folder)
    return there if there.endswith(".toml") or "/" in there else f"./{there}"
