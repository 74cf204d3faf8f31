"""Compile and link, and ask the assembler and the linker which files they have read."""

import os
import re
import sys
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from module_agent.mcu import dependency_formats
from module_agent.mcu.compiler import HOST, Compilation
from module_agent.mcu.file_states import Inputs
from module_agent.mcu.preprocessing import Preprocessed

GNU_OPTIONS = ("--dependency-file", "--verbose")
"""Linker options that list the inputs, by preference. GNU ld has the first since version 2.35."""
DARWIN_OPTIONS = ("-dependency_info",)
ASSEMBLER_OPTION = "--MD"
LIBRARY_SUFFIXES = (".a", ".so", ".dylib", ".tbd")
_SEARCH_DIR = re.compile(rb'SEARCH_DIR\s*\(\s*"?([^")]+?)"?\s*\)')
_LIBRARY_PATH = re.compile(r"(?:^|[\0,])(?:-L|--library-path=?)[\0,]?([^\0,]+)")


def link(
    compilation: Compilation, preprocessed: Preprocessed | None, output: Path
) -> tuple[str, Inputs]:
    """Make `output`, which is in a scratch folder. Return the warnings and the inputs.

    Raises `McuError` or OSError.
    """
    warnings, assembled, linked = _run(compilation, output)
    if preprocessed is None or not linked:
        return warnings, Inputs((), (), complete=False)

    def lasting(names: Sequence[str]) -> set[str]:
        paths = map(compilation.path, names)
        return {path for path in paths if not Path(path).is_relative_to(output.parent)}

    # The assembler also lists the names in `.file` directives, which need not exist.
    read, named = lasting(linked), lasting(assembled)
    searched = {
        *named,
        *_alternatives(named, [compilation.path("."), *preprocessed.folders]),
        *_alternatives(read, _library_folders(compilation, read)),
    }
    complete = bool(assembled) or not preprocessed.assembler_reads_files
    return warnings, Inputs({*read, *preprocessed.files}, searched, complete)


def _run(compilation: Compilation, output: Path) -> tuple[str, list[str], list[str]]:
    """Build, and return the warnings and the inputs of assembler and linker.

    An option that the toolchain rejects is omitted. Its list of inputs is then empty.
    """
    is_darwin = sys.platform == "darwin" and compilation.target == HOST
    options = list(DARWIN_OPTIONS if is_darwin else GNU_OPTIONS)
    assembler = ["-Xassembler", ASSEMBLER_OPTION, "-Xassembler", "/dev/stdout"]
    listing = output.with_name("inputs")
    while True:
        option = options[0] if options else None
        result = compilation.make(output, assembler, _linker_arguments(option, listing))
        errors = os.fsdecode(result.stderr) if result.returncode else ""
        if assembler and ASSEMBLER_OPTION in errors:
            assembler = []
        elif option is not None and option in errors:
            del options[0]
        else:
            break
    warnings = compilation.warnings(result)
    assembled = dependency_formats.make_prerequisites(result.stdout) if assembler else []
    listed = listing.read_bytes() if listing.exists() else b""
    return warnings, assembled, _linker_inputs(compilation, option, listed or result.stdout, output)


def _linker_arguments(option: str | None, listing: Path) -> list[str]:
    if option is None:
        return []
    words = {
        "--dependency-file": [f"{option}={listing}"],
        "-dependency_info": [option, str(listing)],
    }.get(option, [option])
    return [argument for word in words for argument in ("-Xlinker", word)]


def _linker_inputs(
    compilation: Compilation, option: str | None, listed: bytes, output: Path
) -> list[str]:
    def is_literal(name: str) -> bool:
        return name.startswith(str(output.parent)) or os.path.lexists(compilation.path(name))

    match option:
        case "--dependency-file":
            names = dependency_formats.linker_rule_inputs(listed)
            return [written if is_literal(written) else unescaped for written, unescaped in names]
        case "-dependency_info":
            return dependency_formats.darwin_inputs(listed)
        case "--verbose":
            return dependency_formats.verbose_inputs(listed)
    return []


def _library_folders(compilation: Compilation, read: set[str]) -> set[str]:
    """Return the folders in which the linker may look for scripts, objects and libraries."""
    words = (word for word in (*compilation.compiler, *compilation.flags) if word != "-Xlinker")
    names = [".", *_LIBRARY_PATH.findall("\0".join(words))]
    names += os.environ.get("LIBRARY_PATH", "").split(os.pathsep)
    for file in map(Path, read):
        names.append(str(file.parent))
        if not {".o", *LIBRARY_SUFFIXES} & set(file.suffixes):
            with suppress(OSError):
                names += map(os.fsdecode, _SEARCH_DIR.findall(file.read_bytes()))
    return set(map(compilation.path, names))


def _alternatives(files: set[str], folders: Collection[str]) -> Iterator[str]:
    """Yield the paths at which a search could find another file in place of one of `files`."""
    names = {
        Path(file.removeprefix(f"{folder}/"))
        for file in files
        for folder in folders
        if file.startswith(f"{folder}/")
    }
    libraries = [name for name in names if name.suffix in LIBRARY_SUFFIXES]
    names |= {name.with_suffix(suffix) for name in libraries for suffix in LIBRARY_SUFFIXES}
    return (f"{folder}/{name}" for folder in folders for name in names)
