"""The C and C++ sources of a step board, and the hash that identifies them in the scenario.

A source is a file or a folder, and a `StepBuild` can add more. The hash covers them and the files
that they include by name, but not the project's location. It needs no compiler;
`build.source_sha256` adds the headers that only a compiler can find.
"""

import hashlib
import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from module_agent.mcu.compiler import CXX_SUFFIXES
from module_agent.mcu.cores import McuError
from protocol.robot.step import StepBuild

FILES_MAX = 2000
BYTES_MAX = 64 << 20
ALIASES_MAX = 10
"""A file with more names than this is reached through a cycle of links."""
ASSEMBLY_SUFFIXES = (".s", ".S")
SUFFIXES = (".c", *CXX_SUFFIXES, *ASSEMBLY_SUFFIXES, ".ld")
HEADER_SUFFIXES = (".h", ".hh", ".hpp")
SKETCH_SUFFIXES = (".ino", ".pde")
STEP = b"decmesh_step"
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
    build: StepBuild | None = None


def read_sources(source: Path, build: StepBuild | None = None) -> Sources:
    """Find and hash the files of a source. Raises `McuError`."""
    include_dirs = build.include_dirs if build else ()
    try:
        folder = base_folder(source)
        units, script = _inputs(source, build)
        for name in include_dirs:
            if not (folder / name).is_dir():
                raise McuError(f"the include folder {folder / name} is missing; correct the path")
        files = _with_includes(folder, [*units, *filter(None, [script])], build)
    except OSError as error:
        raise McuError(f"cannot read {error.filename}: {error.strerror}") from None
    digest = hashlib.sha256()
    for name in sorted(files):
        digest.update(os.fsencode(name) + b"\0" + files[name])
    if build is not None:
        digest.update(ascii([units, script, include_dirs, build.defines]).encode())
    return Sources(folder, units, script, digest.hexdigest(), tuple(files), build)


def base_folder(source: Path) -> Path:
    """Return the folder at which the paths of a build with this first source start."""
    return source if os.path.isdir(source) else source.parent  # noqa: PTH112 - never raises


def whole_firmware_file(sources: Sources) -> str | None:
    """Return a further source of a control law that belongs to a step board. Raises `McuError`."""
    try:
        steps = (unit for unit in sources.units[1:] if _defines(sources.folder / unit, STEP))
        return sources.linker_script or next(steps, None)
    except OSError as error:
        raise McuError(f"cannot read {error.filename}: {error.strerror}") from None


def sketch_problem(file: Path) -> str:
    """Return the error for an Arduino sketch."""
    return (
        f"{file} is an Arduino sketch, which decmesh does not compile; move its code to"
        f" {file.stem}.cpp, declare each function before its use, and define the Arduino functions"
        " that it calls"
    )


def _inputs(source: Path, build: StepBuild | None) -> tuple[tuple[str, ...], str | None]:
    """Return the units in the order of their listing, each once, and the linker script."""
    folder = base_folder(source)
    files: dict[str, str] = {}
    for entry in ("." if folder == source else source.name, *(build.sources if build else ())):
        for name in _entry_files(folder, entry, is_listed=build is not None):
            files.setdefault(os.path.realpath(folder / name) if build else name, name)
    scripts = [name for name in files.values() if name.endswith(".ld")]
    units = tuple(name for name in files.values() if name not in scripts)
    if len(scripts) > 1:
        raise McuError(f"{source} has several linker scripts ({', '.join(scripts)}); keep one")
    if not any(unit.endswith((".c", *CXX_SUFFIXES)) for unit in units):
        raise McuError(f"{source} has no .c file and no C++ file; correct the path")
    return units, next(iter(scripts), None)


def _entry_files(folder: Path, entry: str, *, is_listed: bool) -> list[str]:
    """Return the files that one entry of `source` stands for."""
    path = folder / entry
    if path.is_file() and path.suffix in SUFFIXES:
        return [entry]
    if not path.is_dir():
        if path.suffix == ".elf":
            raise McuError(f"{path} is not C source; name an ELF file with mcu.elf")
        if not path.exists():
            raise McuError(f"{path} does not exist; correct the path")
        if path.suffix.lower() in SKETCH_SUFFIXES:
            raise McuError(sketch_problem(path))
        if path.suffix in HEADER_SUFFIXES:
            raise McuError(f"{path} is a header; remove it, and list its folder in include_dirs")
        raise McuError(
            f"{path} is not a folder or source file ({', '.join(SUFFIXES)}); correct the path"
        )
    c, cxx, scripts = _names(path, ".c"), _names(path, *CXX_SUFFIXES), _names(path, ".ld")
    if c and not is_listed and not _needs_cxx(path, c, cxx, has_script=bool(scripts)):
        cxx = ()
    names = (*c, *cxx, *(_names(path, *ASSEMBLY_SUFFIXES) if scripts else ()), *scripts)
    if not names and (sketches := _names(path, *SKETCH_SUFFIXES)):
        raise McuError(sketch_problem(path / sketches[0]))
    if not names:
        raise McuError(f"{path} has no .c file and no C++ file; correct the path")
    return [str(Path(entry, name)) for name in names]


def _needs_cxx(folder: Path, c: Sequence[str], cxx: Sequence[str], *, has_script: bool) -> bool:
    """Return whether only a C++ file defines an entry point.

    A folder that is complete in C keeps its build and hash, even with unit tests in C++.
    """

    def defines(names: Sequence[str], function: bytes) -> bool:
        return any(_defines(folder / name, function) for name in names)

    functions = (STEP, b"main") if has_script else (STEP,)
    return any(defines(cxx, function) and not defines(c, function) for function in functions)


def _defines(file: Path, function: bytes) -> bool:
    return bool(re.search(rb"\b%s\s*\([^;{}]*\)[\s\w]*\{" % function, file.read_bytes()))


def _names(folder: Path, *suffixes: str) -> tuple[str, ...]:
    """List a folder's files of these kinds, without the hidden ones that editors leave."""
    files = (file for file in folder.iterdir() if file.suffix in suffixes and file.is_file())
    return tuple(sorted(file.name for file in files if not file.name.startswith(".")))


def _with_includes(folder: Path, pending: list[str], build: StepBuild | None) -> dict[str, bytes]:
    """Return the hash of each file and of those that it includes, by name."""
    hashes: dict[str, bytes] = {}
    size = 0
    while pending:
        name = pending.pop()
        if name in hashes:
            continue
        size += (folder / name).stat().st_size
        if size > BYTES_MAX or len(hashes) == FILES_MAX:
            raise McuError(_excess([folder / each for each in (*hashes, name)], build))
        content = (folder / name).read_bytes()
        hashes[name] = hashlib.sha256(content).digest()
        pending += _included(folder, name, content, build.include_dirs if build else ())
    return hashes


def _excess(files: Sequence[Path], build: StepBuild | None) -> str:
    """Return the error for files that exceed a limit. Raises OSError."""
    ((repeated, count),) = Counter(map(os.path.realpath, files)).most_common(1)
    if count > ALIASES_MAX:
        return f"{repeated} includes itself through a linked folder; correct its #include lines"
    # An ELF file replaces the whole firmware, so it cannot hold a control law.
    other_fix = "" if build and build.servo else ", or build an ELF file and name it with mcu.elf"
    if len(files) > FILES_MAX:
        return (
            f"the sources and their headers exceed the limit of {FILES_MAX:,} files; list and"
            f" include only those that the board needs{other_fix}"
        )
    size, largest = max((file.stat().st_size, file) for file in files)
    return (
        f"the sources and their headers exceed the limit of {BYTES_MAX >> 20} MiB, and {largest}"
        f" has {size / (1 << 20):,.1f} MiB; shorten it, or embed its data with .incbin{other_fix}"
    )


def _included(
    folder: Path, name: str, content: bytes, include_dirs: Sequence[str]
) -> Iterator[str]:
    """Yield the local files that a file may include, whatever its preprocessor conditions."""
    for written in set(_INCLUDE.findall(content)):
        if not written:  # A macro names the file.
            yield from _names(folder, ".h")
            continue
        for base in (Path(name).parent, Path(), *map(Path, include_dirs)):
            candidate = os.path.normpath(base / os.fsdecode(written))
            if os.path.isfile(folder / candidate):  # noqa: PTH113 - never raises, unlike is_file
                yield candidate
