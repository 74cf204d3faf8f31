"""The command line: `decmesh --help` is its guide."""

import sys
from collections.abc import Sequence
from copy import copy
from typing import Annotated, Any, NoReturn

import typer
from typer.core import TyperGroup

from decmesh.cli import conform as conform_cli
from decmesh.cli import deploy as deploy_cli
from decmesh.cli import firmware as firmware_cli
from decmesh.cli import import_robot as import_cli
from decmesh.cli import keys as keys_cli
from decmesh.cli import live_page as live_page_cli
from decmesh.cli import measure as measure_cli
from decmesh.cli import new as new_cli
from decmesh.cli import recordings as recording_cli
from decmesh.cli import report as report_cli
from decmesh.cli import run as run_cli
from decmesh.cli import scenarios as scenario_cli
from decmesh.cli import study as study_cli
from decmesh.cli import top as top_cli
from decmesh.cli import tune as tune_cli
from decmesh.cli.control import body as live_body_cli
from decmesh.cli.control import cable as cable_cli
from decmesh.cli.control import faults as live_cli
from decmesh.cli.control import pace as live_pace_cli
from decmesh.cli.control import stimuli as live_stimulus_cli
from decmesh.cli.terminal import JsonOption, out, print_json, say
from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import StoppedError, ignore_signals, stop_on_signals
from protocol.process.streams import one_line
from protocol.robot.scenario import ScenarioError
from protocol.version import RELEASE

RUN, SCENARIOS, MEASURE, LIVE = "Run", "Scenarios", "Measure", "On a running robot"
GUIDE = """\
Emulate the distributed joint boards of a humanoid robot.

Each board is a separate process. The boards elect, over Zenoh, the joint
that may move, while a plant process simulates the body. In lockstep mode,
the same scenario and seed give bit-identical motion.

\b
Getting started:
  [bold]decmesh doctor[/bold]        check that this machine can run decmesh
  [bold]decmesh paper[/bold]         run the paper's experiment and compare Table II
  [bold]decmesh run blackout[/bold]  cut a link while the robot straightens up;
                        inspect it from another terminal: [bold]decmesh status[/bold]
"""


class RootCommand(TyperGroup):
    """The `decmesh` command, with help in which flags show no value type."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Prepare the help of all subcommands, then parse the arguments."""
        _hide_flag_types(self, ctx)
        return super().parse_args(ctx, args)


def _hide_flag_types(command: Any, ctx: Any) -> None:
    """Stop Typer from printing `<bool>` after flags, which suggests that they take a value."""
    for parameter in command.get_params(ctx):
        if getattr(parameter, "is_flag", False):
            parameter.metavar = ""
    for subcommand in getattr(command, "commands", {}).values():
        _hide_flag_types(subcommand, ctx)


app = typer.Typer(
    cls=RootCommand,
    name="decmesh",
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    rich_markup_mode="rich",
    help=GUIDE,
    epilog="For the options of a command and an example: decmesh run --help",
)
app.add_typer(study_cli.app, name="study", rich_help_panel=MEASURE)
app.add_typer(measure_cli.app, name="measure", rich_help_panel=MEASURE)


def _tell_version(wanted: bool) -> None:
    if wanted:
        print(f"decmesh {RELEASE}")
        raise typer.Exit


@app.callback()
def about(
    _version: Annotated[
        bool,
        typer.Option(
            "--version", is_eager=True, callback=_tell_version, help="Print the version and exit."
        ),
    ] = False,
) -> None:
    """Options of `decmesh` itself; its help is `GUIDE`."""


def app_for(words: Sequence[str]) -> typer.Typer:
    """The command line with nothing but the command that these words begin with, if they do.

    To read the options of all commands takes longer than most of them do.
    """
    commands = [one for one in app.registered_commands if _name(one) in words[:1]]
    groups = [one for one in app.registered_groups if one.name in words[:1]]
    if not commands and not groups:
        return app
    narrow = copy(app)
    narrow.registered_commands, narrow.registered_groups = commands, groups
    return narrow


def _name(command: Any) -> str:
    return str(command.name or command.callback.__name__.replace("_", "-"))


def main() -> NoReturn:
    """Run the command line; every way out is an exit code and at most one line per complaint."""
    try:
        stop_on_signals()
        code: int = app_for(sys.argv[1:])(prog_name="decmesh", standalone_mode=False) or ExitCode.OK
    except typer.TyperException as error:
        code = ExitCode.BAD_INPUT
        _explain(error)
    except ScenarioError as error:
        code = ExitCode.BAD_INPUT
        say(str(error))
    except FailedError as error:
        code = error.code
        say(one_line(str(error)))
    except StoppedError:
        code = ExitCode.STOPPED
        print("stopped", file=sys.stderr)
    ignore_signals()  # It is over.
    sys.exit(code)


@app.command(rich_help_panel=RUN)
def doctor(as_json: JsonOption = False) -> None:
    """Check that this machine can run decmesh, and suggest fixes.

    Checks Python, packages, cores, memory, network, ports, folders and the
    clock, and looks for files and processes left over from earlier runs.

    Example: decmesh doctor
    """
    from decmesh.cli import doctor as doctors

    checks = doctors.examine()
    if as_json:
        print_json({"fit": doctors.fit(checks), "checks": checks})
    else:
        out.print(doctors.report(checks), highlight=False)
    raise typer.Exit(ExitCode.OK if doctors.fit(checks) else ExitCode.UNFIT)


app.command(rich_help_panel=MEASURE)(conform_cli.conform)
app.command(rich_help_panel=MEASURE)(firmware_cli.firmware)
for watching in (live_page_cli.live, top_cli.top):
    app.command(rich_help_panel=LIVE)(watching)
for panel, commands in (
    (RUN, run_cli.ALL),
    (SCENARIOS, (*scenario_cli.ALL, new_cli.new, tune_cli.tune, keys_cli.keys, deploy_cli.deploy)),
    ("Recordings", (*recording_cli.ALL, report_cli.report)),
):
    for command in commands:
        app.command(rich_help_panel=panel)(command)
app.command("import", rich_help_panel=SCENARIOS)(import_cli.import_robot)  # No name in Python.
for live_command in (
    *live_cli.ALL,
    cable_cli.cable_loss,
    *live_stimulus_cli.ALL,
    *live_body_cli.ALL,
    *live_pace_cli.ALL,
):
    app.command(
        rich_help_panel=LIVE,
        context_settings={"ignore_unknown_options": True},  # A push of -20N is no option.
    )(live_command)


def _explain(error: Any) -> None:
    """Say in one line what is wrong with what was typed, and where to read on."""
    context = getattr(error, "ctx", None)
    command = "decmesh" if context is None else context.command_path
    line = " ".join(error.format_message().replace("Value error, ", "").split())
    if line:
        say(f"{command}: {line.rstrip('.')}; see {command} --help")
