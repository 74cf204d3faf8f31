"""The files that custom code opens are complete after each call, and the code notices nothing."""

import builtins
import errno
import gzip
import io
import logging
import os
import resource
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from module_agent.custom.board_modules import BoardModules, call_boards
from module_agent.custom.full_disk import full_disk_of_custom_code

OPENERS = {
    "open": lambda path: open(path, "w"),  # noqa: PTH123, SIM115 - as users do
    "pathlib": lambda path: path.open("a+"),
    "descriptor": lambda path: os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT), "w"),
    "tempfile": lambda path: tempfile.NamedTemporaryFile("w", dir=path.parent),  # noqa: SIM115
    "logging": lambda path: logging.FileHandler(path).stream,
}


@pytest.mark.parametrize("opener", OPENERS.values(), ids=OPENERS)
def test_a_file_is_flushed_after_a_later_call(tmp_path, opener):
    board, originals = BoardModules(), (builtins.open, io.open)
    with board.call(opener, tmp_path / "log") as file:
        board.call(file.write, "row")
        assert [each.read_text() for each in tmp_path.iterdir()] == ["row"]
    assert board.call(len, "after the close") == 15
    assert (builtins.open, io.open) == originals


def test_within_a_block_each_call_flushes_only_the_files_of_its_board(tmp_path):
    board, own, other = BoardModules(), tmp_path / "own", tmp_path / "other"

    def contents():
        with board.call(own.open, "w") as log, other.open("w") as callers:
            board.call(lambda: (log.write("row"), callers.write("row")))
            return own.read_text(), other.read_text()

    assert call_boards(contents) == ("row", "")


def test_a_failing_call_keeps_its_rows_and_its_exception(tmp_path):
    board = BoardModules()
    with board.call((tmp_path / "log").open, "w") as file:
        with pytest.raises(ZeroDivisionError):
            board.call(lambda: file.write("row") / 0)
        assert (tmp_path / "log").read_text() == "row"


def test_a_compressed_file_has_the_same_bytes_as_elsewhere(tmp_path):
    board, contents = BoardModules(), []
    for call in (board.call, lambda function, *arguments: function(*arguments)):
        with call(lambda: gzip.GzipFile(tmp_path / "log.gz", "wb", mtime=0)) as file:
            for _ in range(20):
                call(file.write, b"row\n")
        contents.append((tmp_path / "log.gz").read_bytes())
    assert contents[0] == contents[1]


def test_a_closed_pipe_fails_no_call():
    board, (reader, writer) = BoardModules(), os.pipe()
    os.close(reader)
    file = board.call(os.fdopen, writer, "w")
    assert board.call(file.write, "row") == 3
    with pytest.raises(BrokenPipeError):
        file.close()


def test_a_full_disk_is_reported_after_the_other_files_are_flushed(tmp_path):
    board, limits = BoardModules(), resource.getrlimit(resource.RLIMIT_FSIZE)
    large, small = (board.call((tmp_path / name).open, "w") for name in ("large", "small"))
    with large, small:
        resource.setrlimit(resource.RLIMIT_FSIZE, (10, limits[1]))
        try:
            with pytest.raises(OSError, match="large") as caught:
                board.call(lambda: (large.write("x" * 20), small.write("row")))
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, limits)
        assert (tmp_path / "small").read_text() == "row"
    assert full_disk_of_custom_code(caught.value).errno == errno.EFBIG


def test_the_file_of_another_thread_is_left_alone(tmp_path):
    board = BoardModules()
    with ThreadPoolExecutor(1) as script:
        file = board.call(lambda: script.submit((tmp_path / "log").open, "w").result())
    with file:
        board.call(file.write, "row")
        assert (tmp_path / "log").read_text() == ""


@pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")
def test_a_fork_that_returns_from_a_call_repeats_no_row(tmp_path):
    board, parent = BoardModules(), os.getpid()
    with board.call((tmp_path / "log").open, "w") as file:
        try:
            child = board.call(lambda: file.write("row") and os.fork())
        finally:
            if os.getpid() != parent:
                os._exit(0)
        os.waitpid(child, 0)
    assert (tmp_path / "log").read_text() == "row"


def test_a_library_that_kept_open_serves_the_running_board(tmp_path):
    library = BoardModules().call(lambda: type("Library", (), {"opener": open}))()
    board = BoardModules()
    with board.call(library.opener, tmp_path / "log", "w") as file:
        board.call(file.write, "row")
        assert Path(file.name).read_text() == "row"
