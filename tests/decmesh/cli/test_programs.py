"""`decmesh plant` and `decmesh board` pass every flag of their programs on."""

import re
import sys
from pathlib import Path
from typing import Any

import pytest
import typer

import module_agent.__main__ as board_program
import plant_server.__main__ as plant_program
from decmesh.cli.application import app
from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import StoppedError
from protocol.wire.wiring import rig_of


@pytest.fixture
def started(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> list[str]:
    """Return the list that receives the program's arguments, in place of starting it."""
    argv: list[str] = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(
        "os.execv", lambda _, command: argv.extend(command[command.index("-m") + 1 :])
    )
    return argv


PLANT = (
    "--scenario lossy --set run.seed=2 --spool a/run.spool --pace 0.5 --patience 200ms --hold"
    " --plug-within 2s --zenoh-config z.json5 --realtime-priority --progress --by-hand --lifeline"
    " --hot-plug"
)
BOARD = (
    "neck --scenario paper --set run.seed=2 --module head --gdb 0 --realtime-priority --lifeline"
)
RESULT_FLAGS = "--out", "--json", "--report", "--verbose", "--no-mcap"
VERDICT_FLAGS = "--require", "--strict", "--allow", "--junit", "--no-follow-up"
PARSERS = {"plant": plant_program._arguments, "board": board_program._parse_arguments}


@pytest.mark.parametrize(
    ("command", "line"), [("plant", PLANT), ("board", BOARD), ("board", "--configuration b.json")]
)
def test_the_program_gets_the_same_values_as_from_its_own_command_line(
    command: str, line: str, started: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "argv", ["program", *line.split()])
    expected = PARSERS[command]()
    app([command, *line.split()], standalone_mode=False)
    monkeypatch.setattr(sys, "argv", started)
    assert PARSERS[command]() == expected


@pytest.mark.parametrize(
    ("command", "added"),
    [
        ("plant", {"--duration", "--loss", "--delay", *RESULT_FLAGS, *VERDICT_FLAGS}),
        ("board", {"--rig", "--keep-running"}),
    ],
)
def test_a_command_has_all_flags_of_its_program(
    command: str,
    added: set[str],
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    """The manual documents the programs' flags by those of the commands."""
    monkeypatch.setattr(sys, "argv", ["program", "--help"])
    with pytest.raises(SystemExit):
        PARSERS[command]()
    flags = set(re.findall(r"^  (--[\w-]+)", capsys.readouterr().out, re.MULTILINE))
    root: Any = typer.main.get_command(app)
    names = {name for parameter in root.commands[command].params for name in parameter.opts}
    assert {name for name in names if name.startswith("--")} == flags | added


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("plant paper --scenario lossy", "omit one"),
        ("plant --pace fast", "invalid pace 'fast'"),
        ("plant --patience soon", "invalid duration 'soon'"),
        ("plant --progress --json", "omit --progress"),
        ("plant --out a --spool a/run.spool", "omit --spool"),
        ("board", "joint"),
        ("board knee --gdb x", "invalid port 'x'"),
        ("board knee --set run.seed=2", "--set needs --scenario"),
        ("board knee --configuration b.json", "omit knee"),
        ("board --configuration b.json --module head", "omit --module"),
        ("board knee --scenario paper --rig 1", "omit --rig"),
    ],
)
def test_bad_input_starts_nothing(line: str, message: str, started: list[str]) -> None:
    with pytest.raises(typer.BadParameter, match=message):
        app(line.split(), standalone_mode=False)
    assert not started


def test_the_plant_rejects_requirements_that_it_would_not_check(started: list[str]) -> None:
    Path("gate.toml").write_text('extends = "paper"\nrequire = ["several_enabled == 0"]\n')
    with pytest.raises(typer.BadParameter, match="omit --progress"):
        app(["plant", "gate.toml", "--progress"], standalone_mode=False)
    assert not started
    app(["plant", "gate.toml", "--progress", "--set", "require=[]"], standalone_mode=False)
    assert started[0] == "plant_server"


def test_a_stopped_deployed_board_logs_its_joint(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def stop(*_arguments: object, **_options: object) -> None:
        raise StoppedError

    scenario = load("paper")
    loaded = board_config(scenario, "knee"), rig_of(scenario)
    monkeypatch.setattr(sys, "argv", ["module_agent", "--configuration", "board.json"])
    monkeypatch.setattr(board_program, "stop_on_signals", lambda: None)
    monkeypatch.setattr(board_program, "_load_config", lambda _arguments: loaded)
    monkeypatch.setattr(board_program, "serve", stop)
    assert board_program.main() == ExitCode.STOPPED
    assert capsys.readouterr().err == "knee: stopped\n"
