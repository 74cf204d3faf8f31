"""Tables of commands and options, generated from the Typer application."""

from collections.abc import Iterator
from typing import Any, NamedTuple

import typer

from decmesh.cli.application import app
from deploy.codegen.markdown import table


class _Command(NamedTuple):
    """A command's full name and its group in `decmesh --help`."""

    name: str
    group: str
    definition: Any
    """Typer's command object."""

    @property
    def summary(self) -> str:
        """The first paragraph of the help text, on one line."""
        first: str = self.definition.help.partition("\n\n")[0]
        return " ".join(first.split())


def commands() -> str:
    """Return the table of commands and their summaries."""
    rows = [(f"`{command.name}`", command.summary) for command in _commands()]
    return table(("command", "description"), rows)


def options(group: str) -> str:
    """Return a heading and a table of arguments and options for each command of a group."""
    return "\n\n".join(
        f"### `{command.name}`\n\n{command.summary}\n\n{_parameters(command.definition)}"
        for command in _commands()
        if command.group == group
    )


def _commands() -> Iterator[_Command]:
    root: Any = typer.main.get_command(app)
    for name, top_level in root.commands.items():
        subcommands = getattr(top_level, "commands", {"": top_level})
        for subname, command in subcommands.items():
            yield _Command(f"decmesh {name} {subname}".strip(), top_level.rich_help_panel, command)


def _parameters(command: Any) -> str:
    rows = [
        (f"`{_usage(parameter)}`", parameter.help, _default(parameter))
        for parameter in command.params
        if parameter.name != "help"
    ]
    return table(("argument or option", "meaning", "default"), rows)


def _usage(parameter: Any) -> str:
    """Format an argument or option as it appears on the command line."""
    if parameter.param_type_name == "argument":
        return str(parameter.metavar or parameter.name.upper())
    (option,) = parameter.opts
    return option if parameter.is_flag else f"{option} {parameter.metavar or 'VALUE'}"


def _default(parameter: Any) -> str:
    if parameter.required:
        return "required"
    value = parameter.default
    return "" if value in (None, False) else f"`{value}`"
