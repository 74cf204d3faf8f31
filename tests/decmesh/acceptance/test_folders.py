"""Which files of a folder are tested."""

import json
from pathlib import Path

import pytest

from decmesh import test as run_test
from decmesh.acceptance.folders import scenario_names
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import ScenarioError
from tests.commands import decmesh

SHORT = 'extends = "paper"\nrun.duration_s = 0.1\n'
OTHERS = {
    "pyproject.toml": '[project]\nname = "robot"',
    "ruff.toml": 'extend = "pyproject.toml"\n[format]',
    "module.toml": 'controls = "joint-angle"\n[link]\nname = "head"',
    "flash.toml": 'board = "nucleo"',
    ".draft.toml": SHORT,
}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(folder, files):
    for name, text in files.items():
        Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
        Path(folder, name).write_text(text)


def test_only_the_scenarios_directly_in_a_folder_are_tested():
    part = {"part.toml": 'require = ["agreed == 1"]', "c.toml": 'extends = "part.toml"'}
    write("d", {"b.TOML": SHORT, "a.toml": "[[board]]", "sub/e.toml": SHORT, **part, **OTHERS})
    notes = []
    assert scenario_names("d", notes.append) == ["d/a.toml", "d/b.TOML", "d/c.toml"]
    (note,) = notes
    assert note.rpartition(": ")[2].split(", ") == sorted([*OTHERS, "part.toml"])


@pytest.mark.parametrize("text", ["extends = paper", 'extend = "paper"\n[tolerate]\ncut = "1s"'])
def test_a_scenario_with_an_error_is_not_skipped(text):
    write("d", {"a.toml": text})
    assert scenario_names("d", pytest.fail) == ["d/a.toml"]


def test_a_built_in_name_wins_over_a_folder():
    write("paper", {"a.toml": SHORT})
    notes = []
    assert scenario_names("paper", notes.append) == ["paper"]
    assert "./paper" in notes[0]
    assert scenario_names("./paper", pytest.fail) == ["paper/a.toml"]


@pytest.mark.slow
def test_a_folder_without_scenarios_is_an_error(tmp_path):
    write("d", OTHERS)
    done = decmesh("test", "d", cwd=tmp_path)
    assert done.returncode == ExitCode.BAD_INPUT
    assert "pyproject.toml" in done.stderr
    with pytest.raises(ScenarioError, match="no scenario"):
        run_test("d")


@pytest.mark.slow
def test_the_command_and_the_function_test_each_file_once(tmp_path):
    write("my robots", {"a.toml": SHORT, "b.toml": SHORT, **OTHERS})
    files = ["my robots/a.toml", "my robots/b.toml"]
    done = decmesh("test", "my robots/", files[0], "--json", "--workers", "1", cwd=tmp_path)
    assert [check["scenario"] for check in json.loads(done.stdout)["checks"]] == files
    assert "module.toml" in done.stderr
    with pytest.warns(match="module.toml"):
        result = run_test(Path("my robots"), workers=1)
    assert [check.scenario for check in result.checks] == files
