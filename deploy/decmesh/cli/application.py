"""The Typer application: command registration, error handling and exit codes."""

import sys
from collections.abc import Sequence
from copy import copy
from typing import Annotated, Any, NoReturn

import typer
from typer.core import TyperGroup

from decmesh.cli import (
    conform,
    deploy,
    firmware,
    import_robot,
    keys,
    live_page,
    measure,
    new,
    recordings,
    report,
    run,
    scenarios,
    stress,
    study,
    top,
    tune,
)
from decmesh.cli.control import body, cable, faults, pace, stimuli
from decmesh.cli.terminal import JsonOption, log, out, print_json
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
app.add_typer(study.app, name="study", rich_help_panel=MEASURE)
app.add_typer(measure.app, name="measure", rich_help_panel=MEASURE)


def _print_version(requested: bool) -> None:
    if requested:
        print(f"decmesh {RELEASE}")
        raise typer.Exit


@app.callback()
def root_options(
    _version: Annotated[
        bool,
        typer.Option(
            "--version", is_eager=True, callback=_print_version, help="Print the version and exit."
        ),
    ] = False,
) -> None:
    """Declare the options of `decmesh` itself. Its help text is `GUIDE`."""


def app_for(argv: Sequence[str]) -> typer.Typer:
    """Return the application reduced to the command that `argv` names, or else the whole of it.

    Building the options of all commands takes longer than running most of them.
    """
    commands = [
        command for command in app.registered_commands if _command_name(command) in argv[:1]
    ]
    groups = [group for group in app.registered_groups if group.name in argv[:1]]
    if not commands and not groups:
        return app
    reduced = copy(app)
    reduced.registered_commands, reduced.registered_groups = commands, groups
    return reduced


def _command_name(command: Any) -> str:
    return str(command.name or command.callback.__name__.replace("_", "-"))


def main() -> NoReturn:
    """Run the command line and exit with its code. Each error is printed as one line."""
    try:
        stop_on_signals()
        code: int = app_for(sys.argv[1:])(prog_name="decmesh", standalone_mode=False) or ExitCode.OK
    except typer.TyperException as error:
        code = ExitCode.BAD_INPUT
        _print_usage_error(error)
    except ScenarioError as error:
        code = ExitCode.BAD_INPUT
        log(str(error))
    except FailedError as error:
        code = error.code
        log(one_line(str(error)))
    except StoppedError:
        code = ExitCode.STOPPED
        print("stopped", file=sys.stderr)
    ignore_signals()  # The command has finished.
    sys.exit(code)


@app.command(rich_help_panel=RUN)
def doctor(as_json: JsonOption = False) -> None:
    """Check that this machine can run decmesh, and suggest fixes.

    Checks Python, packages, cores, memory, network, ports, folders and the
    clock, and looks for files and processes left over from earlier runs.

    Example: decmesh doctor
    """
    from decmesh.cli import doctor as diagnosis

    checks = diagnosis.run_checks()
    if as_json:
        print_json({"fit": diagnosis.can_run(checks), "checks": checks})
    else:
        out.print(diagnosis.report(checks), highlight=False)
    raise typer.Exit(ExitCode.OK if diagnosis.can_run(checks) else ExitCode.UNFIT)


app.command(rich_help_panel=MEASURE)(stress.stress)
app.command(rich_help_panel=MEASURE)(conform.conform)
app.command(rich_help_panel=MEASURE)(firmware.firmware)
for viewer in (live_page.live, top.top):
    app.command(rich_help_panel=LIVE)(viewer)
for panel, commands in (
    (RUN, run.ALL),
    (SCENARIOS, (*scenarios.ALL, new.new, tune.tune, keys.keys, deploy.deploy)),
    ("Recordings", (*recordings.ALL, report.report)),
):
    for command in commands:
        app.command(rich_help_panel=panel)(command)
app.command("import", rich_help_panel=SCENARIOS)(import_robot.import_robot)  # A Python keyword.
for control_command in (
    *faults.ALL,
    cable.cable_loss,
    *stimuli.ALL,
    *body.ALL,
    *pace.ALL,
):
    app.command(
        rich_help_panel=LIVE,
        context_settings={"ignore_unknown_options": True},  # `-20N` is a force, not an option.
    )(control_command)


def _print_usage_error(error: Any) -> None:
    """Print a usage error as one line, with a pointer to the command's help."""
    context = getattr(error, "ctx", None)
    command = "decmesh" if context is None else context.command_path
    line = " ".join(error.format_message().replace("Value error, ", "").split())
    if line:
        log(f"{command}: {line.rstrip('.')}; see {command} --help")
