"""Options that `decmesh plant` and `decmesh board` pass on to their programs.

Values are checked here first, because the programs' own parsers answer an error with their usage.
"""

import os
from argparse import ArgumentTypeError
from collections.abc import Callable
from pathlib import Path
from typing import Annotated, NoReturn

import typer

from decmesh.cli.options.quantities import as_bad_parameter
from protocol.process import priority
from protocol.process.interpreter import module_command

Text = str | None


def checked_by(parse: Callable[[str], object]) -> Callable[[Text], Text]:
    """Return an option callback that validates a text with `parse` and keeps it as text."""

    def check(text: Text) -> Text:
        with as_bad_parameter(ArgumentTypeError, ValueError):
            if text is not None:
                parse(text)
        return text

    return check


PriorityOption = Annotated[
    bool,
    typer.Option(priority.FLAG, help="In realtime, run before all normal processes (SCHED_FIFO)."),
]
LifelineOption = Annotated[
    bool, typer.Option("--lifeline", help="Exit when standard input closes.")
]


def program_options(**values: str | Path | bool | None) -> list[str]:
    """Return the command-line options for the values that are set."""
    options = []
    for name, value in values.items():
        flag = f"--{name.replace('_', '-')}"
        if isinstance(value, str | Path):
            options.append(f"{flag}={value}")
        elif value:
            options.append(flag)
    return options


def become(module: str, arguments: list[str]) -> NoReturn:
    """Replace this process with a program, whose signals and exit code then apply."""
    command = module_command(module, *arguments)
    os.execv(command[0], command)  # noqa: S606 - this interpreter, with one of our packages
