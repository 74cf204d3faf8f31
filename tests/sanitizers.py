"""Runs Python code with a C extension that is built with the sanitizers."""

import os
import subprocess
import sys
import sysconfig
import tomllib
from pathlib import Path

import pytest

from decmesh.__main__ import YOUNG_OBJECTS_MAX
from tests.module_agent.c_board import SANITIZED

ROOT = Path(__file__).parents[1]
ASAN_OPTIONS = "detect_leaks=0:malloc_context_size=0"
"""Recording the stack of each of Python's allocations would take most of the time."""
PREAMBLE = f"import gc, os; gc.set_threshold({YOUNG_OBJECTS_MAX}); del os.environ['LD_PRELOAD']\n"
"""Children do not load the extension, and a compiler can fail with the sanitizer preloaded."""


def run_sanitized(module: str, script: str, folder: Path) -> subprocess.CompletedProcess[str]:
    """Build an extension in a folder, and run a script with its file as `sys.argv[1]`."""
    runtime = subprocess.run(
        ["cc", "-print-file-name=libasan.so"], capture_output=True, text=True, check=True
    ).stdout.strip()
    if not Path(runtime).is_file():
        pytest.skip("the compiler has no shared AddressSanitizer library")
    settings = {"LD_PRELOAD": runtime, "ASAN_OPTIONS": ASAN_OPTIONS, "PYTHONMALLOC": "malloc"}
    return subprocess.run(
        [sys.executable, "-c", PREAMBLE + script, _build(module, folder)],
        cwd=ROOT,
        env=os.environ | settings,
        capture_output=True,
        text=True,
        check=False,
    )


def _build(module: str, folder: Path) -> Path:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    extensions = {entry["name"]: entry for entry in project["tool"]["setuptools"]["ext-modules"]}
    extension, library = extensions[module], folder / f"{module.rpartition('.')[2]}.so"
    options = [*extension["extra-compile-args"], *SANITIZED, "-fno-lto", "-shared", "-fPIC"]
    options.append(f"-I{sysconfig.get_path('include')}")
    command = ["cc", *options, *extension["sources"], "-o", library, "-lm"]
    subprocess.run(command, cwd=ROOT, check=True)
    return library
