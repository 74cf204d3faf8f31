"""A pytest plugin that keeps in `sys.modules` only the test modules that the running file needs.

To decmesh, these are the caller's modules, which it hides for each call of custom code. With all of
them collected, that would take far longer than the call. A file also sees the same modules as when
it runs alone.
"""

import re
import sys
from functools import cache
from itertools import starmap
from pathlib import Path

import pytest

IMPORT = re.compile(r"^ *(?:from|import) (tests[\w.]*)( import \([^)]*\)|.*)", re.MULTILINE)
COLLECTED = pytest.StashKey[dict]()
"""The modules by name. decmesh would try to send a changed global of this module to its workers."""


def pytest_collection_finish(session):
    modules = {name: module for name, module in sys.modules.items() if name.startswith("tests.")}
    session.stash[COLLECTED] = modules


@cache
def _direct_imports(name, file):
    """Return a module's package, and all names that it may import as modules."""
    names = {name.rpartition(".")[0]}
    for module, members in IMPORT.findall(Path(file).read_text("utf-8") if file else ""):
        names |= {module, *(f"{module}.{member}" for member in re.findall(r"\w+", members))}
    return names


def _with_imports(names, collected):
    found = set()
    while names := (names & collected.keys()) - found:
        found |= names
        files = {name: getattr(collected[name], "__file__", None) for name in names}
        names = set().union(*starmap(_direct_imports, files.items()))
    return found


@pytest.fixture(scope="module", autouse=True)
def _other_test_modules_hidden(request):
    name, collected = request.module.__name__, request.session.stash[COLLECTED]
    conftests = {f"{name[: dot.end()]}conftest" for dot in re.finditer(r"\.", name)}
    for other in collected.keys() - _with_imports({name, *conftests}, collected):
        sys.modules.pop(other, None)
    yield
    sys.modules.update(collected)
