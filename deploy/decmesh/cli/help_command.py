"""The command that prints the help of any other: `decmesh help`."""

from typing import Annotated, Any

import typer

from decmesh.cli.command_table import ENTRIES


def _complete_command(incomplete: str) -> list[str]:
    return [name for name in ENTRIES if name.startswith(incomplete)]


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
        _, command, _ = context.command.resolve_command(context, [name])
        context = command.context_class(command, info_name=name, parent=context)
    print(context.get_help(), end="")
