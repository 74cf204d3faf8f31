"""The command `decmesh import`: a scenario of a robot from its URDF or MuJoCo file."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Literal

import typer
from rich import box
from rich.table import Table

from deploy.commands.terminal import JsonOption, out, print_json, print_table
from deploy.extras import missing_extra
from deploy.failure import FailedError
from protocol.process.exit_codes import ExitCode

if TYPE_CHECKING:
    from deploy.robot_import.scenario import StandingRobot

COLUMNS = ("Joint", "source joints", "Segment", "mass", "length", "K_d/K_p", "torque limit")


def import_robot(
    robot: Annotated[Path, typer.Argument(help="URDF or MuJoCo XML file.")],
    joints: Annotated[
        str | None,
        typer.Option(help="Comma-separated joints, from the ground up. Default: detected."),
    ] = None,
    forward: Annotated[
        Literal["x", "-x", "y", "-y"], typer.Option(help="Axis that the robot faces; z is up.")
    ] = "x",
    file: Annotated[Path, typer.Option("--out", help="Scenario file to create.")] = Path(
        "robot.toml"
    ),
    as_json: JsonOption = False,
) -> None:
    """Create a scenario from a URDF or MuJoCo file.

    Imports the joints that rotate in the sagittal plane, merges both legs into
    one and takes the sole from the feet's collision shapes. A simulation checks
    that the robot stands. Omitted parts are listed by name. Meshes and included
    files are not read.

    Example: decmesh import my_robot.urdf --out my_robot.toml
    """
    from deploy.commands import tuning  # noqa: PLC0415 - scipy is slow to import

    try:
        from deploy.robot_import import choice, model, scenario  # noqa: PLC0415 - an extra, and slow
    except ImportError as error:
        raise missing_extra("import", "decmesh import") from error
    try:
        read = model.read(robot.read_text(encoding="utf-8", errors="replace"), forward)
        if joints is None:
            chain, misfits = choice.guessed(read)
        else:
            chain, misfits = choice.named(read, [one.strip() for one in joints.split(",")]), []
        found = scenario.standing(chain)
    except OSError as error:
        line = f"cannot read {robot}: {error.strerror}"
        raise FailedError(ExitCode.BAD_INPUT, line) from error
    except model.RobotError as error:
        raise FailedError(ExitCode.BAD_INPUT, f"{robot}: {error}") from error
    remarks = [*misfits, *choice.remarks(read, chain), *scenario.simplifications(chain)]
    remarks += [] if found.sole is None else [found.sole.remark]
    text = scenario.scenario(found, robot.name, remarks)
    tuning.require_new(file)
    verdict = tuning.verify(text, file)
    tuning.write_new(file, text)
    if as_json:
        links = [link._asdict() for link in chain.links]
        facts = {"scenario": file, "joints": found.joints, "remarks": remarks, "links": links}
        print_json(facts | verdict._asdict())
        return
    print_table(_table(found))
    for remark in remarks:
        out.print(remark, markup=False, highlight=False, soft_wrap=True)
    tuning.print_written(file, verdict, was_tuned=False)


def _table(robot: "StandingRobot") -> Table:
    """The chain, from the ground up."""
    table = Table(box=box.SIMPLE_HEAD)
    for title in COLUMNS:
        table.add_column(title, no_wrap=True)
    rows = zip(robot.joints, robot.links, robot.damping_s, robot.chain.links, strict=True)
    for joint, name, damping_s, link in rows:
        limit_nm = link.torque_limit_nm
        table.add_row(
            joint,
            " and ".join(one.name for one in link.joints),
            name,
            f"{link.mass_kg:.3g} kg",
            f"{link.length_m:.3g} m",
            f"{damping_s:.3g} s",
            "—" if limit_nm is None else f"{limit_nm:g} N m",
        )
    return table
