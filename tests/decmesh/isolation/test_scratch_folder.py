"""Tests that a repeat reads what the run could, and leaves the user's folder as it was."""

import ctypes
import os
import subprocess
import tempfile
from pathlib import Path

import pytest

from decmesh.isolation import folder_mirror, forks
from decmesh.isolation.folder_mirror import original_path
from decmesh.isolation.scratch_folder import (
    PREFIX,
    call_in_scratch_folder,
    shared_scratch_folder,
)
from protocol.process.line_process import START_FOLDER, LineProcess
from tests.decmesh.emulation import needs_linux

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


def test_a_folder_that_is_added_during_the_repeat_is_copied_too(folder, tmp_path, monkeypatch):
    def work():
        return subprocess.check_output(["/bin/sh", "-c", SCRIPT], cwd=START_FOLDER.get()(folder))

    monkeypatch.chdir(tempfile.mkdtemp(dir=tmp_path))
    assert call_in_scratch_folder(work, 60) == (b"0\n1\n2\n3\n4\n", None)
    assert_unchanged(folder)


def test_files_and_folders_keep_their_times():
    paths = [Path(name) for name in ("..", ".", "logs", "logs/log")]
    for time_s, path in enumerate(paths):
        os.utime(path, (time_s, time_s))
    times_s, _ = call_in_scratch_folder(lambda: [path.stat().st_mtime for path in paths], 60)
    assert times_s == [0, 1, 2, 3]


def test_a_search_below_runs_finds_all_but_recordings():
    for name in ("training/1/gains.json", "fall/run.mcap", "paper/central/run.mcap"):
        Path("runs", name).parent.mkdir(parents=True)
        Path("runs", name).touch()
    found, _ = call_in_scratch_folder(lambda: [path.name for path in Path("runs").rglob("*.*")], 60)
    assert found == ["gains.json"]


def test_checkpoints_below_runs_leave_the_bound_to_a_log(monkeypatch):
    for file in (Path("runs/training/checkpoint"), Path("logs/left/knee/log")):
        file.parent.mkdir(parents=True)
        file.write_bytes(bytes(100))
    monkeypatch.setattr(folder_mirror, "BYTES_MAX", 150)
    assert "copy of checkpoint," in call_in_scratch_folder(program, 60)[1]


@needs_linux("inotify")
def test_no_original_is_opened_for_writing(folder):
    def work():
        with (folder / "logs/log").open("a") as log:
            return log.write("2")

    libc, in_close_write = ctypes.CDLL(None), 8
    with os.fdopen(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
        assert libc.inotify_add_watch(events.fileno(), b"logs/log", in_close_write) > 0
        assert call_in_scratch_folder(work, 60) == (1, None)
        assert events.read(1024) is None
        work()
        assert events.read(1024)


@pytest.mark.parametrize(
    ("change", "copies"),
    [("echo 2 >logs/log", 1), ("echo 2 >logs/new", 3), ("rm logs/log", 3), ("mv logs old", 3)],
)
def test_calls_that_share_a_copy_do_not_see_each_other(folder, change, copies):
    def work():
        return subprocess.check_output(["/bin/sh", "-c", f"cat logs/*; {change}"]), Path.cwd()

    with shared_scratch_folder([folder]):
        results = [call_in_scratch_folder(work, 60)[0] for _ in range(3)]
    assert [output for output, _ in results] == [b"1\n"] * 3
    assert len({place for _, place in results}) == copies
    assert_unchanged(folder)
