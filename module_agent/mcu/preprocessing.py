"""Ask the preprocessor which files a compilation reads, and where it looks for them."""

import hashlib
import os
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from module_agent.mcu.compiler import Compilation
from module_agent.mcu.dependency_formats import make_prerequisites
from module_agent.mcu.file_states import Inputs

_DIRECTIVE = re.compile(rb'^#(?:include|include_next|import|embed) (["<])(.+?)[">]', re.MULTILINE)
_TEST = re.compile(rb'__has_(?:include|include_next|embed)\s*\(\s*(?:(["<])([^">\n]+)[">])?')
_ASSEMBLER_INPUT = re.compile(rb"\.(?:incbin|include)\b", re.IGNORECASE)
_SEARCH_LIST = re.compile(r"search starts here:$(.*?)^End of search list", re.DOTALL | re.MULTILINE)
_IGNORED = re.compile(r'^ignoring (?:nonexistent|duplicate) directory "(.*)"$', re.MULTILINE)
_PROGRAM = re.compile(r'^(?:Reading specs from (.+)| "(/[^"]+)" -.*| (/\S+) -.*)$', re.MULTILINE)
_QUIET = "-w"
"""Clang would warn of the linker's flags, which is an error with -Werror."""


class Preprocessed(NamedTuple):
    """The outcome of preprocessing all units of a compilation."""

    sha256: str
    """Hash of the preprocessed text."""
    files: tuple[str, ...]
    """The units and all headers, in the order in which they are first read."""
    user_files: tuple[str, ...]
    """Those of `files` that are outside the compiler's default include folders."""
    folders: tuple[str, ...]
    """The include path."""
    assembler_reads_files: bool
    """Whether the code may use `.include` or `.incbin`."""


def preprocess(compilation: Compilation) -> tuple[Preprocessed | None, Inputs]:
    """Run the preprocessor. The result is None if it fails. Raises `McuError`."""
    outcomes = [_preprocess_language(part) for part in compilation.by_language()]
    if len(outcomes) == 1:
        return outcomes[0]
    (c, c_inputs), (cxx, cxx_inputs) = outcomes
    if c is None or cxx is None:
        return None, Inputs((), (), complete=False)
    result = Preprocessed(
        hashlib.sha256(f"{c.sha256}{cxx.sha256}".encode()).hexdigest(),
        tuple(dict.fromkeys(c.files + cxx.files)),
        tuple(dict.fromkeys(c.user_files + cxx.user_files)),
        tuple(dict.fromkeys(c.folders + cxx.folders)),
        c.assembler_reads_files or cxx.assembler_reads_files,
    )
    searched = {*c_inputs.searched, *cxx_inputs.searched}
    return result, Inputs(result.files, searched, c_inputs.complete and cxx_inputs.complete)


def _preprocess_language(compilation: Compilation) -> tuple[Preprocessed | None, Inputs]:
    units = [unit for unit in compilation.units if not unit.endswith(".s")]
    assembly = [compilation.path(unit) for unit in compilation.units if unit not in units]
    units = units or ["-xc", os.devnull]
    rules = compilation.run([_QUIET, "-M", "-MF", "-", *units])
    text = rules if rules.returncode else compilation.run([_QUIET, "-E", "-dI", "-v", *units])
    headers = make_prerequisites(rules.stdout)
    if text.returncode or not headers:
        return None, Inputs((), (), complete=False)
    report = os.fsdecode(text.stderr)
    headers = [header for header in headers if header != os.devnull]
    files = tuple(dict.fromkeys([*map(compilation.path, headers), *assembly]))
    folders = tuple(dict.fromkeys(map(compilation.path, _include_path(report))))
    system = _system_folders(compilation)
    user_files = tuple(file for file in files if not _is_inside(file, system))
    command = os.fsencode(" ".join((*compilation.compiler, *compilation.flags)))
    user_tests = _TEST.findall(b"\n".join([command, *_contents(user_files)]))
    system_tests = _TEST.findall(b"\n".join(_contents(set(files) - set(user_files))))
    names = {*_DIRECTIVE.findall(text.stdout), *user_tests, *system_tests}
    names |= {(b'"', os.fsencode(name)) for name in _forced_includes(compilation)}
    searched = {*_searched(compilation, names, files, folders), *_tools(compilation, report)}
    reads_files = any(map(_ASSEMBLER_INPUT.search, [text.stdout, *_contents(assembly)]))
    sha256 = hashlib.sha256(text.stdout).hexdigest()
    # If a macro gives the argument of __has_include, the file that it tests for is unknown.
    complete = bool(folders) and all(name for _, name in user_tests)
    result = Preprocessed(sha256, files, user_files, folders, reads_files)
    return result, Inputs(files, searched, complete)


def _include_path(report: str) -> list[str]:
    """Return the folders that `-v` lists, with those that are absent or repeated."""
    lines = "".join(_SEARCH_LIST.findall(report)).split("\n")
    listed = [line[1:].removesuffix(" (framework directory)") for line in lines if line[:1] == " "]
    return [*listed, *_IGNORED.findall(report)]


def _system_folders(compilation: Compilation) -> tuple[str, ...]:
    """Return the include folders that `-nostdinc` removes, each with a final slash.

    The others are the user's, whether they come from an option, a variable or a wrapper script.
    """
    language = "-xc++" if compilation.has_cxx else "-xc"

    def folders(*flags: str) -> Counter[str]:
        report = compilation.run([_QUIET, *flags, "-E", "-v", language, os.devnull]).stderr
        names = _include_path(os.fsdecode(report))
        return Counter(f"{os.path.realpath(compilation.path(name))}/" for name in names)

    return tuple(folders() - folders("-nostdinc"))


def _is_inside(file: str, folders: tuple[str, ...]) -> bool:
    """Return whether a file, or the link through which it was reached, is in one of the folders."""
    places = (file, file.rpartition("/")[0])
    return any(f"{os.path.realpath(place)}/".startswith(folders) for place in places)


def _contents(files: Iterable[str]) -> Iterator[bytes]:
    for file in map(Path, files):
        with suppress(OSError):
            if file.is_file():
                yield file.read_bytes().replace(b"\\\n", b"")


def _forced_includes(compilation: Compilation) -> Iterator[str]:
    for word, following in pairwise((*compilation.compiler, *compilation.flags, "")):
        if match := re.fullmatch(r"--?(?:include|imacros)=?(.*)", word):
            yield match[1] or following


def _searched(
    compilation: Compilation,
    names: Iterable[tuple[bytes, bytes]],
    files: Sequence[str],
    folders: Sequence[str],
) -> Iterator[str]:
    """Yield each path at which a header could be found. A name comes with its opening delimiter."""
    beside = {compilation.path("."), *(file.rpartition("/")[0] for file in files)}
    for delimiter, written in names:
        name = os.fsdecode(written)
        if name.startswith("/"):
            yield name
        elif delimiter == b'"':
            paths = [f"{folder}/{name}" for folder in (*beside, *folders)]
            yield from (*paths, *(f"{path}.gch" for path in paths))
        elif name:
            yield from (f"{folder}/{name}" for folder in folders)


def _tools(compilation: Compilation, report: str) -> Iterator[str]:
    """Yield the compiler's programs, and the files that its arguments may name, such as `@FILE`."""
    yield from compilation.programs()
    yield from (compilation.path("".join(groups)) for groups in _PROGRAM.findall(report))
    for word in compilation.compiler:
        yield from (compilation.path(part) for part in {word, *re.split("[@=,]", word)} if part)
