"""The protection of the user's files from C code that runs again (`c/step/runner_files.c`)."""

import os
import sys
from collections.abc import Callable
from contextvars import ContextVar
from pathlib import Path

PROTECTS_C_FILES = sys.platform == "linux"
"""On macOS, a library's calls go straight to the C library."""
RUNNER_FOLDERS: ContextVar[Callable[[], tuple[Path, Path | None]] | None] = ContextVar(
    "runner_folders", default=None
)
"""While a run is repeated: returns the folder for the copies, and the scratch copy."""


def runner_environment() -> dict[str, str] | None:
    """Return the environment of a host library's process; None in a real run."""
    if (folders := RUNNER_FOLDERS.get()) is None:
        return None
    named = zip(("DECMESH_COPIES", "DECMESH_SCRATCH"), folders(), strict=True)
    return os.environ | {name: os.path.realpath(folder) for name, folder in named if folder}
