"""The commands on recordings default to the latest run, and never pass over one silently."""

import json
import os
from pathlib import Path

import pytest

from decmesh.cli.options.latest_run import latest_run, remember_run
from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh


@pytest.fixture(autouse=True)
def _own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")


def old_run(folder: str, time_s: int, file: str = "run.mcap") -> Path:
    Path(folder).mkdir(parents=True)
    Path(folder, file).touch()
    os.utime(Path(folder, file), (time_s, time_s))
    return Path(folder)


def test_no_run_is_an_error() -> None:
    Path("runs/study").mkdir(parents=True)
    with pytest.raises(FailedError, match="no run was found"):
        latest_run()


def test_the_time_decides_and_not_the_name() -> None:
    old_run("runs/z", 1)
    assert old_run("runs/a", 2) == latest_run()
    assert old_run("runs/paper/distributed", 3) == latest_run()
    assert old_run("mine", 4) == latest_run()


def test_a_running_run_is_not_passed_over(capsys: pytest.CaptureFixture[str]) -> None:
    old_run("runs/finished", 1)
    running = old_run("runs/running", 2, "scenario.json")
    (running / ".claimed").touch()
    assert latest_run() == running
    assert "still running" in capsys.readouterr().err


def test_a_run_that_failed_before_its_first_file_is_not_passed_over() -> None:
    old_run("runs/finished", 1)
    Path("runs/failed").mkdir()
    remember_run(Path("runs/failed"))
    assert latest_run() == Path("runs/failed")


def test_a_run_elsewhere_counts_only_for_the_folder_that_started_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    old_run("runs/finished", 2)
    elsewhere = old_run(str(tmp_path / "far" / "away"), 1)
    remember_run(elsewhere)
    assert latest_run() == elsewhere
    monkeypatch.chdir(tmp_path)
    with pytest.raises(FailedError):
        latest_run()


@pytest.mark.parametrize(("newer", "reason"), [(Path("gone"), "deleted"), (None, "no recording")])
def test_no_older_run_replaces_one_without_a_recording(newer: Path | None, reason: str) -> None:
    old_run("runs/the first", 1)
    remember_run(newer)
    with pytest.raises(FailedError, match=f"{reason}.*'runs/the first'$") as caught:
        latest_run()
    assert caught.value.code == ExitCode.BAD_INPUT


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    ["run paper --set typo=1", "run paper --out runs/finished", "paper --typo", "plant typo"],
)
def test_a_rejected_command_is_the_latest_run_until_the_next(line: str, tmp_path: Path) -> None:
    old_run("runs/finished", 2)
    remember_run(elsewhere := old_run(str(tmp_path / "elsewhere"), 1))
    assert decmesh(*line.split()).returncode in (2, 6)
    replay = decmesh("replay")
    assert replay.returncode == ExitCode.BAD_INPUT
    assert f"decmesh {line.split(maxsplit=1)[0]} was rejected" in replay.stderr
    assert str(elsewhere) in replay.stderr
    remember_run(elsewhere)
    assert latest_run() == elsewhere


@pytest.mark.slow
def test_each_command_names_the_run_and_keeps_its_json_clean() -> None:
    old_run("runs/older", 1)
    assert decmesh("run", "paper", "--twin", "--duration", "20ms", "--out", "a/b").returncode == 0
    for command in ("replay", "export", "log", "report"):
        process = decmesh(command, "--json")
        assert process.returncode == 0, process.stderr
        assert "using the latest run: a/b\n" in process.stderr
        json.loads(process.stdout)
