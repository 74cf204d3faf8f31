"""The files of a JSON program that a journal watches.

The files that another process reads cannot be observed, and a command such as `npm start` names
none. So the files near the program count too. A needless one costs only a repeated run. A missed
one would keep a stale result, so a command that reuses results prints `REUSE_NOTE`.
"""

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice
from pathlib import Path

from decmesh.scenario.user_code.program_command import SCRIPT_SUFFIXES, named_files
from decmesh.sweep.journal import JOURNAL

SOURCE_SUFFIXES = SCRIPT_SUFFIXES | {
    ".c", ".cc", ".class", ".cpp", ".cs", ".h", ".hpp", ".jar", ".kt", ".rs", ".wasm", ".zig",
}  # fmt: skip
BUILD_FILES = frozenset({"Cargo.toml", "Makefile", "package.json", "pyproject.toml"})
SKIPPED_FOLDERS = frozenset({"node_modules", "runs", "target", "venv"})
OUTPUT_MARKS = frozenset({JOURNAL, "run.mcap"})
"""A subfolder with one of these files is an output folder of decmesh."""
LOG_SUFFIX = ".log"
FOLDERS_MAX, SOURCES_MAX, DATA_FILES_MAX, DATA_BYTES_MAX = 200, 1000, 200, 16 << 20
"""They bound the search before each run, for a scenario in a folder such as the home directory."""
REUSE_NOTE = (
    "reusing runs of a JSON program: its command and the source and small data files in and below"
    " its folder are unchanged; after adding a file, or editing a library or a file elsewhere,"
    " choose a new --out"
)


def program_files(argv: Sequence[str], folder: Path) -> list[Path]:
    """Return the files that a command names, and the sources and data in and below its folder."""
    named = named_files(argv, folder)
    scripts = (file.parent for file in named if file.suffix in SCRIPT_SUFFIXES)
    sources, data = list[Path](), list[Path]()
    for path in _files([folder, *scripts]):
        if path.suffix in SOURCE_SUFFIXES or path.name in BUILD_FILES:
            sources.append(path)
        elif path.suffix != LOG_SUFFIX:
            data.append(path)
    return [*named, *sources[:SOURCES_MAX], *islice(_within_budget(data), DATA_FILES_MAX)]


def _within_budget(files: Sequence[Path]) -> Iterator[Path]:
    """Yield each file that still fits into `DATA_BYTES_MAX`."""
    left_bytes = DATA_BYTES_MAX
    for file in files:
        with suppress(OSError):
            if (size_bytes := file.stat().st_size) <= left_bytes:
                left_bytes -= size_bytes
                yield file


def _files(roots: Sequence[Path]) -> Iterator[Path]:
    """Yield the files in and below some folders, nearest first."""
    folders = list(dict.fromkeys(roots))
    for folder in islice(folders, FOLDERS_MAX):  # The loop appends the subfolders.
        with suppress(OSError), os.scandir(folder) as scan:
            entries = sorted(scan, key=lambda entry: entry.name)
            if folder not in roots and any(entry.name in OUTPUT_MARKS for entry in entries):
                continue
            for entry in entries:
                if entry.name.startswith(".") or entry.name in SKIPPED_FOLDERS:
                    continue
                if entry.is_dir(follow_symlinks=False):
                    folders.append(folder / entry.name)
                else:
                    yield folder / entry.name
