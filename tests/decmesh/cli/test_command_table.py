"""Commands are imported on demand, and help and completion still show all of them."""

import subprocess
import sys

import pytest
import typer
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.cli.command_table import ENTRIES, GROUPS, MODULES
from decmesh.cli.help_layout import summary

MODULES_AT_EXIT = """
import sys
from decmesh.cli.application import main
try:
    main()
finally:
    print(*sys.modules, file=sys.stderr)
"""


def modules_loaded_by(*argv: str) -> set[str]:
    command = [sys.executable, "-c", MODULES_AT_EXIT, *argv]
    return set(subprocess.run(command, capture_output=True, text=True, check=True).stderr.split())


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--help", "--version"])
def test_the_own_options_import_no_command(option: str) -> None:
    loaded = modules_loaded_by(option)
    assert "decmesh.cli.command_table" in loaded
    assert not loaded & {"bs4", "msgspec", "psutil", *ENTRIES.values()}


@pytest.mark.slow
def test_a_command_imports_no_other() -> None:
    modules = set(ENTRIES.values())
    assert modules_loaded_by("tune", "--help") & modules == {"decmesh.cli.tune"}


def test_the_listed_help_equals_that_of_the_imported_commands() -> None:
    listed = " ".join(CliRunner().invoke(app, ["help", "--all"]).output.split())
    for name, command in typer.main.get_command(app).commands.items():
        assert f" {name} {summary(command)} " in listed


def test_every_command_is_in_one_group() -> None:
    assert " ".join(GROUPS.values()).split() == list(ENTRIES)
    assert set(" ".join(MODULES.values()).split()) <= set(ENTRIES)


@pytest.mark.parametrize(
    ("line", "expected"),
    [("sto", ["stop"]), ("run --tw", ["--twin"]), ("study lo", ["loss"])],
)
def test_completion_finds_commands_and_options(line: str, expected: list[str]) -> None:
    variables = {
        "_DECMESH_COMPLETE": "complete_bash",
        "COMP_WORDS": f"decmesh {line}",
        "COMP_CWORD": str(len(line.split())),
    }
    result = CliRunner().invoke(app, [], prog_name="decmesh", env=variables)
    assert result.output.split() == expected


def test_a_mistyped_command_gets_a_suggestion() -> None:
    with pytest.raises(typer.TyperException, match="did you mean 'status'"):
        app(["stauts"], standalone_mode=False)
