"""The command line: help texts, error messages, exit codes and JSON output."""

import json
import os
import re
import shlex
import subprocess
import tomllib
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import typer
from rich.text import Text
from typer.testing import CliRunner

import tests.commands
from decmesh.cli.application import app
from decmesh.cli.command_table import GROUPS
from decmesh.scenario.reading import available
from protocol.process.exit_codes import ExitCode

pytestmark = pytest.mark.slow

SHORT = ("--twin", "--set", "run.duration_s=0.05")


def decmesh(*arguments: str, cwd: Path | None = None) -> subprocess.CompletedProcess[str]:
    """Run the command with a terminal width of 100 columns."""
    return tests.commands.decmesh(*arguments, cwd=cwd, env={**os.environ, "COLUMNS": "100"})


def commands(group: Any, prefix: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    """Yield the path of every command, including those in groups."""
    for name, command in group.commands.items():
        if hasattr(command, "commands"):
            yield from commands(command, (*prefix, name))
        else:
            yield (*prefix, name)


COMMANDS = list(commands(typer.main.get_command(app)))
INTERACTIVE = [("live",), ("top",), ("plant",), ("board",), ("help",)]
"""Commands without a result of their own. They have no `--json`; scripts use `status`."""


@cache
def help_text(*argv: str) -> str:
    """Return the help of a command as it is printed to a pipe."""
    result = CliRunner().invoke(app, [*argv, "--help"], prog_name="decmesh", env={"COLUMNS": "80"})
    assert result.exit_code == ExitCode.OK
    return result.output


def test_the_main_help_lists_first_steps_and_all_commands() -> None:
    guide = decmesh("--help").stdout
    assert len(guide.splitlines()) <= 24
    assert {argv[0] for argv in COMMANDS} <= set(guide.split())
    first = [guide.index(f"decmesh {word}") for word in ("board", "unplug", "measure")]
    assert first == sorted(first)
    guide = decmesh("help", "--all").stdout
    assert re.findall(r"^(\S.*):$", guide, re.MULTILINE) == [*GROUPS, "Options"]
    for argv in COMMANDS:
        assert f"\n  {argv[0]} " in guide
    assert "\x1b" not in guide


def test_no_arguments_print_the_main_help() -> None:
    process = decmesh()
    assert process.stdout.strip() == decmesh("--help").stdout.strip()
    assert process.stderr == ""


@pytest.mark.parametrize("argv", COMMANDS, ids=" ".join)
def test_every_command_has_a_valid_example(
    argv: tuple[str, ...],
) -> None:
    """The example is parsed but not run."""
    command = f"decmesh {' '.join(argv)}"
    (example,) = re.findall(r"Example: (decmesh .*)", help_text(*argv))
    assert example.startswith(command.removesuffix(" SCENARIO"))
    context = typer.main.get_command(app).make_context("decmesh", shlex.split(example)[1:])
    arguments = [*context._protected_args, *context.args]
    assert arguments[0] == argv[0]
    current: Any = context.command
    for _ in argv:
        name, current, arguments = current.resolve_command(context, arguments)
        context = current.make_context(name, arguments, parent=context)
        arguments = [*context._protected_args, *context.args]
    assert context.command_path == command


@pytest.mark.parametrize("argv", COMMANDS, ids=" ".join)
def test_help_text_fits_80_columns(argv: tuple[str, ...]) -> None:
    assert [line for line in help_text(*argv).splitlines() if len(line) >= 80] == []


@pytest.mark.parametrize(
    "argv", [argv for argv in COMMANDS if argv not in INTERACTIVE], ids=" ".join
)
def test_every_non_interactive_command_has_json_output(argv: tuple[str, ...]) -> None:
    assert "--json" in help_text(*argv)


@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (["walk"], "decmesh: No such command 'walk'; see decmesh --help"),
        (["run", "paper", "--loss", "20"], "invalid loss '20'"),
        (["run", "paper", "--duration", "1", "--set", "run.duration_s=2"], "conflicts with"),
        (["run", "paper", "--twins"], "decmesh run: No such option: --twins"),
        (["run", "papr"], "papr: no such scenario; did you mean 'paper'?"),
        (["run", "paper", "--patience", "5x"], "200ms or 1.5s"),
        (["check", "paper", "--set", "run.secs=1"], "run.secs: unknown key"),
        (["check", "none.toml"], "none.toml: no such file"),
        (["push", "40"], "decmesh push: Invalid value: '40'"),
        (["tilt", "prts"], "decmesh tilt: Invalid value: --by: "),
        (["tilt", "prts", "cycle=3", "--by", "1deg"], "cycle: unknown key"),
        (["translate", "ramp", "--by", "5"], "'5' is not a valid length"),
        (["wrench", "prts"], "a wrench needs --forward, --up or --moment"),
        (["loss", "2"], "0.2 or 20%; see decmesh loss --help"),
        (["study", "loss", "--duration", "5x"], "decmesh study loss: Invalid value: invalid time"),
    ],
)
def test_a_usage_error_prints_one_line_and_exits_with_code_2(
    arguments: list[str], line: str
) -> None:
    process = decmesh(*arguments)
    assert process.returncode == ExitCode.BAD_INPUT
    assert line in process.stderr
    assert len(process.stderr.splitlines()) == 1
    assert not process.stdout


def test_json_mode_prints_only_the_summary(tmp_path: Path) -> None:
    process = decmesh("run", "paper", *SHORT, "--json", "--out", str(tmp_path / "run"))
    assert process.returncode == ExitCode.OK
    assert process.stderr == ""
    summary = json.loads(process.stdout)
    assert summary == json.loads((tmp_path / "run" / "summary.json").read_text())
    assert (summary["scenario"], summary["mode"], summary["ticks"]) == ("paper", "twin", 50)


def test_a_piped_run_prints_its_table_without_colours_or_bars(tmp_path: Path) -> None:
    process = decmesh("run", "paper", *SHORT, "--out", str(tmp_path / "run"))
    assert process.returncode == ExitCode.OK
    assert process.stderr == ""
    assert "\x1b" not in process.stdout
    assert process.stdout.split()[:2] == ["Result", "complete"]
    assert "Latency" in process.stdout
    files = [str(tmp_path / "run" / name) for name in ("summary.json", "run.mcap")]
    assert process.stdout.splitlines()[-2:] == files


def test_json_mode_reports_a_fall(tmp_path: Path) -> None:
    fall = ("--set", "board.0.servo.torque_limit_nm=1")
    process = decmesh("run", "paper", "--twin", *fall, "--json", "--out", str(tmp_path / "run"))
    assert process.returncode == ExitCode.FELL
    assert process.stderr.startswith("fell at ")
    assert json.loads(process.stdout)["ending"] == "fell"


def test_the_seed_option_overrides_the_seed(tmp_path: Path) -> None:
    process = decmesh(
        "run", "paper", *SHORT, "--seed", "7", "--json", "--out", str(tmp_path / "run")
    )
    assert json.loads(process.stdout)["seed"] == 7


def test_results_go_to_a_new_folder_in_runs(tmp_path: Path) -> None:
    process = decmesh("run", "paper", *SHORT, cwd=tmp_path)
    assert process.returncode == ExitCode.OK
    (folder,) = (tmp_path / "runs").iterdir()
    assert folder.name.startswith("paper-")
    assert {path.name for path in folder.iterdir()} == {
        ".decmesh-files",
        "run.mcap",
        "scenario.json",
        "summary.json",
    }


def test_paper_runs_both_controllers_and_writes_figures(tmp_path: Path) -> None:
    process = decmesh("paper", *SHORT, "--out", str(tmp_path / "paper"))
    assert process.returncode == ExitCode.OK, process.stderr
    assert "Original" in process.stdout
    assert "Distributed" in process.stdout
    for stem in ("original", "distributed", "comparison"):
        for suffix in ("png", "pdf", "svg"):
            assert (tmp_path / "paper" / f"{stem}.{suffix}").stat().st_size > 10_000
            assert f"{stem}.{suffix}" in process.stdout


def test_paper_json_has_both_summaries_and_the_files(tmp_path: Path) -> None:
    process = decmesh("paper", *SHORT, "--json", "--out", str(tmp_path / "paper"))
    output = json.loads(process.stdout)
    assert process.stderr == ""
    for controller in ("original", "distributed"):
        summary = json.loads((tmp_path / "paper" / controller / "summary.json").read_text())
        assert output[controller] == summary
    assert len(output["files"]) == 9
    assert all(Path(file).is_file() for file in output["files"])


def test_scenarios_are_listed_with_their_descriptions() -> None:
    process = decmesh("scenarios")
    assert process.returncode == ExitCode.OK
    output = json.loads(decmesh("scenarios", "--json").stdout)
    assert sorted(output) == available(emulated=True)
    listed = " ".join(process.stdout.split())
    assert all(f"{name} {description}" in listed for name, description in output.items())


def test_check_reports_an_unstable_scenario_as_valid_but_not_stable() -> None:
    arguments = ("check", "paper", "--set", "board.2.servo.kd_nm_s_rad=150")
    checked = decmesh(*arguments)
    assert checked.returncode == 24
    assert checked.stdout.startswith("paper: not stable; boards ankle, knee, hip; ")
    assert "loop not stable: hip oscillates at 28 Hz" in checked.stdout
    output = json.loads(decmesh(*arguments, "--json").stdout)
    assert (output["fine"], output["loop"]["stable"], output["loop"]["culprit"]) == (
        True,
        False,
        "hip",
    )


def test_check_prints_a_valid_scenario_resolved_or_as_json() -> None:
    assert decmesh("check", "paper").stdout.startswith("paper: valid; boards ankle, knee, hip; ")
    resolved = json.loads(decmesh("check", "paper", "--resolved").stdout)
    assert resolved["run"]["ticks"] == 10_000
    assert resolved["board"][2]["joint"] == "hip"
    output = json.loads(decmesh("check", "paper", "--json").stdout)
    assert (output["fine"], output["boards"]) == (True, ["ankle", "knee", "hip"])
    assert output["mistakes"] == []


def test_an_unresolvable_host_is_only_a_warning() -> None:
    """Another machine may be able to resolve the name."""
    arguments = ("check", "paper", "--set", "rig.host=nohost.invalid", "--set", "rig.security=open")
    checked, output = decmesh(*arguments), json.loads(decmesh(*arguments, "--json").stdout)
    assert checked.returncode == ExitCode.OK
    first, second, *_ = checked.stdout.splitlines()
    assert first.startswith("paper: valid, with warnings; boards ankle, knee, hip; ")
    assert second.startswith("rig.host")
    assert "nohost.invalid" in second
    assert (output["fine"], output["warnings"]) == (True, [second])
    assert json.loads(decmesh("check", "paper", "--json").stdout)["warnings"] == []


def test_json_mode_lists_the_same_errors() -> None:
    arguments = ("check", "paper", "--set", "run.secs=1", "--set", "election.rounds=0")
    process, output = decmesh(*arguments), decmesh(*arguments, "--json")
    assert process.returncode == output.returncode == ExitCode.BAD_INPUT
    assert json.loads(output.stdout)["mistakes"] == process.stderr.splitlines()
    assert json.loads(output.stdout)["fine"] is False
    assert output.stderr == ""
    assert len(process.stderr.splitlines()) == 2


def test_a_non_empty_output_folder_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "summary.json").write_text("mine")
    process = decmesh("run", "paper", *SHORT, "--out", str(tmp_path))
    assert process.returncode == ExitCode.NO_OUTPUT
    assert process.stderr == f"{tmp_path} is not empty; choose another folder with --out\n"
    assert [path.name for path in tmp_path.iterdir()] == ["summary.json"]


def test_a_one_tick_run_works_in_a_folder_with_brackets(tmp_path: Path) -> None:
    folder = tmp_path / "one [red]tick"
    argv = ("paper", "--twin", "--set", "run.duration_s=0.001", "--out", str(folder))
    process = decmesh("run", *argv)
    assert process.returncode == ExitCode.OK, process.stderr
    files = [str(folder / name) for name in ("summary.json", "run.mcap")]
    assert process.stdout.splitlines()[-2:] == files
    assert decmesh("replay", str(folder)).stdout == "identical: 1 tick\n"
    assert "complete after 1 tick (" in process.stdout


@pytest.mark.parametrize("argv", [(), ("study",), ("measure",), *COMMANDS], ids=" ".join)
def test_help_shows_no_flag_type_and_loses_no_text_to_markup(argv: tuple[str, ...]) -> None:
    assert "<bool>" not in help_text(*argv)
    command: Any = typer.main.get_command(app)
    for word in argv:
        command = command.commands[word]
    for text in [command.help, *(parameter.help for parameter in command.params)]:
        assert {span.style for span in Text.from_markup(text).spans} <= {"bold"}, text


@pytest.mark.parametrize("command", ["keys", "deploy"])
def test_write_error_names_the_option_of_the_command(command: str, tmp_path: Path) -> None:
    process = decmesh(command, "paper", "--to", str(tmp_path))
    assert process.returncode == ExitCode.NO_OUTPUT
    assert "--to" in process.stderr


def test_keys_asks_only_for_the_settings_that_are_missing(tmp_path):
    mtls = ["keys", "paper", "--set", "rig.security=mtls", "--set", "rig.keys=own"]
    assert "[rig]" not in decmesh(*mtls, "--to", "own", cwd=tmp_path).stdout
    hint = decmesh(*mtls, "--to", 'a"b', cwd=tmp_path).stdout.partition("[rig]")[2]
    assert tomllib.loads(hint.partition("\n")[2]) == {"keys": 'a"b'}


@pytest.mark.parametrize(
    "command",
    [
        "study paper --vary link.loss=0,0.1",
        "study paper --vary link.loss=0:0.1 --optimise energy_j",
        "study loss",
        "study posture",
        "measure posture",
    ],
)
def test_seeds_count_against_the_run_limit(command, tmp_path):
    process = decmesh(*command.split(), "--seeds", "1000000", cwd=tmp_path)
    assert process.returncode == ExitCode.BAD_INPUT
    assert "limit of 1,000,000" in process.stderr
