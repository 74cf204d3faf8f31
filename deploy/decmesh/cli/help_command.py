"""The command that prints the help of any other: `decmesh help`."""

from typing import Annotated, Any

import typer

from decmesh.cli.command_summaries import SUMMARIES

SWEEP = "SCENARIO"
"""The subcommand of `study` that stands for any scenario."""


def _complete_command(incomplete: str) -> list[str]:
    return [name for name in SUMMARIES if name.startswith(incomplete)]


def show_help(
    ctx: typer.Context,
    names: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="COMMAND",
            autocompletion=_complete_command,
            help="A command, and optionally its subcommand.",
        ),
    ] = None,
    every: Annotated[bool, typer.Option("--all", help="Describe every command.")] = False,
) -> None:
    """Print the help of a command, or the list of commands.

    Example: decmesh help measure consensus
    """
    context: Any = ctx.find_root()
    context.meta["all_commands"] = every
    for name in names or []:
        if not hasattr(context.command, "commands"):
            raise typer.BadParameter(f"{context.command_path} has no subcommand {name!r}")
        members = context.command.commands
        is_sweep = name not in members and SWEEP in members
        _, command, _ = context.command.resolve_command(context, [SWEEP if is_sweep else name])
        context = command.context_class(command, info_name=name, parent=context)
    print(context.get_help(), end="")
