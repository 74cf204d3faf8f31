"""The table of commands. It lets `decmesh` import only the module of the command that runs.

To add a command, add its name to `SECTIONS` and run `make docs`, which copies the first paragraph
of its docstring to `command_summaries`.
"""

import textwrap
from collections.abc import Iterator, Mapping
from functools import cache
from importlib import import_module
from typing import Any, NamedTuple

import typer
from typer.core import TyperCommand

from decmesh.cli.command_summaries import SUMMARIES

RUN, SCENARIOS, MEASURE = "Run", "Scenarios", "Measure"
LIVE, RECORDINGS = "On a running robot", "Recordings"
SECTIONS = (
    (RUN, "doctor_command", "doctor"),
    (RUN, "test", "test"),
    (MEASURE, "stress", "stress"),
    (MEASURE, "conform", "conform"),
    (MEASURE, "firmware", "firmware"),
    (LIVE, "live_page", "live"),
    (LIVE, "top", "top"),
    (RUN, "paper", "paper"),
    (RUN, "run", "run"),
    (RUN, "plant", "plant"),
    (RUN, "programs", "board"),
    (RUN, "help_command", "help"),
    (SCENARIOS, "scenarios", "scenarios check"),
    (SCENARIOS, "new", "new"),
    (SCENARIOS, "tune", "tune"),
    (SCENARIOS, "keys", "keys"),
    (SCENARIOS, "deploy", "deploy"),
    (RECORDINGS, "recordings", "replay recover export save"),
    (RECORDINGS, "report", "report"),
    (RECORDINGS, "explain", "explain"),
    (RECORDINGS, "board_log", "log"),
    (SCENARIOS, "import_robot", "import"),
    (LIVE, "control.faults", "cut heal loss delay push reference sensor motor unplug plug status"),
    (LIVE, "control.cable", "cable-loss"),
    (LIVE, "control.stimuli", "tilt translate wrench"),
    (LIVE, "control.body", "load unload swap"),
    (LIVE, "control.pace", "pause resume step pace stop"),
    (MEASURE, "study", "study"),
    (MEASURE, "measure", "measure"),
)
"""The help panel, the module in `decmesh.cli` and the names of its commands, in listed order."""
HELP_OPTIONS = ["--help", "-h"]
ATTRIBUTES = {"help": "show_help", "import": "import_robot", "study": "app", "measure": "app"}
"""The function or Typer application of each command that is not named like its function."""


class Entry(NamedTuple):
    """The place of a command in the help and in the source."""

    panel: str
    module: str


ENTRIES = {
    name: Entry(panel, f"decmesh.cli.{module}")
    for panel, module, names in SECTIONS
    for name in names.split()
}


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


def listed_commands() -> dict[str, Any]:
    """Return stand-ins that have only what a list of commands shows, without any import."""
    return {
        name: TyperCommand(name, help=SUMMARIES.get(name), rich_help_panel=entry.panel)
        for name, entry in ENTRIES.items()
    }


def command_groups() -> Iterator[str]:
    """Yield the names of all commands, as one paragraph per group."""
    for panel in (RUN, SCENARIOS, RECORDINGS, MEASURE, LIVE):
        names = " ".join(name for name, entry in ENTRIES.items() if entry.panel == panel)
        yield textwrap.fill(f"{panel:20}{names}", 79, subsequent_indent=" " * 20)


def hide_flag_types(command: Any) -> None:
    """Stop Typer from printing `<bool>` after flags, which suggests that they take a value."""
    for parameter in command.get_params(
        command.context_class(command, help_option_names=HELP_OPTIONS)
    ):
        if getattr(parameter, "is_flag", False):
            parameter.metavar = ""


@cache
def _command(name: str) -> Any:
    panel, module = ENTRIES[name]
    definition = getattr(import_module(module), ATTRIBUTES.get(name, name.replace("-", "_")))
    holder = typer.Typer(pretty_exceptions_enable=False, rich_markup_mode="rich")
    if isinstance(definition, typer.Typer):
        holder.add_typer(definition, name=name, rich_help_panel=panel)
    else:
        is_control = module.startswith("decmesh.cli.control.")  # `-20N` is a force, not an option.
        settings = {"ignore_unknown_options": True} if is_control else None
        holder.command(name, rich_help_panel=panel, context_settings=settings)(definition)
    command = typer.main.get_group(holder).commands[name]
    for member in (command, *getattr(command, "commands", {}).values()):
        hide_flag_types(member)
    return command
