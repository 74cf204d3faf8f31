"""A stranger's package in the place of one of ours: every command says so in one line."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from decmesh import packages
from decmesh.cli import doctor_checks as look
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

ROOT = Path(packages.__file__).parents[2]
STRANGER = '"""Uses decmesh."""\nprint("executed")\nraise RuntimeError("a stranger")\n'


@pytest.fixture
def stranger(tmp_path: Path) -> Path:
    """A folder with a package called `protocol`, as `pip install protocol` leaves one."""
    package = tmp_path / "protocol"
    package.mkdir()
    (package / "__init__.py").write_text(STRANGER, encoding="utf-8")
    return tmp_path


def run(*command: str, first: Path) -> subprocess.CompletedProcess[str]:
    """Run a module where Python looks into one folder first, as it does for what is installed."""
    return subprocess.run(
        [sys.executable, "-m", *command],
        env=os.environ | {"PYTHONPATH": os.pathsep.join(map(str, (first, ROOT, ROOT / "deploy")))},
        cwd="/",
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.parametrize(
    "command",
    [
        ["deploy", "scenarios"],
        ["decmesh", "doctor"],
        ["plant_server", "--help"],
        ["module_agent", "knee", "--help"],
        ["module_agent.process.elector_runtime", "--help"],
    ],
    ids=lambda command: command[0],
)
def test_a_stranger_is_named_in_one_line_and_never_executed(
    stranger: Path, command: list[str]
) -> None:
    ended = run(*command, first=stranger)
    assert ended.returncode == ExitCode.UNFIT == packages.UNFIT
    assert ended.stdout == ""
    (line,) = ended.stderr.splitlines()
    assert str(stranger / "protocol") in line


@pytest.mark.parametrize("name", ["deploy.py", "deploy/__init__.py", "decmesh/README.md"])
def test_the_api_works_beside_a_users_deploy_package_or_the_clone(tmp_path, name):
    (tmp_path / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).write_text(STRANGER, encoding="utf-8")
    script = "import decmesh\nprint(decmesh.Scenario.__name__, decmesh.BoardConfig.__name__)"
    (tmp_path / "script.py").write_text(script, encoding="utf-8")
    assert run("script", first=tmp_path).stdout == "Scenario BoardConfig\n"


def test_the_doctor_looks_for_strangers(monkeypatch: pytest.MonkeyPatch) -> None:
    assert look.own_packages().verdict == "ok"
    monkeypatch.setitem(packages.LANDMARKS, "protocol", "absent.py")
    check = look.own_packages()
    assert check.verdict == "wrong"
    assert "package protocol" in check.found
    assert "environment" in check.do


def test_a_package_that_is_missing_is_called_missing() -> None:
    assert packages.complaint("protocol", "").startswith("decmesh's package protocol is missing")


def test_a_shadowing_file_is_named(tmp_path: Path) -> None:
    (tmp_path / "protocol.py").write_text(STRANGER, encoding="utf-8")
    done = run("deploy", "scenarios", first=tmp_path)
    assert done.returncode == ExitCode.UNFIT
    assert str(tmp_path / "protocol.py") in done.stderr


@pytest.mark.parametrize("name", packages.NAMES)
@pytest.mark.parametrize("ending", [".py", "/__init__.py"])
def test_a_script_is_told_which_of_its_neighbours_hides_a_package(tmp_path, name, ending):
    neighbour = tmp_path / (name + ending)
    neighbour.parent.mkdir(exist_ok=True)
    neighbour.write_text(STRANGER, encoding="utf-8")
    (tmp_path / "script.py").write_text("import decmesh\ndecmesh.run", encoding="utf-8")
    done = run("script", first=tmp_path)
    assert done.stdout == ""
    assert done.stderr.splitlines()[-1].startswith("ImportError")
    assert str(neighbour).removesuffix("/__init__.py") in done.stderr.splitlines()[-1]


@pytest.mark.processes
def test_child_processes_ignore_such_files_in_the_working_directory(tmp_path):
    for name in packages.NAMES:
        (tmp_path / f"{name}.py").write_text(STRANGER, encoding="utf-8")
    done = decmesh("run", "paper", "--set", "run.duration_s=0.05", cwd=tmp_path)
    assert done.returncode == ExitCode.OK, done.stderr
