"""The C extensions are optional, so pip hides compile errors. These tests expose them."""

import importlib
import os
import re
import shlex
import shutil
import subprocess
import sysconfig
import tomllib
from pathlib import Path

import pytest

from deploy.site.c_extensions import adjacent_headers

ROOT = Path(__file__).parent.parent
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
EXTENSIONS = PROJECT["tool"]["setuptools"]["ext-modules"]
COMPILER = shlex.split(os.environ.get("CC") or sysconfig.get_config_var("CC") or "cc")

pytestmark = [
    pytest.mark.skipif(shutil.which(COMPILER[0]) is None, reason="there is no C compiler"),
    pytest.mark.parametrize("extension", EXTENSIONS, ids=lambda extension: extension["name"]),
]


def test_extension_is_built(extension):
    try:
        importlib.import_module(extension["name"])
    except ImportError as error:
        pytest.fail(f"{error}; `pip install -v -e .` shows why the build failed")


@pytest.mark.slow
def test_sources_compile(extension):
    """A binary left by an earlier build must not hide an error."""
    options = ["-fsyntax-only", f"-I{sysconfig.get_path('include')}"]
    command = [*COMPILER, *options, *extension["extra-compile-args"], *extension["sources"]]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr


@pytest.mark.slow
def test_every_included_file_is_a_dependency(extension, monkeypatch):
    monkeypatch.chdir(ROOT)
    sources = extension["sources"]
    options = ["-MM", "-isystem", sysconfig.get_path("include"), *extension["extra-compile-args"]]
    rules = subprocess.check_output([*COMPILER, *options, *sources], text=True)
    included = set(map(os.path.normpath, re.findall(r"\S+\.[ch]\b", rules)))
    assert included <= {*sources, *extension["depends"], *adjacent_headers(sources)}
