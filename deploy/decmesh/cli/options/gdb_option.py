"""The option `--gdb JOINT[:PORT]` of `decmesh run`."""

from collections.abc import Sequence
from typing import Annotated

import typer

from decmesh.cli.terminal import log
from decmesh.launch.debugging import GdbTarget, prepare_debugging
from protocol.process.addresses import parse_port
from protocol.robot.scenario import Scenario

DEFAULT_PORT = 3333

GdbOption = Annotated[
    list[str] | None,
    typer.Option(
        "--gdb",
        metavar="JOINT[:PORT]",
        help=(
            f"Halt this joint's emulated chip at reset and serve GDB on 127.0.0.1:{DEFAULT_PORT}"
            " (port 0: any free one). The robot waits at every halt."
        ),
    ),
]


def gdb_target(
    scenario: Scenario, values: Sequence[str] | None, **excluded: object
) -> GdbTarget | None:
    """Validate the option. `excluded` has the values of the options that it conflicts with."""
    if not values:
        return None
    joint, separator, port = values[0].partition(":")
    conflicts = [f"--{name.replace('_', '-')}" for name, value in excluded.items() if value]
    if problem := _problem(scenario, joint, len(values), conflicts):
        raise typer.BadParameter(problem, param_hint="--gdb")
    try:
        target = GdbTarget(joint, parse_port(port) if separator else DEFAULT_PORT)
    except ValueError as error:
        raise typer.BadParameter(str(error), param_hint="--gdb") from None
    return prepare_debugging(scenario, target, log)


def _problem(scenario: Scenario, joint: str, count: int, conflicts: Sequence[str]) -> str:
    if count > 1:
        return f"it is given {count} times; debug one joint per run"
    if joint not in scenario.joints:
        return f"unknown joint {joint!r}; the robot has {', '.join(scenario.joints)}"
    if scenario.joints.index(joint) not in scenario.emulated:
        return f"{joint} has no emulated chip; add --set board.{joint}.mcu.core=cortex-m4f"
    return f"it cannot be combined with {', '.join(conflicts)}" if conflicts else ""
