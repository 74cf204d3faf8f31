"""The `--module` option of `decmesh plug`."""

from typing import Annotated

import typer

from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode
from protocol.robot.modules import Attach, ModuleError

ModuleOption = Annotated[
    str | None,
    typer.Option(
        metavar="FILE", help="Module to attach to a free socket: a TOML file, or the built-in head."
    ),
]


def attachment(board: int, source: str, tick_s: float) -> Attach:
    """Read a module for a robot with the given tick length. Raises `FailedError`."""
    from decmesh.scenario.module_file import read_module

    try:
        return Attach(board, read_module(source, tick_s * 1e3))
    except ModuleError as error:
        raise FailedError(ExitCode.BAD_INPUT, str(error)) from error
