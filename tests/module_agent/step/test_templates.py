"""`decmesh firmware --template`, and the robot that it writes."""

import json
import re
import tomllib
from fnmatch import fnmatch
from math import radians

import pytest
from typer.testing import CliRunner

import decmesh
from decmesh.cli.application import app
from decmesh.cli.firmware_template import choose_template
from decmesh.failure import FailedError
from module_agent.step.build import SUPPORT
from tests.decmesh.emulation import needs_emulator
from tests.module_agent.mcu.test_build import PROJECT
from tests.module_agent.step.projects import needs_compiler, project  # noqa: F401

# ruff: noqa: F811 - the fixture is imported


def firmware(*arguments):
    return CliRunner().invoke(app, ["firmware", *map(str, arguments)])


def test_the_minimal_board_is_short_and_a_wheel_has_all_files():
    assert len((SUPPORT / "minimal/board.c").read_text().splitlines()) <= 95
    patterns = PROJECT["tool"]["setuptools"]["package-data"]["module_agent"]
    for file in filter(lambda file: file.is_file(), SUPPORT.rglob("*")):
        assert any(fnmatch(str(file.relative_to(SUPPORT.parents[1])), glob) for glob in patterns)


def test_a_template_needs_no_toolchain_and_overwrites_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", "")
    board = tmp_path / "new" / "board.c"
    assert firmware(board.parent, "--template", "minimal").exit_code == 0
    board.write_text("edited")
    assert firmware(board.parent, "--template", "minimal").exit_code == 0
    other = firmware(board.parent, "--template", "interrupts").exception
    assert isinstance(other, FailedError)
    assert "main.c" in str(other)
    assert firmware(board.parent, "--template", "tiny").exit_code == 2
    assert board.read_text() == "edited"
    assert len(list(board.parent.iterdir())) == 3


@pytest.mark.slow
@needs_compiler
def test_the_minimal_board_straightens_the_robot_with_one_winner_per_election(project):
    robot = decmesh.Robot(project / "robot.toml")
    robot.step(3)
    for _ in range(30):
        assert robot.enabled.sum() == 1
        assert robot.step(100)
    assert abs(robot.orientations_rad).max() < radians(5)


@pytest.mark.slow
@needs_compiler
@needs_emulator
@pytest.mark.filterwarnings("ignore:board.knee.source is not used")
def test_library_and_elf_compute_the_same_bits(project):
    result = firmware(project, "--core", "cortex-m4f", "--json")
    assert "warning" not in result.output
    (built,) = json.loads(result.stdout)["firmware"]

    def angles(changes):
        robot = decmesh.Robot(project / "robot.toml", set=changes)
        robot.step(110)
        return robot.angles_rad.tolist()

    mixed = {"board.knee.mcu.elf": built["elf"], "board.hip.mcu.core": "cortex-m7"}
    assert angles({}) == angles(mixed)


@pytest.mark.slow
@pytest.mark.parametrize("robot", [None, "", "board.knee.clock.start_up_ms = 50"])
@pytest.mark.parametrize("name", ["minimal", "serial", "interrupts", "network"])
def test_a_template_that_agrees_on_time_has_the_key_as_a_comment(name, robot, tmp_path):
    (mine := tmp_path / "mine.toml").write_text(f'extends = "paper"\n{robot or ""}')
    folder = tmp_path / "board"
    choose_template(name, None, None if robot is None else str(mine), folder).write(folder)
    text = (folder / "robot.toml").read_text()

    def keys(text):
        return [
            one.get("clock", {}).get("counts_from_boot") for one in tomllib.loads(text)["board"]
        ]

    assert keys(text) == [None] * 3
    uncommented = re.sub(r"# (?=\S*counts_from_boot)", "", text)
    assert keys(uncommented) == [None if name == "network" else True] * 3
