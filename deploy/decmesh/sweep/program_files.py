"""The files of a JSON program that a journal watches.

The files that another process reads cannot be observed, and a command such as `npm start` names
none. So the source files near the program count too. A needless one costs only a repeated run.
"""

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice
from pathlib import Path

from decmesh.scenario.user_code.program_command import SCRIPT_SUFFIXES, named_files

SOURCE_SUFFIXES = SCRIPT_SUFFIXES | {
    ".c", ".cc", ".class", ".cpp", ".cs", ".h", ".hpp", ".jar", ".kt", ".rs", ".wasm", ".zig",
}  # fmt: skip
BUILD_FILES = frozenset({"Cargo.toml", "Makefile", "package.json", "pyproject.toml"})
SKIPPED_FOLDERS = frozenset({"node_modules", "runs", "target", "venv"})
FOLDERS_MAX, SOURCES_MAX = 200, 1000
"""They bound the search before each run, for a scenario in a folder such as the home directory."""


def program_files(argv: Sequence[str], folder: Path) -> list[Path]:
    """Return the files that a command names, and the source files in and below its folder."""
    named = named_files(argv, folder)
    scripts = (file.parent for file in named if file.suffix in SCRIPT_SUFFIXES)
    return [*named, *islice(_sources([folder, *scripts]), SOURCES_MAX)]


def _sources(roots: Sequence[Path]) -> Iterator[Path]:
    """Yield the source files in and below some folders, nearest first."""
    folders = list(dict.fromkeys(roots))
    for folder in islice(folders, FOLDERS_MAX):  # The loop appends the subfolders.
        with suppress(OSError), os.scandir(folder) as entries:
            for entry in sorted(entries, key=lambda entry: entry.name):
                path = folder / entry.name
                if entry.name.startswith(".") or entry.name in SKIPPED_FOLDERS:
                    continue
                if entry.is_dir(follow_symlinks=False):
                    folders.append(path)
                elif path.suffix in SOURCE_SUFFIXES or entry.name in BUILD_FILES:
                    yield path
