"""The choice of the cache folder, and its fallback."""

import os
import subprocess
import sys
import tempfile

import pytest

from decmesh.cli.options import latest_run
from protocol.process.cache_folder import CACHE, cache_folder
from protocol.process.rig_folder import rig_folder
from protocol.process.xdg import unset_relative_folders

WITHOUT_ACCOUNT = """
import pwd
pwd.getpwuid = {}.__getitem__
from protocol.process.cache_folder import cache_folder
print(cache_folder() == cache_folder(), oct(cache_folder().stat().st_mode), cache_folder().parent)
"""


def test_the_variables_apply_in_order(tmp_path, monkeypatch):
    for name in (CACHE, "XDG_CACHE_HOME", "HOME"):
        monkeypatch.setenv(name, str(tmp_path / name))
    assert cache_folder() == tmp_path / CACHE
    monkeypatch.delenv(CACHE)
    assert cache_folder() == tmp_path / "XDG_CACHE_HOME/decmesh"
    assert latest_run._note().is_relative_to(cache_folder())
    monkeypatch.delenv("XDG_CACHE_HOME")
    assert cache_folder() == tmp_path / "HOME/.cache/decmesh"


@pytest.mark.parametrize("value", ["~/.cache", "cache", ".", ""])
def test_a_relative_xdg_variable_is_ignored(value, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "tmp"))
    monkeypatch.delenv(CACHE, raising=False)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    for name in ("XDG_CACHE_HOME", "XDG_RUNTIME_DIR"):
        monkeypatch.setenv(name, value)
    assert cache_folder() == tmp_path / "home/.cache/decmesh"
    assert rig_folder().parent == tmp_path / "tmp"
    assert sorted(each.name for each in tmp_path.iterdir()) == ["home", "tmp"]
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    unset_relative_folders()
    assert "XDG_CACHE_HOME" not in os.environ
    assert os.environ["XDG_CONFIG_HOME"] == str(tmp_path)


@pytest.mark.parametrize("home", [{}, {"HOME": __file__}], ids=["unset", "unwritable"])
def test_the_fallback_is_private_noted_once_and_removed(tmp_path, home):
    command, variables = [sys.executable, "-c", WITHOUT_ACCOUNT], {"TMPDIR": str(tmp_path), **home}
    result = subprocess.run(command, env=variables, capture_output=True, text=True, check=True)
    assert result.stdout == f"True 0o40700 {tmp_path}\n"
    (note,) = result.stderr.splitlines()
    assert "XDG_CACHE_HOME" in note
    assert not list(tmp_path.iterdir())
