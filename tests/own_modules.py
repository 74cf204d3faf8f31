"""A pytest plugin that keeps in `sys.modules` only the test modules that the running file needs.

To decmesh, these are the caller's modules, which it hides for each call of custom code. With all of
them collected, that would take far longer than the call. A file also sees the same modules as when
it runs alone.
"""

import re
import sys
from functools import cache
from pathlib import Path

import pytest

IMPORT = re.compile(r"^ *(?:from|import) (tests[\w.]*)( import \([^)]*\)|.*)", re.MULTILINE)
_collected = {}


def pytest_collection_finish():
    _collected.update(each for each in sys.modules.items() if each[0].startswith("tests."))


@cache
def _direct_imports(name):
    """Return the modules that a module imports, and its package."""
    file, names = getattr(_collected[name], "__file__", None), {name.rpartition(".")[0]}
    for module, members in IMPORT.findall(Path(file).read_text("utf-8") if file else ""):
        names |= {module, *(f"{module}.{member}" for member in re.findall(r"\w+", members))}
    return names & _collected.keys()


def _with_imports(names):
    found = set()
    while names := (names & _collected.keys()) - found:
        found |= names
        names = set().union(*map(_direct_imports, names))
    return found


@pytest.fixture(scope="module", autouse=True)
def _other_test_modules_hidden(request):
    name = request.module.__name__
    conftests = {f"{name[: dot.end()]}conftest" for dot in re.finditer(r"\.", name)}
    others = _collected.keys() - _with_imports({name, *conftests})
    for other in others:
        sys.modules.pop(other, None)
    yield
    sys.modules.update(_collected)
