"""A compiler command, and how it is run."""

import errno
import os
import re
import shutil
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from module_agent.mcu.apple_linker import in_gnu_wording
from module_agent.mcu.cores import BuildResourceError, McuError
from module_agent.mcu.initial_values import check_initial_values
from module_agent.mcu.limits import INCLUDE_CYCLE, MEMORY_BYTES, BuildLimitError, run_limited

INSTALL = "on Debian: apt install gcc-arm-none-eabi libnewlib-arm-none-eabi"
INSTALL_CXX = "on Debian: apt install g++ libstdc++-arm-none-eabi-newlib"
HOST = "the host"
CXX_SUFFIXES = (".cpp", ".cc", ".cxx")
CXX_STANDARD = "-std=gnu++17"
LINK_FLAGS = ("-Wl,", "-shared")
C_ONLY_FLAGS = ("-std=", "-Werror=implicit-function-declaration", *LINK_FLAGS)
"""Flags that do not apply to a C++ unit, which is compiled without linking."""
VARIABLES = (
    "CCC_OVERRIDE_OPTIONS",
    "COMPILER_PATH",
    "CPATH",
    "CPLUS_INCLUDE_PATH",
    "C_INCLUDE_PATH",
    "DEVELOPER_DIR",
    "GCC_EXEC_PREFIX",
    "GNUTARGET",
    "LDEMULATION",
    "LD_RUN_PATH",
    "LIBRARY_PATH",
    "MACOSX_DEPLOYMENT_TARGET",
    "NIX_CFLAGS_COMPILE",
    "NIX_LDFLAGS",
    "SDKROOT",
    "SOURCE_DATE_EPOCH",
)
"""The environment variables that affect the output of a compiler or linker."""
_WRITE_ERRORS = {
    "No space left on device": errno.ENOSPC,
    "Disk quota exceeded": errno.EDQUOT,
    "Disc quota exceeded": errno.EDQUOT,
    "File too large": errno.EFBIG,
    "File size limit exceeded": errno.EFBIG,
    "Read-only file system": errno.EROFS,
}
_NO_MEMORY = re.compile(
    r"out of memory allocating|memory exhausted|Cannot allocate memory|Killed signal terminated"
    r"|terminated with signal 9"
)
_NOT_A_CAUSE = re.compile(
    r"^\s|^$|warning:|note:|ld returned \d+ exit status|linker command failed"
)
"""Quoted source lines, remarks, and the driver's summary that follows a linker's message."""
_NEEDS_CXX_LIBRARY = re.compile(r"fatal error: [a-z_]+: No such file|exception handling disabled")
_LOCATION = re.compile(r"^(?:(?:In file included| +) from )?([^\s|][^|\n]*?):\d+[:,]", re.MULTILINE)
_USER_TEXT = re.compile(r":\d+: error: ")
"""An error in the code, which may quote any text."""


class CompileError(McuError):
    """The compiler failed. The message is its first error, and `output` is all that it printed."""

    def __init__(self, message: str, output: str = "") -> None:
        super().__init__(message)
        self.output = output


class Compilation(NamedTuple):
    """A command that compiles and links. Relative paths start at `folder`.

    The flags are those for C. The same compiler first translates any C++ units with its own.
    """

    compiler: tuple[str, ...]
    """The program, and the arguments that the user has given it."""
    flags: tuple[str, ...]
    units: tuple[str, ...]
    libraries: tuple[str, ...]
    folder: Path
    target: str
    """`HOST`, or the name of a core."""
    cxx_flags: tuple[str, ...] = ()
    """Additional flags for C++ units."""
    unit_flags: tuple[tuple[str, str], ...] = ()
    """Pairs of a unit and an additional flag, with which that unit is compiled separately."""

    def identity(self) -> list[object]:
        """Return everything that determines the output, except the content of files."""
        variables = [os.environ.get(name) for name in VARIABLES]
        return [*self, self.folder.resolve(), variables, self.programs()]

    def programs(self) -> list[str]:
        """Return the programs that the command takes from PATH, such as a wrapper's compiler."""
        words = [word for word in self.compiler if not word.startswith("-")]
        found = map(shutil.which, [*words, *(["as", "ld"] if self.target == HOST else [])])
        return [os.path.realpath(program) for program in found if program is not None]

    @property
    def has_cxx(self) -> bool:
        """Whether a unit is C++."""
        return any(unit.endswith(CXX_SUFFIXES) for unit in self.units)

    def by_language(self) -> list[Compilation]:
        """Split the units into C with assembly, and C++ with its flags. Neither part is empty."""
        cxx = tuple(unit for unit in self.units if unit.endswith(CXX_SUFFIXES))
        others = tuple(unit for unit in self.units if unit not in cxx)
        shared = (flag for flag in self.flags if not flag.startswith(C_ONLY_FLAGS))
        flags = (CXX_STANDARD, *shared, *self.cxx_flags)
        parts = (self._replace(units=others), self._replace(units=cxx, flags=flags))
        return [part for part in parts if part.units]

    def make(
        self, output: Path, assembler: Sequence[str] = (), linker: Sequence[str] = ()
    ) -> subprocess.CompletedProcess[bytes]:
        """Compile and link into a scratch folder, up to the first error. Raises `McuError`."""
        inputs, stdout, stderr = list(self.units), b"", b""
        for index, unit in enumerate(self.units):
            added = [flag for name, flag in self.unit_flags if name == unit]
            if added or unit.endswith(CXX_SUFFIXES):
                inputs[index] = str(output.with_name(f"{index}.o"))
                (part,) = self._replace(units=(unit,)).by_language()
                flags = (flag for flag in part.flags if not flag.startswith(LINK_FLAGS))
                arguments = ["-c", unit, *assembler, "-o", inputs[index]]
                result = part._replace(flags=(*flags, *added)).run(arguments, output.parent)
                if result.returncode:
                    return result
                stdout, stderr = stdout + result.stdout, stderr + result.stderr
        arguments = [*inputs, *self.libraries, *assembler, *linker, "-o", str(output)]
        result = self.run(arguments, output.parent)
        result.stdout, result.stderr = stdout + result.stdout, stderr + result.stderr
        if result.returncode == 0 and self.target != HOST:
            check_initial_values(output)
        return result

    def path(self, name: str) -> str:
        """Return a file's absolute path. It keeps `..`, whose meaning depends on symbolic links."""
        return str(self.folder.absolute() / name)

    def run(
        self, arguments: Sequence[str], scratch: Path | None = None
    ) -> subprocess.CompletedProcess[bytes]:
        """Run the compiler with its flags. Temporary files go to `scratch`. Raises `McuError`."""
        environment = {**os.environ, "LC_ALL": "C", "PWD": str(self.folder.resolve())}
        environment |= {} if scratch is None else {"TMPDIR": str(scratch)}
        try:
            return run_limited([*self.compiler, *self.flags, *arguments], self.folder, environment)
        except BuildLimitError as error:
            raise BuildLimitError(f"cannot build for {self.target}: {error}") from None
        except OSError as error:
            line = f"cannot run {self.compiler[0]} in {self.folder}: {error.strerror}"
            raise McuError(f"{line}; correct the path or reinstall the compiler") from None

    def warnings(self, result: subprocess.CompletedProcess[bytes]) -> str:
        """Return the messages of a successful build.

        Raises OSError if the tools could not write, and otherwise `McuError` for a failed build.
        """
        output = result.stderr.decode(errors="replace")
        if result.returncode == 0:
            return output
        messages = in_gnu_wording(output).splitlines()
        lines = [line for line in messages if not _NOT_A_CAUSE.search(line)]
        failure = f"cannot build for {self.target}"
        if cycle := INCLUDE_CYCLE.search(result.stderr):
            raise CompileError(f"{failure}: {_include_cycle(result.stderr[: cycle.end()])}")
        for line in (line for line in lines if not _USER_TEXT.search(line)):
            for text, number in _WRITE_ERRORS.items():
                if text in line:
                    raise OSError(number, text)
            if _NO_MEMORY.search(line):
                raise BuildResourceError(
                    f"{failure}: {line}; free some memory, or split a source that needs more than"
                    f" the limit of {MEMORY_BYTES >> 30} GiB"
                )
        if result.returncode < 0:
            raise BuildResourceError(
                f"{failure}: signal {-result.returncode} ended the compiler; check the memory and"
                " the resource limits"
            )
        lines = lines or output.splitlines() or [f"the compiler exited with {result.returncode}"]
        raise CompileError(f"{failure}: {_first_error(lines)}", output)

    def build(self, file: Path) -> str:
        """Make `file` without the cache, and return the warnings.

        The file appears only when it is complete, so several processes may build it at once.
        Raises `McuError`, or OSError if `file` cannot be written.
        """
        with scratch_folder(file.parent) as scratch:
            output = scratch / "output"
            warnings = self.warnings(self.make(output))
            output.replace(file)
        return warnings


@contextmanager
def scratch_folder(parent: Path) -> Iterator[Path]:
    """Yield a temporary folder, whose files can be renamed into `parent`. Raises OSError."""
    parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=parent.resolve(), prefix=".build-") as scratch:
        yield Path(scratch)


def _include_cycle(output: bytes) -> str:
    """Describe a cycle by its most frequent file. The error itself may be in a file beside it."""
    files = Counter(_LOCATION.findall(output.decode(errors="replace")))
    name = files.most_common(1)[0][0] if files else "a file"
    return (
        f"{name} includes itself without end, directly or through other files; remove that include,"
        " or add an include guard such as #pragma once"
    )


def _first_error(lines: Sequence[str]) -> str:
    output = "\n".join(lines)
    if "nano.specs" in output or "nosys.specs" in output:
        return f"the toolchain has no newlib; {INSTALL}"
    if re.search(r"cannot execute .cc1plus|cannot find -lstdc\+\+", output):
        return f"the toolchain has no C++ compiler or library; {INSTALL_CXX}"
    marks = (
        "error:",
        "Error:",
        "undefined reference",
        "overflowed",
        "multiple definition",
        "cannot open",
        "cannot find",
    )
    errors = (line for line in lines if any(mark in line for mark in marks))
    error = next(errors, None) or _linker_error(lines)
    if _NEEDS_CXX_LIBRARY.search(error):
        return f"{error}; the standard C++ library may be missing ({INSTALL_CXX})"
    return error


def _linker_error(lines: Sequence[str]) -> str:
    """Return the first line that is neither context nor the linker's closing summary."""
    causes = (line for line in lines if not line.endswith((":", ",")) and "final link" not in line)
    return next(causes, lines[-1])
