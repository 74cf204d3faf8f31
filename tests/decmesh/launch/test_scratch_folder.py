"""Tests that a repeat reads what the run could, and leaves the user's folder as it was."""

import os
import subprocess
import tempfile
from pathlib import Path

import pytest

from decmesh.launch import folder_mirror, forks
from decmesh.launch.scratch_folder import PREFIX, call_in_scratch_folder, original_path
from protocol.process.line_process import LineProcess

pytestmark = pytest.mark.slow
SCRIPT = "echo 2 >>logs/log; echo 3 >>link; echo 4 >new; cat ../data logs/log new"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    folder = tmp_path / "robot"
    (folder / "logs").mkdir(parents=True)
    (folder / "logs/log").write_text("1\n")
    (folder / "link").symlink_to(folder / "logs/log")
    os.mkfifo(folder / "fifo")
    (tmp_path / "data").write_text("0\n")
    monkeypatch.chdir(folder)
    monkeypatch.setattr(tempfile, "tempdir", tempfile.mkdtemp(dir=tmp_path))
    return folder


def program():
    return subprocess.check_output(["/bin/sh", "-c", SCRIPT], text=True).split()


def assert_unchanged(folder):
    assert sorted(path.name for path in folder.iterdir()) == ["fifo", "link", "logs"]
    assert (folder / "logs/log").read_text() == "1\n"
    assert not list(Path(tempfile.gettempdir()).iterdir())


@pytest.mark.parametrize("is_forked", [True, False])
def test_a_program_changes_only_copies(folder, monkeypatch, is_forked):
    if not is_forked:
        monkeypatch.setattr(forks, "can_fork", lambda: False)
    assert call_in_scratch_folder(program, 60) == (list("01234"), None)
    assert Path.cwd() == folder
    assert_unchanged(folder)


def test_a_json_program_starts_in_the_mirror_of_its_own_folder(folder, monkeypatch):
    def work():
        process = LineProcess(["/bin/sh", "-c", f"echo $({SCRIPT}); read _"], folder)
        try:
            output = process._process.stdout
            os.set_blocking(output.fileno(), True)
            return output.readline().decode().split()
        finally:
            process.stop()

    monkeypatch.chdir(folder / "logs")
    assert call_in_scratch_folder(work, 60) == (list("01234"), None)
    assert_unchanged(folder)


@pytest.mark.parametrize("bound", ["COPIES_MAX", "BYTES_MAX", "ENTRIES_MAX"])
def test_beyond_a_bound_all_is_readable_and_there_is_a_note(monkeypatch, bound):
    monkeypatch.setattr(folder_mirror, bound, 0)
    output, note = call_in_scratch_folder(program, 60)
    assert output == list("01234")
    assert "no scratch copy of" in note


def test_a_copy_is_traced_to_its_original(folder):
    found, _ = call_in_scratch_folder(lambda: original_path(Path("logs/log").resolve()), 60)
    assert found == folder / "logs/log"


def test_the_folder_of_a_killed_command_is_removed(folder):
    os.utime(tempfile.mkdtemp(prefix=PREFIX), (0, 0))
    call_in_scratch_folder(program, 60)
    assert_unchanged(folder)
