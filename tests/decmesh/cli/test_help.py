"""`-h`, `decmesh help` and the completion of `--set` keys, on every command."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import typer
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.stale_junit import remove_stale_junit

pytestmark = pytest.mark.slow


def commands(command: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield every command and group with its path."""
    yield path, command
    for name, member in getattr(command, "commands", {}).items():
        yield from commands(member, (*path, name))


def output_of(*argv: str) -> str:
    result = CliRunner().invoke(app, argv, prog_name="decmesh")
    assert result.exit_code == 0, argv
    return result.output.strip()


def completions(line: str) -> list[str]:
    variables = {
        "_DECMESH_COMPLETE": "complete_bash",
        "COMP_WORDS": f"decmesh {line}",
        "COMP_CWORD": str(len(line.split())),
    }
    return CliRunner().invoke(app, [], prog_name="decmesh", env=variables).output.split()


def test_the_short_option_and_the_help_command_print_the_same_help() -> None:
    for path, _ in commands(typer.main.get_command(app)):
        text = output_of(*path, "-h")
        assert text.startswith(" ".join(["Usage: decmesh", *path[:1]]))
        assert output_of("help", *path) == text


def test_version_is_also_a_command() -> None:
    assert output_of("version") == output_of("--version")


def test_any_scenario_selects_the_help_of_a_sweep() -> None:
    assert "--vary" in output_of("help", "study", "paper")


def test_the_main_help_and_a_prompt_fit_80_by_24() -> None:
    lines = CliRunner().invoke(app, ["--help"]).output.splitlines()
    assert len(lines) < 24
    assert max(map(len, lines)) < 80


@pytest.mark.parametrize(
    ("names", "message"),
    [(["stauts"], "Did you mean 'status'"), (["run", "paper"], "no subcommand 'paper'")],
)
def test_help_rejects_an_unknown_command(names: list[str], message: str) -> None:
    with pytest.raises(typer.TyperException, match=message):
        app(["help", *names], standalone_mode=False)


def test_keys_complete_on_every_command_with_settings() -> None:
    paths = [
        " ".join(path).replace("SCENARIO", "paper")
        for path, command in commands(typer.main.get_command(app))
        if any("--set" in parameter.opts for parameter in command.params)
    ]
    assert {"run", "plant", "board", "study paper", "measure te"} <= set(paths)
    for path in paths:
        assert completions(f"{path} --set run.dur") == ["run.duration_s", "run.duration_s="], path


def test_keys_complete_after_a_setting_that_bash_has_split() -> None:
    assert "link.loss" in completions("run paper --set run.seed = 2 --set link.")


def test_only_a_request_for_help_keeps_old_test_results(tmp_path: Path) -> None:
    file = tmp_path / "results.xml"
    file.write_text('<?xml version="1.0"?>\n<testsuites></testsuites>')
    remove_stale_junit(["conform", "--junit", str(file), "-h"])
    assert file.exists()
    remove_stale_junit(["conform", "--junit", str(file), "--", "./board", "-h", "host"])
    assert not file.exists()
