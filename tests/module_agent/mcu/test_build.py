"""Builds are reproducible, cached, and safe in parallel."""

import subprocess
import sys
import tomllib
from fnmatch import fnmatch

import pytest

from module_agent.mcu.build import (
    COMPILER,
    ROOT,
    cached_firmware,
    firmware_compilation,
    source_files,
)
from module_agent.mcu.cache import CACHE
from module_agent.mcu.cores import MCU_REQUIREMENTS, McuError
from tests.module_agent.mcu.firmware import copy_sources, export_with_main

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
BUILD = """import pathlib, sys
from module_agent.mcu.build import firmware_compilation
elf, root = map(pathlib.Path, sys.argv[1:])
firmware_compilation("cortex-m7", root=root).build(elf)"""


@pytest.mark.slow
def test_a_build_in_another_folder_gives_the_same_bytes(tmp_path):
    elf = tmp_path / "same.elf"
    firmware_compilation("cortex-m7", root=copy_sources(tmp_path / "another folder")).build(elf)
    assert elf.read_bytes() == cached_firmware("cortex-m7").read_bytes()


@pytest.mark.slow
def test_parallel_builds_leave_one_complete_file(tmp_path):
    elf, root = tmp_path / "out" / "same.elf", tmp_path / "sources"
    export_with_main(root, "int main(void) { return 0; }")
    builds = [subprocess.Popen([sys.executable, "-c", BUILD, elf, root]) for _ in range(2)]
    assert [build.wait() for build in builds] == [0, 0]
    assert list(elf.parent.iterdir()) == [elf]
    firmware_compilation("cortex-m7", root=root).build(tmp_path / "alone.elf")
    assert elf.read_bytes() == (tmp_path / "alone.elf").read_bytes()


@pytest.mark.slow
def test_a_cached_firmware_is_not_built_again(monkeypatch):
    elf = cached_firmware("cortex-m7")
    monkeypatch.delattr(subprocess, "Popen")
    assert cached_firmware("cortex-m7", {"SAMPLES": 160}) == elf


def test_a_missing_toolchain_is_named(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(McuError, match=f"{COMPILER}.*apt install"):
        cached_firmware("cortex-m7")


@pytest.mark.slow
def test_an_unwritable_cache_is_named(monkeypatch):
    monkeypatch.setenv(CACHE, __file__)
    with pytest.raises(McuError, match=CACHE):
        cached_firmware("cortex-m7")


def test_a_wheel_has_all_sources_and_the_hint_matches_the_extra():
    patterns = [
        f"{package.replace('.', '/')}/{pattern}"
        for package, patterns in PROJECT["tool"]["setuptools"]["package-data"].items()
        for pattern in patterns
    ]
    for file in source_files():
        assert any(file.match(glob) and fnmatch(str(file), glob) for glob in patterns), file
    assert list(MCU_REQUIREMENTS.values()) == PROJECT["project"]["optional-dependencies"]["mcu"]
