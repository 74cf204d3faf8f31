"""Tests that code which runs again leaves the files of its first run intact, and still works."""

import gzip
import logging
import os
import shutil
import sqlite3
import tempfile
from contextlib import closing
from pathlib import Path

import numpy as np
import pytest

from decmesh.launch.protected_files import protected_files


def written(run):
    with open("log", "w", encoding="utf-8") as file:  # noqa: PTH123
        file.write(str(run))
    assert file.name == "log"
    return Path("log").read_text(encoding="utf-8") == str(run)


def appended(run):
    with Path("log").absolute().open("a", encoding="utf-8") as file:
        file.write(str(run))
    return Path("log").read_text(encoding="utf-8") == "12"[:run]


def replaced(run):
    Path("new").write_bytes(bytes(run))
    Path("new").replace("log")
    return Path("log").stat().st_size == run and not Path("new").exists()


def removed(run):
    Path("log").unlink(missing_ok=True)
    was_removed = not Path("log").exists()
    with Path("log").open("xb") as file:
        file.write(bytes(run))
    return was_removed


def in_new_folder(run):
    shutil.rmtree("logs", ignore_errors=True)
    Path("logs").mkdir()
    return Path("logs/log").write_bytes(bytes(run))


def through_link(run):
    if run == 1:
        Path("link").symlink_to("log")
    return Path("link").write_bytes(bytes(run))


def with_numpy(run):
    np.savetxt("log.csv", [run])
    np.save("log.npy", [run])
    np.savez("log.npz", [run])
    return np.loadtxt("log.csv") == np.load("log.npy")[0] == run


def compressed(run):
    with gzip.open("log.gz", "wb") as file:
        return file.write(bytes(run))


def logged(run):
    with closing(logging.FileHandler("log", "w")) as handler:
        return handler.handle(logging.makeLogRecord({"msg": run}))


def in_database(run):
    with closing(sqlite3.connect("log.db")) as database, database:
        database.execute("create table if not exists log (run)")
        database.execute("insert into log values (?)", [run])
        return len(database.execute("select * from log").fetchall()) == run


def when_freed(run):
    class Controller:
        def __del__(self):
            Path("log").write_bytes(bytes(run))

    controller = Controller()
    controller.cycle = controller
    return True


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.slow
@pytest.mark.parametrize(
    "write",
    [
        *(written, appended, replaced, removed, in_new_folder, through_link),
        *(with_numpy, compressed, logged, in_database, when_freed),
    ],
)
def test_the_files_of_the_first_run_stay(tmp_path, monkeypatch, write):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tempfile, "tempdir", tempfile.mkdtemp(dir=tmp_path))
    functions = open, os.open, os.stat
    assert write(1)
    with protected_files():
        before = contents(tmp_path)
        assert write(2)
    assert before
    assert contents(tmp_path) == before
    assert (open, os.open, os.stat) == functions


@pytest.mark.slow
def test_a_log_handler_of_the_first_run_writes_nothing(tmp_path):
    with closing(logging.FileHandler(tmp_path / "log")) as handler:
        with protected_files():
            handler.handle(logging.makeLogRecord({"msg": "during"}))
        handler.handle(logging.makeLogRecord({"msg": "after"}))
    assert (tmp_path / "log").read_bytes() == b"after\n"


@pytest.mark.slow
def test_new_files_and_folders_are_real(tmp_path):
    with protected_files():
        for text in ("first", "second"):
            (tmp_path / "new").write_text(text, encoding="utf-8")
        with tempfile.TemporaryDirectory(dir=tmp_path) as folder:
            Path(folder, "file").touch()
    assert list(tmp_path.iterdir()) == [tmp_path / "new"]
    assert contents(tmp_path) == {tmp_path / "new": b"second"}
