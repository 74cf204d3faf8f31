"""Malformed scenario files fail quickly, with bounded output and no control characters."""

import time
from collections.abc import Callable
from pathlib import Path

import pytest

from decmesh.scenario.load import ERRORS_MAX, load
from decmesh.scenario.reading import FILE_BYTES_MAX
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import ScenarioError
from tests.commands import decmesh
from tests.host_speed import quick_cpu_s_max

BOARD = """
[[board]]
joint = "{joint}"
controls = "joint-angle"
servo = {{kp_nm_rad = 1.0, kd_nm_s_rad = 1.0}}
link = {{name = "{joint}", mass_kg = 1.0, length_m = 1.0, com_m = 0.5}}
"""
TITLE = "\x1b]0;owned\x07"


def boards(count: int) -> str:
    return "".join(BOARD.format(joint=f"j{i}") for i in range(count))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("x = " + "[" * 200_000, "nested too deep"),
        ("x" + ".a" * 20_000 + " = 1", "32 parts"),
        ("[" + "'a b' . " * 20_000 + "b]", "32 parts"),
        ("x = {" * 20_000, "nested too deep"),
        ("x = " + "9" * 100_000, "invalid TOML"),
        ("#" * (FILE_BYTES_MAX + 1), "4 MiB"),
        (boards(9000), "board: 9000 boards"),
        ("[run]\nsubsteps = 1_000_000_000", "run.substeps: "),
        ("[election]\nrounds = 1_000_000_000_000", "election.rounds: "),
        ("[run]\ntick_ms = nan", "run.tick_ms: "),
        ("[run]\ntick_ms = 0", "run.tick_ms: "),
        ("[rig]\nname = '../../x'", "rig.name: "),
    ],
)
def test_a_malformed_file_is_rejected_quickly(tmp_path: Path, text: str, line: str) -> None:
    path = tmp_path / "evil.toml"
    extends = "" if "[[board]]" in text else 'extends = "paper"\n'
    path.write_text(extends + text, encoding="utf-8")
    started_s = time.process_time()
    with pytest.raises(ScenarioError, match=line):
        load(str(path))
    assert time.process_time() - started_s < quick_cpu_s_max()


@pytest.mark.slow
def test_the_number_of_reported_errors_is_limited(tmp_path: Path) -> None:
    path = tmp_path / "evil.toml"
    unknown_keys = "".join(f"key_{number} = 1\n" for number in range(200))
    path.write_text(unknown_keys + boards(1), encoding="utf-8")
    with pytest.raises(ScenarioError) as caught:
        load(str(path))
    *_, last = lines = str(caught.value).splitlines()
    assert len(lines) == ERRORS_MAX + 1
    assert "more errors" in last


def test_the_errors_beyond_the_limit_are_counted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("decmesh.scenario.load.ERRORS_MAX", 2)
    with pytest.raises(ScenarioError, match="and 3 more errors") as caught:
        load("paper", [f"run.key_{number}=1" for number in range(5)])
    assert len(str(caught.value).splitlines()) == 3


def in_file(path: Path) -> list[str]:
    path.write_text(BOARD.format(joint="\\u001b]0;owned\\u0007"), encoding="utf-8")
    return [str(path)]


def in_key(path: Path) -> list[str]:
    path.write_text('extends = "paper"\n"\\u009bred" = 1\n', encoding="utf-8")
    return [str(path)]


def in_name(path: Path) -> list[str]:
    hostile_path = path.with_name(f"{TITLE}.toml")
    hostile_path.write_text('extends = "paper"\nx = 1\n', encoding="utf-8")
    return [str(hostile_path)]


def in_setting(_path: Path) -> list[str]:
    return ["paper", "--set", f"board.0.joint={TITLE}"]


@pytest.mark.slow
@pytest.mark.parametrize("make_arguments", [in_file, in_key, in_name, in_setting])
def test_no_control_character_reaches_the_terminal(
    tmp_path: Path, make_arguments: Callable[[Path], list[str]]
) -> None:
    argv = make_arguments(tmp_path / "evil.toml")
    for options in ([], ["--json"]):
        process = decmesh("check", *argv, *options)
        assert process.returncode == ExitCode.BAD_INPUT
        output = process.stdout + process.stderr
        assert output.replace("\n", "").isprintable(), ascii(output)
        assert "owned" in output or "red" in output
