"""`--strict`: warnings become an exit code, for continuous integration."""

from typing import Annotated

import typer

from protocol.process.exit_codes import ExitCode

StrictOption = Annotated[
    bool,
    typer.Option("--strict", help=f"Exit with code {ExitCode.WARNED:d} if a run has a warning."),
]


def strict_code(code: int, *, strict: bool, warned: bool) -> int:
    """Return the exit code; `--strict` replaces only success."""
    return ExitCode.WARNED if strict and warned and code == ExitCode.OK else code
