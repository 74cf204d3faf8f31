"""A compiler command, and how it is run."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from module_agent.mcu.cores import McuError

INSTALL = "on Debian: apt install gcc-arm-none-eabi libnewlib-arm-none-eabi"
HOST = "the host"
VARIABLES = (
    "CCC_OVERRIDE_OPTIONS",
    "COMPILER_PATH",
    "CPATH",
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


class CompileError(McuError):
    """The compiler failed. The message is its first error, and `output` is all that it printed."""

    def __init__(self, message: str, output: str = "") -> None:
        super().__init__(message)
        self.output = output


class Compilation(NamedTuple):
    """One command that compiles and links. Relative paths start at `folder`."""

    compiler: tuple[str, ...]
    """The program, and the arguments that the user has given it."""
    flags: tuple[str, ...]
    units: tuple[str, ...]
    libraries: tuple[str, ...]
    folder: Path
    target: str
    """`HOST`, or the name of a core."""

    def identity(self) -> list[object]:
        """Return everything that determines the output, except the content of files."""
        variables = [os.environ.get(name) for name in VARIABLES]
        return [*self, self.folder.resolve(), variables, self.programs()]

    def programs(self) -> list[str]:
        """Return the programs that the command takes from PATH, such as a wrapper's compiler."""
        words = [word for word in self.compiler if not word.startswith("-")]
        found = map(shutil.which, [*words, *(["as", "ld"] if self.target == HOST else [])])
        return [os.path.realpath(program) for program in found if program is not None]

    def path(self, name: str) -> str:
        """Return a file's absolute path. It keeps `..`, whose meaning depends on symbolic links."""
        return str(self.folder.absolute() / name)

    def run(
        self, arguments: Sequence[str], scratch: Path | None = None
    ) -> "subprocess.CompletedProcess[bytes]":
        """Run the compiler with its flags. Temporary files go to `scratch`. Raises `McuError`."""
        environment = {**os.environ, "LC_ALL": "C", "PWD": str(self.folder.resolve())}
        try:
            return subprocess.run(
                [*self.compiler, *self.flags, *arguments],
                cwd=self.folder,
                env=environment | ({} if scratch is None else {"TMPDIR": str(scratch)}),
                stdin=subprocess.DEVNULL,
                capture_output=True,
                check=False,
            )
        except OSError as error:
            line = f"cannot run {self.compiler[0]} in {self.folder}: {error.strerror}"
            raise McuError(f"{line}; correct the path or reinstall the compiler") from None

    def warnings(self, result: "subprocess.CompletedProcess[bytes]") -> str:
        """Return the messages of a successful build. Raises `CompileError` for any other."""
        output = result.stderr.decode(errors="replace")
        if result.returncode != 0:
            raise CompileError(f"cannot build for {self.target}: {_first_error(output)}", output)
        return output

    def build(self, file: Path) -> str:
        """Make `file` without the cache, and return the warnings.

        The file appears only when it is complete, so several processes may build it at once.
        Raises `McuError`, or OSError if `file` cannot be written.
        """
        with scratch_folder(file.parent) as scratch:
            output = scratch / "output"
            warnings = self.warnings(self.run([*self.units, *self.libraries, "-o", str(output)]))
            output.replace(file)
        return warnings


@contextmanager
def scratch_folder(parent: Path) -> Iterator[Path]:
    """Yield a temporary folder, whose files can be renamed into `parent`. Raises OSError."""
    parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=parent.resolve(), prefix=".build-") as scratch:
        yield Path(scratch)


def _first_error(output: str) -> str:
    if "nano.specs" in output or "nosys.specs" in output:
        return f"the toolchain has no newlib; {INSTALL}"
    lines = output.splitlines() or ["the compiler failed"]
    marks = (
        "error:",
        "Error:",
        "undefined reference",
        "overflowed",
        "multiple definition",
        "cannot open",
        "cannot find",
    )
    errors = (line for line in lines if "warning:" not in line)
    return next((line for line in errors if any(mark in line for mark in marks)), lines[-1])
