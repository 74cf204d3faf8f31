"""Execution of the commands that the live page sends, in command-line syntax.

The page can do only the things that the command line can. Both therefore share one parser, and the
plant orders and records the page's commands like any others.
"""

import shlex
from typing import TYPE_CHECKING

import typer

from decmesh.cli.control import faults, pace, stimuli
from decmesh.cli.terminal import PAGE_ANSWER

if TYPE_CHECKING:
    from decmesh.launch.control_client import ControlClient

PROGRAM = "decmesh"


class TypedCommands:
    """A callable that executes command lines over one control connection."""

    def __init__(self, client: "ControlClient") -> None:
        self.terminal = client
        app = typer.Typer(add_completion=False)
        settings = {"ignore_unknown_options": True, "help_option_names": []}
        for command in (*faults.TO_DO, *stimuli.ALL, *pace.ALL):
            app.command(context_settings=settings)(command)
        self._group = typer.main.get_command(app)

    def __call__(self, command_line: str) -> str:
        """Execute one command and return its output. Raises `FailedError` or ValueError."""
        from decmesh.launch.control_client import SHARED

        argv = shlex.split(command_line)
        argv = argv[1:] if argv[:1] == [PROGRAM] else argv
        if not argv:
            raise ValueError("empty command; enter e.g. push 40N")
        lines: list[str] = []
        client_token, output_token = SHARED.set(self.terminal), PAGE_ANSWER.set(lines)
        try:
            self._group.main(argv, prog_name=PROGRAM, standalone_mode=False)
        except typer.TyperException as error:
            raise ValueError(" ".join(error.format_message().split())) from error
        finally:
            SHARED.reset(client_token)
            PAGE_ANSWER.reset(output_token)
        return "; ".join(lines)
