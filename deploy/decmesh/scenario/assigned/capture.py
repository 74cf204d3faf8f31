"""Detection of the values that a script has assigned in the modules of its custom classes.

1. The modules are executed once more, privately, from the code that the script imported. A value
   that differs from this baseline was assigned; an edit of the file is therefore no assignment.
2. The assignments are tried on further private copies. One that fails is `lacking`, so the run is
   rejected. It gets only a note if it may be a leftover: if it differs from the baseline only in
   handles such as open logs (`DataFingerprint`), or in parts that differ in each import.
3. A value that the named module computes from assigned values is computed again on each board.
4. The use of a lazy import is no assignment: the baseline resolves those that the script has used.
"""

import os
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, redirect_stdout, suppress
from functools import lru_cache
from io import StringIO
from itertools import zip_longest
from types import CodeType, FunctionType, LazyImportType, ModuleType
from typing import Any
from weakref import WeakKeyDictionary

from decmesh.scenario.assigned.imports import Sources, imported, root_of, script_modules
from decmesh.scenario.assigned.values import (
    SCALARS,
    Address,
    DataFingerprint,
    Fingerprint,
    pickled,
    values_of,
)
from decmesh.scenario.user_code.pickling import resolved
from module_agent.custom.assignments import Assignment, applied
from module_agent.custom.board_modules import BoardModules
from module_agent.custom.sandbox import FAILURES
from protocol.process.interpreter import IMPORT_STATE_LOCK

WATCHED_BYTES_MAX = 10_000
"""A larger value takes too long to compare before every step of a robot."""
_DELETED = "deleted"
_LEFT_BY_RUNS: WeakKeyDictionary[ModuleType, dict[Address, tuple[str, Assignment | None]]]
_LEFT_BY_RUNS = WeakKeyDictionary()
"""The fingerprints of values that a class object's run changed, and their earlier assignments."""


class AssignedValues:
    """The script's assignments for some custom modules, and those that the boards cannot get."""

    def __init__(self, sources: Sources) -> None:
        self.notes: list[tuple[str, str]] = []
        """The module and the text of each warning that has not been issued yet."""
        self.lacking: dict[Address, str] = {}
        """The error for each value that the boards cannot get, until it is assigned again."""
        self._sources = sources
        self._modules: dict[str, ModuleType] = {}
        self._values: dict[Address, Any] = {}
        self._prints: dict[Address, Fingerprint] = {}
        self._assigned: dict[Address, Assignment] = {}
        referenced: set[str] = set()
        with IMPORT_STATE_LOCK:
            while (modules := script_modules(sources, referenced)) != self._modules:
                self._modules = modules
                self._compare()
                for address in self._assigned.keys() & self._prints.keys():
                    referenced |= self._prints[address].modules
            if self._assigned:
                self._drop_computed()
                self._drop_failing(self._assigned)
            self._module_count = len(sys.modules)

    @property
    def assignments(self) -> list[Assignment]:
        """The assignments that every new board gets."""
        return list(self._assigned.values())

    def update(self) -> list[Assignment]:
        """Add and return the assignments since the last call."""
        if not self._sources:
            return []
        with IMPORT_STATE_LOCK:
            before = self._values
            new = self._pickle(self._changes(WATCHED_BYTES_MAX))
            if any(type(self._values.get(address)) not in SCALARS for address in new):
                self._drop_failing(new)
            new |= self._add_imported()
        self._assigned |= new
        return [
            item._replace(in_place=id(before.get(at)) == item.identity) for at, item in new.items()
        ]

    def _add_imported(self) -> dict[Address, Assignment]:
        """Watch the modules that the script has imported since, and return their assignments."""
        count, self._module_count = self._module_count, len(sys.modules)
        if (
            count == len(sys.modules)
            or script_modules(self._sources).keys() <= self._modules.keys()
        ):
            return {}
        now = AssignedValues(self._sources)
        added = now._modules.keys() - self._modules.keys()
        self._modules = now._modules | self._modules
        self._changes(WATCHED_BYTES_MAX)
        self.lacking |= {at: error for at, error in now.lacking.items() if at[0] in added}
        self.notes += ((module, text) for module, text in now.notes if module in added)
        return {address: item for address, item in now._assigned.items() if item.module in added}

    def check_large_values(self, *, shared: bool) -> list[str]:
        """Return an error for each in-place change that `update` misses.

        If `shared`, class objects made those changes, and they are ignored.
        """
        errors = []
        for address, before in self._prints.items():
            if before.size > WATCHED_BYTES_MAX:
                self._prints[address] = Fingerprint(self._values[address], address[0])
                if self._text(address) == before.text:
                    continue
                if shared:
                    self._ignore([address])
                else:
                    self._prints[address] = before
                    reason = "it was changed in place during the run"
                    errors.append(_message(address, reason, "assign a copy"))
        return errors

    @contextmanager
    def ignoring_changes(self) -> Iterator[None]:
        """Keep the changes that class objects make in the context from counting as assignments."""
        try:
            yield
        finally:
            self._ignore([*self._changes(WATCHED_BYTES_MAX), *self._add_imported()])

    def _ignore(self, addresses: list[Address]) -> None:
        for address in addresses:
            left = _LEFT_BY_RUNS.setdefault(self._modules[address[0]], {})
            left[address] = self._text(address), self._assigned.get(address)

    def _changes(self, bytes_max: float) -> list[Address]:
        """Read the modules again; return the addresses of the values that have changed."""
        before, self._values = self._values, values_of(self._modules)
        changed = [address for address in before if address not in self._values]
        for address in changed:
            del self._prints[address]
        for address, value in self._values.items():
            old = self._prints.get(address)
            is_fixed = isinstance(value, (*SCALARS, type, FunctionType, ModuleType))
            if is_fixed and getattr(value, "__module__", None) == "__main__":
                is_fixed = False  # Its copy includes the script's variables that it reads.
            if (
                old is None
                or before[address] is not value
                or not (is_fixed or old.size > bytes_max)
            ):
                self._prints[address] = Fingerprint(value, address[0])
                is_used = type(before.get(address)) is LazyImportType
                if is_used and resolved(before[address]) is value:
                    continue
                if old is None or old.text != self._text(address):
                    changed.append(address)
        return changed

    def _text(self, address: Address) -> str:
        return self._prints[address].text if address in self._prints else _DELETED

    def _compare(self) -> None:
        self._changes(0)
        project = _Project(self._sources, self._modules)
        self._baseline = _baseline(project)
        self._compare_with_baseline()
        if self._assigned and any((name,) not in self._baseline for name in self._modules):
            # A module may import only with the values that were assigned in another.
            later = project.fingerprints(self.assignments)
            self._baseline = self._baseline | {
                at: [text] for at, text in later.items() if at[:1] not in self._baseline
            }
            self._compare_with_baseline()

    def _compare_with_baseline(self) -> None:
        baseline = self._baseline
        self.notes, self.lacking, differing, earlier = [], {}, [], {}
        for name in self._modules:
            if (name,) not in baseline:
                reason = "the module fails when it is imported on its own"
                self.notes.append((name, _message((name, "*"), reason)))
        for address in {**baseline, **self._values}:
            text, left = self._text(address), _LEFT_BY_RUNS.get(self._modules[address[0]], {})
            if address in left and left[address][0] == text:
                if assignment := left[address][1]:
                    earlier[address] = assignment
            elif address[:-1] in baseline and text not in baseline.get(address, [_DELETED]):
                left.pop(address, None)
                differing.append(address)
        self._assigned = earlier | self._pickle(differing)
        problem = (
            "differs from its file, which may have been edited after the import; the boards get"
            " the script's value, so reload the module if you edited it"
        )
        self.notes += (
            (assignment.module, f"{assignment.name} {problem}")
            for assignment in self.assignments
            if not imported(self._modules[assignment.module]).is_certain
        )

    def _pickle(self, addresses: list[Address]) -> dict[Address, Assignment]:
        assignments, replaced = {}, set(addresses)
        for address in addresses:
            self.lacking.pop(address, None)
            name, value = address[0], self._values.get(address)
            if address[:-1] in replaced or type(value) is LazyImportType:
                continue
            try:
                content = pickled(value) if address in self._values else None
            except FAILURES as error:
                self._lack(address, error)
                continue
            file = os.path.realpath(str(self._modules[name].__file__))
            assignments[address] = Assignment(
                name, file, address[1:], content, id(value), self._text(address)
            )
        return assignments

    def _drop_computed(self) -> None:
        own = [address for address in self._assigned if address[0] in self._sources]
        others = [item for item in self.assignments if item.module not in self._sources]
        if not (own and others):
            return
        computed = _Project(self._sources, self._modules).fingerprints(others)
        for address in own:
            known = self._baseline.get(address)
            if known and computed.get(address, known[0]) != known[0]:
                del self._assigned[address]
                if computed[address] == self._text(address):
                    known.append(computed[address])
                else:
                    reason = "its file computes it from other assigned values"
                    fix = "assign only those, and reload its module"
                    self.lacking[address] = _message(address, reason, fix)

    def _drop_failing(self, assigned: dict[Address, Assignment]) -> None:
        project = _Project(self._sources, self._modules)
        board, _ = project.execute((self._assigned | assigned).values(), {})
        for address, assignment in list(assigned.items()):
            if error := board.assigner.errors.get(assignment.name):
                del assigned[address]
                self._lack(address, error)

    def _lack(self, address: Address, reason: object) -> None:
        """Record a value that the boards cannot get, as an error unless it may be a leftover."""
        absent = DataFingerprint(None, address[0]).text
        baselines = _data_baselines(_Project(self._sources, self._modules))
        texts = [baseline.get(address, absent) for baseline in baselines]
        texts.append(DataFingerprint(self._values.get(address), address[0]).text)
        parts = zip_longest(*map(str.splitlines, texts))
        # The script has set a part if two fresh imports agree on it, and its own value differs.
        if any(first == second != present for first, second, present in parts):
            self.lacking[address] = _message(address, reason)
        else:
            self.notes.append((address[0], _message(address, reason)))


def _message(address: Address, reason: object, fix: str = "set it in its file") -> str:
    return f"{'.'.join(address)}: the boards do not get the script's value ({reason}); {fix}"


class _Project:
    """The script's modules. Two projects are equal if they consist of the same imports."""

    def __init__(self, sources: Sources, modules: Mapping[str, ModuleType]) -> None:
        self._files = {**sources, **{name: str(m.__file__) for name, m in modules.items()}}
        self._imports = {name: imported(module) for name, module in sorted(modules.items())}
        self._unused = _lazy_imports(modules)
        self._key = *map(id, self._imports.values()), self._unused

    def __hash__(self) -> int:
        return hash(self._key)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Project) and self._key == other._key

    def execute(
        self, assignments: Iterable[Assignment], code: Mapping[str, CodeType]
    ) -> tuple[BoardModules, dict[str, ModuleType]]:
        """Import private copies of the modules, and return those that do not fail."""
        with applied(assignments):
            board, copies = BoardModules(code), {}
        for name, file in self._files.items():
            board.add_root(root_of(name, file), name)
        for name in self._imports:
            with suppress(*FAILURES), redirect_stdout(StringIO()):
                copies[name] = board.call(__import__, name, None, None, ["__name__"])
        return board, copies

    def fingerprints(
        self, assignments: Iterable[Assignment], kind: type[Fingerprint] = Fingerprint
    ) -> dict[Address, str]:
        """Return the fingerprints after a new import, and an entry for each module itself."""
        code = {name: found.code for name, found in self._imports.items()}
        board, copies = self.execute(assignments, code)
        with redirect_stdout(StringIO()):
            return board.call(self._fingerprints, copies, kind) | {(name,): "" for name in copies}

    def _fingerprints(
        self, copies: Mapping[str, ModuleType], kind: type[Fingerprint]
    ) -> dict[Address, str]:
        for module, name in sorted(_lazy_imports(copies) - self._unused):
            with suppress(*FAILURES):
                getattr(copies[module], name)
        return {at: kind(value, at[0]).text for at, value in values_of(copies).items()}


def _lazy_imports(modules: Mapping[str, ModuleType]) -> frozenset[Address]:
    return frozenset(
        at for at, value in values_of(modules).items() if type(value) is LazyImportType
    )


@lru_cache(maxsize=64)
def _baseline(project: _Project) -> dict[Address, list[str]]:
    """Return the fingerprints that each value can have without an assignment."""
    return {address: [text] for address, text in project.fingerprints(()).items()}


@lru_cache(maxsize=64)
def _data_baselines(project: _Project) -> tuple[dict[Address, str], dict[Address, str]]:
    """Return the fingerprints of two imports, without their handles."""
    return project.fingerprints((), DataFingerprint), project.fingerprints((), DataFingerprint)
