"""Commands on a running robot that are given in a page, in the words of the command line.

Rule: whatever a page does is what somebody could have typed in a terminal. So there is one way in
which words become commands, the plant puts them in order with all others, and records them.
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
    """Carries out what is typed, over one connection."""

    def __init__(self, terminal: "ControlClient") -> None:
        self.terminal = terminal
        app = typer.Typer(add_completion=False)
        settings = {"ignore_unknown_options": True, "help_option_names": []}
        for command in (*faults.TO_DO, *stimuli.ALL, *pace.ALL):
            app.command(context_settings=settings)(command)
        self._group = typer.main.get_command(app)

    def __call__(self, words: str) -> str:
        """Carry out one command; what it says. Raises `FailedError` or ValueError."""
        from decmesh.launch.control_client import SHARED

        typed = shlex.split(words)
        typed = typed[1:] if typed[:1] == [PROGRAM] else typed
        if not typed:
            raise ValueError("empty command; enter e.g. push 40N")
        lines: list[str] = []
        shared, answers = SHARED.set(self.terminal), PAGE_ANSWER.set(lines)
        try:
            self._group.main(typed, prog_name=PROGRAM, standalone_mode=False)
        except typer.TyperException as error:
            raise ValueError(" ".join(error.format_message().split())) from error
        finally:
            SHARED.reset(shared)
            PAGE_ANSWER.reset(answers)
        return "; ".join(lines)
