"""The state on which a script's custom code depends, to detect changes between a run and a repeat.

A repeat that reproduces the run proves nothing about a value that first acts after its end. So the
state covers what the code can reach by name: the user's classes and functions with their globals,
the settings of libraries, environment variables, and the source files. Other data files are
checked only by the reproduction.
"""

import os
import re
import sys
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from types import CodeType, FunctionType, ModuleType
from typing import Any

from decmesh.isolation.fresh_process import looks_up_globals
from decmesh.isolation.library_values import library_values
from decmesh.scenario.assigned.values import Fingerprint
from module_agent.custom.sandbox import IN_MEMORY
from module_agent.custom.user_code import is_user_code, locations_of

_SOURCE_BYTES_MAX = 1 << 20


class CodeState:
    """The state at construction. Named classes need none of their modules: they get assignments."""

    def __init__(self, classes: Mapping[str, type], sources: Mapping[str, str]) -> None:
        self._classes = [*classes.values()]
        self._files = [Path(file) for file in sources.values() if file != IN_MEMORY]
        self._words = {word for file in self._files for word in _words(file)}
        reach = _Reach(self._classes)
        self.is_known = not reach.looks_up_globals
        """False if the code finds its globals by text, so that a change could go unseen."""
        self._words |= reach.words
        self._libraries = {name for name in sys.modules.copy() if self._is_named(name)}
        self._libraries |= reach.modules
        self._state = self._read(reach)

    def has_changed(self) -> bool:
        """Return whether a repeat might now have other code or values than the run."""
        return self._read(_Reach(self._classes)) != self._state

    def _is_named(self, module: str) -> bool:
        return module.partition(".")[0] in self._words and module.rpartition(".")[2] in self._words

    def _read(self, reach: _Reach) -> list[object]:
        variables = {name: value for name, value in os.environ.items() if name in self._words}
        settings = library_values(self._libraries)
        state: list[object] = [reach.text, reach.attributes, settings, variables]
        with suppress(FileNotFoundError):  # A working folder that was removed.
            state.append(Path.cwd())
        return [*state, _versions(self._files, self._words)]


class _Reach(Fingerprint):
    """The fingerprint of classes, with all of the user's code and values that they name."""

    def __init__(self, classes: list[type]) -> None:
        self.words: set[str] = set()
        self.looks_up_globals = False
        super().__init__(classes, home="")
        self.attributes: dict[tuple[str, str], str] = {}
        while pending := self._named_attributes() - self.attributes.keys():
            for module, name in sorted(pending):
                self.attributes[module, name] = self._hash(vars(sys.modules[module]).get(name))

    def _named_attributes(self) -> set[tuple[str, str]]:
        """Return the attributes of the user's modules that the code may read, as in `knobs.KP`."""
        modules = filter(is_users_module, self._imported | (self.words & sys.modules.keys()))
        return {
            (module, name)
            for module in modules
            for name in self.words & vars(sys.modules[module]).keys()
            if not name.startswith("__")
        }

    @property
    def _imported(self) -> set[str]:
        values = (value for value, _ in self._seen.values())
        return {value.__name__ for value in values if type(value) is ModuleType}

    def _code_parts(self, value: object) -> list[Any] | None:
        if isinstance(value, CodeType):
            texts = (each for each in value.co_consts if isinstance(each, str))
            self.words.update(value.co_names, texts)
            self.looks_up_globals |= looks_up_globals(value)
        return super()._code_parts(value)

    def _is_local(self, value: type | FunctionType) -> bool:
        return is_users_module(value.__module__) or value.__module__ not in sys.modules


def is_users_module(name: str) -> bool:
    """Return whether a loaded module is the script or one of the user's."""
    module = sys.modules.get(name)
    return module is not None and (
        name == "__main__" or is_user_code(name, locations_of(module), ())
    )


def _words(file: Path) -> list[str]:
    with suppress(OSError), file.open(encoding="utf-8", errors="replace") as text:
        return re.findall(r"\w+", text.read(_SOURCE_BYTES_MAX))
    return []


def _versions(files: Iterable[Path], words: set[str]) -> dict[Path, tuple[int, int]]:
    """Return the time and size of source files, and of the modules beside them that they import."""
    versions: dict[Path, tuple[int, int]] = {}
    pending = [(file, words) for file in files]
    while pending:
        file, named = pending.pop()
        if file in versions:
            continue
        with suppress(OSError):
            status = file.stat()
            versions[file] = status.st_mtime_ns, status.st_size
            for other in file.parent.iterdir():
                if other.stem in named:
                    modules = other.glob("*.py") if other.is_dir() else [other.with_suffix(".py")]
                    pending += ((module, {*_words(module)}) for module in modules)
    return versions
