"""The folders that the XDG Base Directory Specification puts in environment variables."""

import os
from pathlib import Path

FOLDERS = ("XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_RUNTIME_DIR")


def xdg_folder(variable: str) -> Path | None:
    """Return the folder, or None unless the variable holds an absolute path.

    The specification makes a relative path invalid. It arises where no shell expands `~`, and would
    give each working directory a folder of its own.
    """
    folder = Path(os.environ.get(variable, ""))
    return folder if folder.is_absolute() else None


def unset_relative_folders() -> None:
    """Keep libraries, such as Matplotlib, from creating folders at invalid paths."""
    for variable in FOLDERS:
        if xdg_folder(variable) is None:
            os.environ.pop(variable, None)
