"""`decmesh doctor` gives the cause of a missing C extension."""

import sys
from importlib.machinery import EXTENSION_SUFFIXES

import pytest

from decmesh.cli import doctor_extensions
from decmesh.cli.doctor_extensions import ERROR_PLACE, REBUILD
from tests.test_extensions import EXTENSIONS


def test_every_extension_is_checked():
    assert list(doctor_extensions.EXTENSIONS) == [one["name"] for one in EXTENSIONS]


@pytest.mark.parametrize(
    ("files", "compiler", "found", "fix"),
    [
        (["fast.py"], "absent-cc", "compiled", ""),
        ([], "absent-cc -pthread", "absent-cc is missing", "install a C compiler"),
        ([], "'unclosed", "'unclosed is missing", "CC"),
        ([], "sh", "sh is installed now", f"runs, {REBUILD}"),
        (["fast.failed", "Python.h"], "sh", "fast failed", ERROR_PLACE),
        (["fast.failed", "Python.h"], "absent-cc", "fast failed", ERROR_PLACE),
        (["fast.failed"], "sh", "Python.h", "-dev"),
        ([f"fast{EXTENSION_SUFFIXES[0]}"], "sh", "cannot load fast", f"runs, {REBUILD}"),
    ],
)
def test_each_cause_has_its_own_fix(files, compiler, found, fix, tmp_path, monkeypatch):
    (package := tmp_path / "installed").mkdir()
    for name in files:
        (package / name).touch()
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("CC", compiler)
    monkeypatch.setattr("sysconfig.get_path", lambda _: package)
    monkeypatch.setattr(doctor_extensions, "board_edits", tuple)
    check = doctor_extensions.boards_in_c(["installed.fast"])
    for name in ("installed", "installed.fast"):
        sys.modules.pop(name, None)
    assert check.verdict == ("mind" if fix else "ok")
    assert found in check.found
    assert fix in check.do
