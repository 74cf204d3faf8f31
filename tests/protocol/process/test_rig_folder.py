"""A stale `XDG_RUNTIME_DIR` selects the fallback, and no folder escapes the checks."""

import os
import tempfile

import pytest

from protocol.process.rig_folder import rig_folder


@pytest.fixture
def fallback(tmp_path, monkeypatch):
    (tmp_path / "file").touch()
    (tmp_path / "dangling").symlink_to("missing")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    return tmp_path / f"decmesh-{os.geteuid()}"


@pytest.mark.parametrize("runtime", ["file", "file/1000", "dangling", "dangling/1000"])
def test_a_folder_that_cannot_be_created_selects_the_fallback(fallback, monkeypatch, runtime):
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(fallback.parent / runtime))
    fallback.mkdir(mode=0o755)
    assert rig_folder() == fallback
    assert fallback.stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize("runtime", ["dangling", "."])
def test_a_link_in_place_of_the_folder_is_an_error(fallback, monkeypatch, runtime):
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(fallback.parent / runtime))
    (fallback.with_name("decmesh") if runtime == "." else fallback).symlink_to("missing")
    with pytest.raises(PermissionError, match="symbolic link"):
        rig_folder()
