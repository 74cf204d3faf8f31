"""One board's copy of the modules of a custom rule, and the state in them."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from importlib import import_module
from inspect import unwrap
from types import FunctionType, LazyImportType, ModuleType
from typing import Any

from decmesh.studies.consensus.exact.snapshot import Snapshot, is_users
from module_agent.custom.board_modules import BoardModules
from module_agent.custom.sandbox import load
from module_agent.firmware.config import Source

_SET_BY_PYTHON = frozenset(
    {"__builtins__", "__loader__", "__spec__", "__annotations__", "__warningregistry__"}
)


class RuleModules:
    """The rule's class and the user's modules. Call the methods within `modules.call`."""

    def __init__(self, source: Source, imports: Sequence[str] = ()) -> None:
        """Load the rule and the further modules `imports`. Raises the exceptions of their code."""
        self.modules = BoardModules()
        self.cls: type = load(source, self.modules)
        for name in imports:
            self.modules.call(import_module, name)
        while self.modules.call(self._resolve_lazy_imports):
            pass
        self._namespaces = self.modules.call(self._find_namespaces)
        self.names = frozenset(self._namespaces)
        """The names of the user's modules."""
        self.initial = self.modules.call(self._snapshot)
        """The state of the modules before the first instance was created."""

    def changed_variable(self) -> str | None:
        """Return the path of a variable that has changed since the modules were loaded."""
        return self._snapshot().difference(self.initial)

    def new_imports(self) -> list[str]:
        """Return the user's modules that a function has imported since the rule was loaded."""
        return [name for name in self._find_namespaces() if name not in self.names]

    def used(self) -> Snapshot:
        """Return the state of the class, and of the variables that its code names, transitively.

        A file may contain more than the rule, such as a controller that calls a C library.
        """
        snapshot = Snapshot(self.names)
        snapshot.add(self.cls.__name__, self.cls)
        unused = list(self._variables())
        while used := [variable for variable in unused if variable[1] in snapshot.names]:
            unused = [variable for variable in unused if variable[1] not in snapshot.names]
            for module, name, value in used:
                snapshot.add(f"{module}.{name}", value)
        return snapshot

    def _snapshot(self) -> Snapshot:
        snapshot = Snapshot(self.names)
        snapshot.add(self.cls.__name__, self.cls)
        for module, name, value in self._variables():
            snapshot.add(f"{module}.{name}", value)
        return snapshot

    def _variables(self) -> Iterator[tuple[str, str, Any]]:
        for module, namespace in self._namespaces.items():
            for name, value in list(namespace.items()):
                if name not in _SET_BY_PYTHON:
                    yield module, name, value

    def _resolve_lazy_imports(self) -> bool:
        """Return whether there were any. Later, their first use would look like a new state."""
        has_resolved = False
        for namespace in self._find_namespaces().values():
            for name, value in list(namespace.items()):
                if type(value) is LazyImportType:
                    with suppress(ImportError):  # The rule may never use it.
                        namespace[name], has_resolved = value.resolve(), True
        return has_resolved

    def _find_namespaces(self) -> dict[str, dict[str, Any]]:
        namespaces = [vars(module) for module in sys.modules.values() if type(module) is ModuleType]
        # The rule's own file is not in `sys.modules` if a library has the same name.
        for cls in self.cls.__mro__:
            methods = [unwrap(item) for item in vars(cls).values() if type(item) is FunctionType]
            namespaces += [item.__globals__ for item in methods if type(item) is FunctionType]
        return {namespace["__name__"]: namespace for namespace in filter(is_users, namespaces)}
