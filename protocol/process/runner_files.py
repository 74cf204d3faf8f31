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
VARIABLES = "DECMESH_COPIES", "DECMESH_SCRATCH"


def runner_environment() -> dict[str, str]:
    """Return the environment of a host library's process. It never inherits `VARIABLES`."""
    environment = {name: value for name, value in os.environ.items() if name not in VARIABLES}
    if (folders := RUNNER_FOLDERS.get()) is None:
        return environment
    named = zip(VARIABLES, folders(), strict=True)
    return environment | {name: os.path.realpath(folder) for name, folder in named if folder}
