"""No public name, flag, scenario key, JSON key or column disappears unnoticed.

Run this module to replace the snapshots. Each name that this removes needs an upgrade step.
"""

from itertools import groupby
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
import typer

import decmesh
from decmesh.cli.application import app
from decmesh.scenario.schema.tables import ScenarioTable
from protocol.process.exit_codes import ExitCode
from tests import commands
from tests.compatibility import surface

SNAPSHOTS = Path(__file__).parent / "snapshots"


def python_names():
    for name in decmesh.__all__:
        yield f"decmesh {name}"
        yield from surface.members(getattr(decmesh, name), name)


def flags():
    yield from surface.command_flags(typer.main.get_command(app))
    yield from surface.module_flags()
    yield from (f"exit {code.value}" for code in ExitCode)


def scenario_keys():
    return surface.schema_keys(ScenarioTable.model_json_schema(), "scenario")


def forked_output(*arguments, cwd):
    process = commands.decmesh(*arguments, cwd=cwd)
    is_failing_run = arguments[:2] == ("run", "surface.toml")
    assert process.returncode == (ExitCode.VIOLATED if is_failing_run else 0), process.stderr
    return process.stdout


def outputs():
    with TemporaryDirectory() as folder:
        yield from surface.outputs(Path(folder), forked_output)


def experiments():
    with TemporaryDirectory() as folder:
        yield from surface.experiments(Path(folder), forked_output)


AREAS = (python_names, flags, scenario_keys, outputs, experiments)


def read(area):
    """Read a snapshot. Each line is `owner: name name ...`."""
    lines = (SNAPSHOTS / f"{area}.txt").read_text(encoding="utf-8").splitlines()
    entries = (line.split(": ") for line in lines)
    return {f"{owner} {name}" for owner, names in entries for name in names.split()}


def write(area, names):
    entries = sorted(name.rsplit(" ", 1) for name in names)
    lines = (
        f"{owner}: {' '.join(name for _, name in group)}\n"
        for owner, group in groupby(entries, key=lambda entry: entry[0])
    )
    (SNAPSHOTS / f"{area}.txt").write_text("".join(lines), encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("area", AREAS)
def test_nothing_public_disappears(area):
    missing = read(area.__name__) - set(area())
    assert not missing, sorted(missing)


if __name__ == "__main__":
    for current in AREAS:
        write(current.__name__, set(current()))
