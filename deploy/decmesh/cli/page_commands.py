"""Execution of the commands that the live page sends, in command-line syntax.

The page can do only the things that the command line can. Both therefore share one parser, and the
plant orders and records the page's commands like any others.
"""

import shlex
from typing import TYPE_CHECKING

import typer

from decmesh.cli.control import faults, pace, stimuli
from decmesh.cli.terminal import PAGE_OUTPUT

if TYPE_CHECKING:
    from decmesh.launch.control_client import ControlClient

PROGRAM = "decmesh"


class PageCommands:
    """A callable that executes command lines over one control connection."""

    def __init__(self, client: "ControlClient") -> None:
        self.client = client
        app = typer.Typer(add_completion=False)
        settings = {"ignore_unknown_options": True, "help_option_names": []}
        for command in (*faults.EVENT_COMMANDS, *stimuli.ALL, *pace.ALL):
            app.command(context_settings=settings)(command)
        self._group = typer.main.get_command(app)

    def __call__(self, command_line: str) -> str:
        """Execute one command and return its output. Raises `FailedError` or ValueError."""
        from decmesh.launch.control_client import SHARED_CLIENT

        argv = shlex.split(command_line)
        argv = argv[1:] if argv[:1] == [PROGRAM] else argv
        if not argv:
            raise ValueError("empty command; enter e.g. push 40N")
        lines: list[str] = []
        client_token, output_token = SHARED_CLIENT.set(self.client), PAGE_OUTPUT.set(lines)
        try:
            self._group.main(argv, prog_name=PROGRAM, standalone_mode=False)
        except typer.TyperException as error:
            raise ValueError(" ".join(error.format_message().split())) from error
        finally:
            SHARED_CLIENT.reset(client_token)
            PAGE_OUTPUT.reset(output_token)
        return "; ".join(lines)
