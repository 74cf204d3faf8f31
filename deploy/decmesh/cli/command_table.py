"""The table of commands. It lets `decmesh` import only the module of the command that runs.

To add a command, add its name to `GROUPS` and run `make docs`, which copies the first paragraph
of its docstring to `command_summaries`.
"""

from collections.abc import Iterator, Mapping
from functools import cache
from importlib import import_module
from typing import Any

import typer

from decmesh.cli.help_layout import Command

GROUPS = {
    "Run the boards": "run plant board paper status pause resume step pace stop",
    "Faults and hot-plug": "cut heal loss delay cable-loss unplug plug sensor motor",
    "Rounds and latency": "measure study",
    "Test a robot": "test stress explain",
    "Disturb the body": "push reference tilt translate wrench load unload swap",
    "Your robot": "scenarios new import check tune",
    "Your code": "firmware conform log",
    "View a run": "live top report replay export save recover",
    "Set up": "doctor keys deploy help",
}
"""The commands by task, in the order of the help and the manual."""
MODULES = {
    "board_log": "log",
    "control.body": "load unload swap",
    "control.cable": "cable-loss",
    "control.faults": "cut heal loss delay push reference sensor motor unplug plug status",
    "control.pace": "pause resume step pace stop",
    "control.stimuli": "tilt translate wrench",
    "doctor_command": "doctor",
    "help_command": "help",
    "import_robot": "import",
    "live_page": "live",
    "programs": "board",
    "recordings": "replay recover export save",
}
"""The commands of each module in `decmesh.cli`. Any other command has a module of its name."""
ATTRIBUTES = {"help": "show_help", "import": "import_robot", "study": "app", "measure": "app"}
"""The function or Typer application of each command that is not named like its function."""
_MODULE_OF = {name: module for module, names in MODULES.items() for name in names.split()}
ENTRIES = {
    name: f"decmesh.cli.{_MODULE_OF.get(name, name)}" for name in " ".join(GROUPS.values()).split()
}
"""The module of each command, in the order of the help."""


class LazyCommands(Mapping[str, Any]):
    """All commands by name. Each is imported and built when it is first looked up."""

    def __getitem__(self, name: str) -> Any:
        if name not in ENTRIES:
            raise KeyError(name)
        return _command(name)

    def __iter__(self) -> Iterator[str]:
        return iter(ENTRIES)

    def __len__(self) -> int:
        return len(ENTRIES)


@cache
def _command(name: str) -> Any:
    module = ENTRIES[name]
    definition = getattr(import_module(module), ATTRIBUTES.get(name, name.replace("-", "_")))
    holder = typer.Typer(pretty_exceptions_enable=False)
    if isinstance(definition, typer.Typer):
        for subcommand in definition.registered_commands:
            subcommand.cls = Command
        holder.add_typer(definition, name=name)
    else:
        is_control = module.startswith("decmesh.cli.control.")  # `-20N` is a force, not an option.
        settings = {"ignore_unknown_options": True} if is_control else None
        holder.command(name, cls=Command, context_settings=settings)(definition)
    return typer.main.get_group(holder).commands[name]
