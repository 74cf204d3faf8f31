"""Name the source files in a folder that its build does not compile.

Handlers and hooks are weak symbols, so a build without such a file links, and runs the default.
"""

import os
from collections.abc import Iterable, Iterator
from pathlib import Path

from module_agent.mcu.cache import preprocessed
from module_agent.mcu.compiler import Compilation
from protocol.process.streams import one_line

CODE_SUFFIXES = frozenset(
    {".c", ".c++", ".cc", ".cp", ".cpp", ".cxx", ".ino", ".m", ".mm", ".rs", ".zig"}
    | {".asm", ".s", ".sx"}
)
NAMES_SHOWN = 20


def skipped_files(folder: Path, compilation: Compilation) -> list[str]:
    """List the code in and below a folder that is neither compiled nor included.

    Hidden files and folders are ignored. Raises `McuError`.
    """
    found = _not_among(folder, _code_files(folder), map(compilation.path, compilation.units))
    headers = preprocessed(compilation) if found else None
    return found if headers is None else _not_among(folder, found, headers.files)


def skipped_note(folder: Path, names: list[str], *, limit: int | None = NAMES_SHOWN) -> str:
    """Return the line that reports skipped files."""
    shown = ", ".join(names[:limit])
    if limit is not None and len(names) > limit:
        shown += f" and {len(names) - limit:,} more (decmesh firmware FOLDER lists all)"
    has_sketch = any(name.endswith(".ino") for name in names)
    sketch = "; a .ino file must first become a .cpp file" if has_sketch else ""
    return one_line(
        f"{folder}: skipped, not compiled: {shown}; list them in the board's source or"
        f" #include them, or build an ELF file and name it with mcu.elf{sketch}"
    )


def _not_among(folder: Path, names: Iterable[str], files: Iterable[str]) -> list[str]:
    used = set(map(os.path.realpath, files))
    return [name for name in names if os.path.realpath(folder / name) not in used]


def _code_files(root: Path) -> Iterator[str]:
    """Yield relative names. Linked folders are entered once, unless they lead above `root`."""
    visited = set(root.resolve().parents)
    for folder, subfolders, files in os.walk(root, followlinks=True):
        if (place := Path(folder).resolve()) in visited:
            subfolders.clear()
            continue
        visited.add(place)
        subfolders[:] = sorted(name for name in subfolders if not name.startswith("."))
        for file in (Path(folder, name) for name in sorted(files) if not name.startswith(".")):
            if file.suffix.lower() in CODE_SUFFIXES:
                yield file.relative_to(root).as_posix()
