"""Tests that code which runs again leaves the files of its first run intact, and still works."""

import gzip
import logging
import os
import shutil
import sqlite3
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

import numpy as np
import pytest

from decmesh.user_files.protected_files import protected_files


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


def unlinked(link, target):
    link.unlink(missing_ok=True)
    link.symlink_to(target)


def removed_if_present(link, target):
    if os.path.lexists(link):
        os.remove(os.fsencode(link))  # noqa: PTH107
    link.symlink_to(target)


def unlinked_if_link(link, target):
    if link.is_symlink():
        link.unlink()
    link.symlink_to(target)


def swapped(link, target):
    Path("next").symlink_to(target)
    Path("next").replace(link)


def rotated(link, target):
    if link.is_symlink():
        link.rename("previous")
    link.symlink_to(target)


def in_cleared_folder(link, target):
    shutil.rmtree(link.parent)
    link.parent.mkdir()
    link.symlink_to(target)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["same file", "new file", "dangling", "folder"])
@pytest.mark.parametrize(
    "renew", [unlinked, removed_if_present, unlinked_if_link, swapped, rotated, in_cleared_folder]
)
def test_a_symbolic_link_can_be_renewed(tmp_path, monkeypatch, renew, kind):
    def start(run):
        target = tmp_path / ("log" if kind == "same file" else f"log{run}")
        if kind == "folder":
            target.mkdir()
        elif kind != "dangling":
            target.write_bytes(b"start")
        renew(link, target)
        assert link.readlink() == target
        (link / "log" if kind == "folder" else link).write_bytes(bytes(run))
        file = target / "log" if kind == "folder" else target
        assert file.read_bytes() == bytes(run)
        return file

    monkeypatch.chdir(tmp_path)
    link = Path("links/latest")
    link.parent.mkdir()
    first = start(1)
    with protected_files():
        start(2)
        assert first.exists()
    assert first.read_bytes() == bytes(1)
    assert link.is_symlink()


@pytest.mark.slow
def test_a_symbolic_link_does_not_replace_a_file_of_the_first_run(tmp_path):
    (tmp_path / "log").write_bytes(b"first")
    with protected_files():
        (tmp_path / "next").symlink_to(tmp_path / "other")
        (tmp_path / "next").replace(tmp_path / "log")
    assert contents(tmp_path) == {tmp_path / "log": b"first"}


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


def test_a_program_reads_a_named_temporary_file_that_is_opened_again(tmp_path):
    with protected_files(), tempfile.NamedTemporaryFile(dir=tmp_path) as file:
        Path(file.name).write_bytes(b"gain")
        assert subprocess.check_output(["cat", file.name]) == b"gain"
    assert not any(tmp_path.iterdir())


@pytest.mark.parametrize(
    "opener",
    [
        os.open,
        lambda path, flags: os.open(path, flags, 0o600),
        lambda _, flags: os.open("log", flags),
    ],
    ids=["kept", "redirected", "own-path"],
)
def test_a_custom_opener_writes_to_the_copy(tmp_path, monkeypatch, opener):
    monkeypatch.chdir(tmp_path)
    Path("log").write_bytes(b"1")
    with protected_files():
        with open("log", "ab", opener=opener) as file:
            file.write(b"2")
        assert Path("log").read_bytes() == b"12"
    assert Path("log").read_bytes() == b"1"


def test_a_removed_file_is_found_after_a_program_has_built_it_again(tmp_path):
    built = tmp_path / "gains"
    built.write_bytes(b"old")
    os.utime(built, (0, 0))
    with protected_files():
        built.unlink()
        assert not built.exists()
        subprocess.run(["/bin/sh", "-c", "printf new > gains"], cwd=tmp_path, check=True)
        assert built.read_bytes() == b"new"
        built.unlink()
        assert not built.exists()
    assert built.read_bytes() == b"new"
