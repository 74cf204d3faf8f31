"""The commands on recordings default to the latest run, and never pass over one silently."""

import json
import os
from pathlib import Path

import pytest

from decmesh.cli.options.latest_run import latest_run, remember_run
from decmesh.failure import FailedError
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
def test_a_newer_run_without_a_recording_is_named(
    newer: Path | None, reason: str, capsys: pytest.CaptureFixture[str]
) -> None:
    finished = old_run("runs/finished", 1)
    remember_run(newer)
    assert latest_run() == finished
    assert reason in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    ["run paper --set typo=1", "run paper --out runs/finished", "paper --typo", "plant typo"],
)
def test_a_rejected_command_is_named_until_the_next_run(
    line: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    old_run("runs/finished", 2)
    remember_run(elsewhere := old_run(str(tmp_path / "elsewhere"), 1))
    assert decmesh(*line.split()).returncode in (2, 6)
    assert latest_run() == elsewhere
    message = capsys.readouterr().err
    assert f"decmesh {line.split(maxsplit=1)[0]}, which was rejected" in message
    assert "using the run before it" in message
    remember_run(elsewhere)
    assert latest_run() == elsewhere
    assert "skipping" not in capsys.readouterr().err


@pytest.mark.slow
def test_each_command_names_the_run_and_keeps_its_json_clean() -> None:
    old_run("runs/older", 1)
    assert decmesh("run", "paper", "--twin", "--duration", "20ms", "--out", "a/b").returncode == 0
    for command in ("replay", "export", "log", "report"):
        process = decmesh(command, "--json")
        assert process.returncode == 0, process.stderr
        assert "using the latest run: a/b\n" in process.stderr
        json.loads(process.stdout)
