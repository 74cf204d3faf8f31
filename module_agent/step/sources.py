"""The C sources of a step board, and the hash that identifies them in the scenario.

A source is one C file, or a folder with several. The hash covers these files and every local file
that they include by name, but not their location. It needs no compiler; `build.source_sha256` adds
the headers that only a compiler can find.
"""

import hashlib
import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from module_agent.mcu.cores import McuError

FILES_MAX = 2000
BYTES_MAX = 64 << 20
_INCLUDE = re.compile(rb'#[ \t]*+include[ \t]*+(?:["<]([^">\r\n\0]{1,1024})[">]|[A-Za-z_])')


class Sources(NamedTuple):
    """The inputs of a build. File names are relative to `folder`."""

    folder: Path
    units: tuple[str, ...]
    """The files to compile."""
    linker_script: str | None
    """With a linker script, the folder is complete firmware and needs no port."""
    sha256: str
    hashed: tuple[str, ...]
    """The files that `sha256` covers."""


def read_sources(source: Path) -> Sources:
    """Find and hash the files of a source. Raises `McuError`."""
    try:
        folder, units, script = _inputs(source)
        files = _with_includes(folder, [*units, *filter(None, [script])])
    except OSError as error:
        raise McuError(f"cannot read {error.filename}: {error.strerror}") from None
    digest = hashlib.sha256()
    for name in sorted(files):
        digest.update(os.fsencode(name) + b"\0" + files[name])
    return Sources(folder, units, script, digest.hexdigest(), tuple(files))


def _inputs(source: Path) -> tuple[Path, tuple[str, ...], str | None]:
    if source.is_file() and source.suffix == ".c":
        return source.parent, (source.name,), None
    if not source.is_dir():
        if source.suffix == ".elf":
            raise McuError(f"{source} is not C source; name an ELF file with mcu.elf")
        problem = "is neither a .c file nor a folder" if source.exists() else "does not exist"
        raise McuError(f"{source} {problem}; correct the path")
    units, scripts = _names(source, ".c"), _names(source, ".ld")
    if not units:
        raise McuError(f"{source} has no .c file; correct the path")
    if len(scripts) > 1:
        raise McuError(f"{source} has several linker scripts ({', '.join(scripts)}); keep one")
    if scripts:
        return source, (*units, *_names(source, ".s", ".S")), scripts[0]
    return source, units, None


def _names(folder: Path, *suffixes: str) -> tuple[str, ...]:
    """List a folder's files of these kinds, without the hidden ones that editors leave."""
    files = (file for file in folder.iterdir() if file.suffix in suffixes and file.is_file())
    return tuple(sorted(file.name for file in files if not file.name.startswith(".")))


def _with_includes(folder: Path, pending: list[str]) -> dict[str, bytes]:
    """Return the hash of each file and of those that it includes, by name."""
    hashes: dict[str, bytes] = {}
    size = 0
    while pending:
        name = pending.pop()
        if name in hashes:
            continue
        size += (folder / name).stat().st_size
        if size > BYTES_MAX or len(hashes) == FILES_MAX:
            raise McuError(
                f"the sources in {folder} exceed {FILES_MAX} files or {BYTES_MAX >> 20} MiB; build"
                " an ELF file and name it with mcu.elf"
            )
        content = (folder / name).read_bytes()
        hashes[name] = hashlib.sha256(content).digest()
        pending += _included(folder, name, content)
    return hashes


def _included(folder: Path, name: str, content: bytes) -> Iterator[str]:
    """Yield the local files that a file may include, whatever its preprocessor conditions."""
    for written in set(_INCLUDE.findall(content)):
        if not written:  # A macro names the file.
            yield from _names(folder, ".h")
            continue
        for base in (Path(name).parent, Path()):
            candidate = os.path.normpath(base / os.fsdecode(written))
            if os.path.isfile(folder / candidate):  # noqa: PTH113 - never raises, unlike is_file
                yield candidate
