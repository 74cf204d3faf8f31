"""The settings that a script may have assigned in libraries, in a form that processes can compare.

A fork inherits them, but a fresh process does not. Only plain data and the names of functions
count. A library's own state must not look like a setting, so there are limits:

1. Private attributes are mostly caches and counters. Only their floats count.
2. Submodules have registries, and names that an import leaves behind. Their text does not count.
3. The state of native code is invisible.
"""

import sys
from collections.abc import Iterable, Iterator, Sequence
from logging import Logger
from math import inf
from types import FunctionType, LazyImportType, ModuleType
from typing import Any
from zlib import crc32

import numpy as np

from module_agent.custom.user_code import is_installed, locations_of

LibraryValues = dict[str, dict[str, str]]
"""The text of each setting, by module and attribute."""
_SCALARS = (type(None), bool, int, float, complex, str, bytes)
_UNUSED = "lazy import"
_DEPTH_MAX, _ITEMS_MAX = 3, 1000
_STAMP_MIN = 2**30
"""Larger numbers are mostly addresses, hashes and times, which differ in every process."""
_PROCESS_MODULES = frozenset({"sys", "builtins"})
"""These describe the interpreter, and a notebook adds to them."""
_PROJECT = frozenset({"decmesh", "module_agent", "plant_server", "protocol"})


def library_values(names: Iterable[str]) -> LibraryValues:
    """Return the settings of those modules that are imported libraries."""
    modules = {name: sys.modules.get(name) for name in names}
    return {
        name: dict(_settings(object.__getattribute__(module, "__dict__"), name, _DEPTH_MAX))
        for name, module in modules.items()
        if issubclass(type(module), ModuleType) and _is_library(name, module)
    }


def first_assigned(fresh: LibraryValues) -> str | None:
    """Return the name of a setting in which this process differs from a fresh one."""
    for module, own in library_values(fresh).items():
        for name, text in own.items():
            other = fresh[module].get(name)
            if _UNUSED in (text, other):
                continue
            # The standard library keeps the state of a process, so only its new names count.
            if other is None or (other != text and not _is_standard(module)):
                return f"{module}.{name}"
    return None


def _is_standard(name: str) -> bool:
    return name.partition(".")[0] in sys.stdlib_module_names


def _is_library(name: str, module: object) -> bool:
    if name in _PROCESS_MODULES or name.partition(".")[0] in _PROJECT:
        return False
    return _is_standard(name) or any(map(is_installed, locations_of(module)))


def _settings(attributes: Any, home: str, depth: int) -> Iterator[tuple[str, str]]:
    for name, value in dict(attributes).items():
        is_public = isinstance(name, str) and not name.startswith("_")
        if type(value) is LazyImportType:
            yield name, _UNUSED
        elif (is_public or type(value) is float) and (text := _text(value, home, depth)):
            yield name, text


def _text(value: Any, home: str, depth: int) -> str:
    """Return an empty text for a value that is not a setting. This runs no code of the value."""
    kind = type(value)
    if kind in _SCALARS or issubclass(kind, np.number):
        return _scalar_text(value, home)
    if kind is np.ndarray:
        return "" if value.dtype.hasobject else f"{value.shape} {crc32(value.tobytes())}"
    if kind is FunctionType:
        is_setting = depth == _DEPTH_MAX and not _is_standard(home)
        return f"{value.__module__}.{value.__qualname__}" if is_setting else ""
    if depth == 0 or issubclass(kind, ModuleType | Logger):
        return ""
    if kind in (list, tuple, dict):
        return _item_text([*value.items()] if kind is dict else value, home, depth - 1)
    return _attribute_text(value, home) if depth == _DEPTH_MAX else ""


def _scalar_text(value: Any, home: str) -> str:
    is_stamp = type(value) in (int, float) and _STAMP_MIN <= abs(value) < inf
    is_name = "." in home and (value is None or isinstance(value, str | bytes))
    return "" if is_stamp or is_name else repr(value)


def _item_text(items: Sequence[object], home: str, depth: int) -> str:
    if len(items) > _ITEMS_MAX:
        return ""
    texts = [_text(item, home, depth) for item in items]
    # Other items may come from a set, whose order differs between processes.
    is_ordered = any(type(item) in (int, float) for item in items)
    return ",".join(filter(None, texts if is_ordered else sorted(texts)))


def _attribute_text(value: Any, home: str) -> str:
    """Describe the plain attributes of an object, or of a class in the module that defines it."""
    try:
        attributes = object.__getattribute__(value, "__dict__")
    except AttributeError:
        return ""
    if _is_standard(home) or attributes.get("__module__", home) != home:
        return ""
    return ",".join(f"{name}={text}" for name, text in sorted(_settings(attributes, home, 0)))
