"""A build compiles only the changed extensions, and never keeps an outdated one."""

import ast
import os
import re
import shutil
import subprocess
import sys

import pytest

from tests.docs.documents import ROOT

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(shutil.which("cc") is None, reason="there is no C compiler"),
]

PROJECT = """
[project]
name = "example"
version = "1"
[tool.setuptools]
packages = ["out"]
cmdclass.build_ext = "c_extensions.BuildExtensions"
ext-modules = [
    {name = "out.one", sources = ["shared/a.c"], extra-compile-args = ["-DN=1"], optional = true},
    {name = "out.two", sources = ["shared/a.c"], extra-compile-args = ["-DN=2"], optional = true},
    {name = "out.other", sources = ["other/a.c"], optional = true},
]
"""


def test_an_edit_rebuilds_or_removes_exactly_its_users(tmp_path, monkeypatch):
    def write(name, text):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)

    def rebuilt():
        code = "from setuptools import build_meta; build_meta.build_editable('wheel')"
        log = subprocess.check_output([sys.executable, "-c", code], cwd=tmp_path, text=True)
        # Some file systems store whole seconds, so make the next edit clearly newer.
        for file in tmp_path.rglob("*"):
            os.utime(file, (1e9, 1e9))
        return set(re.findall(r"building 'out\.(\w+)' extension", log))

    def binaries():
        return {file.name.split(".")[0]: file.read_bytes() for file in tmp_path.glob("out/*.so")}

    shutil.copy(ROOT / "deploy/site/c_extensions.py", tmp_path)
    write("pyproject.toml", PROJECT)
    write("out/__init__.py", "")
    write("shared/a.h", "")
    write("shared/a.c", '#include "a.h"\nchar text[] = {78, 61, 48 + N, 59};\n')
    write("other/a.c", "int value = 1;\n")
    assert rebuilt() == {"one", "two", "other"}
    assert b"N=1;" in binaries()["one"]
    assert b"N=2;" in binaries()["two"]

    write("pyproject.toml", PROJECT.replace("N=2", "N=3"))
    write("other/a.c", "int value = 2;\n")
    assert rebuilt() == {"two", "other"}
    assert b"N=3;" in binaries()["two"]

    write("shared/a.h", "#if N == 1\n#error\n#endif\n")
    assert rebuilt() == {"one", "two"}
    assert set(binaries()) == {"two", "other"}
    assert [file.name for file in tmp_path.glob("out/*.failed")] == ["one.failed"]

    monkeypatch.setenv("CC", "absent-cc")
    rebuilt()
    assert not binaries()
    assert not list(tmp_path.glob("out/*.failed"))


def test_an_old_python_gets_one_line_with_the_fix():
    source = (ROOT / "deploy/site/c_extensions.py").read_text(encoding="utf-8")
    ast.parse(source, feature_version=(3, 10))  # The oldest that setuptools supports.
    code = f"import setuptools.command.build_ext, sys; sys.version_info = 3, 14\n{source}"
    process = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=False
    )
    (line,) = process.stderr.splitlines()
    assert process.returncode == 1
    assert "--python 3.15" in line
