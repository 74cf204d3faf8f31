"""The outer edge: whatever the system refuses is one line and a code, for every call to it."""

import errno
import os
import resource
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from protocol.process.exit_codes import ExitCode
from protocol.process.os_errors import allow_descriptors, system_trouble
from protocol.process.streams import OutputError, child_environment

PROCESS = """
import sys
from protocol.process.os_errors import run_at_edge
from protocol.process.streams import write_utf8

def main():
    {body}
    return {code}

run_at_edge(main, output_is_result={result})
"""
ROOT = Path(__file__).parents[3]


def command(body: str, *, code: int = 3, result: bool = True) -> list[str]:
    return [sys.executable, "-c", PROCESS.format(body=body, code=code, result=result)]


def shell(words: str, body: str, *, result: bool = True) -> subprocess.CompletedProcess[str]:
    """Run a process of ours, `"$@"`, as these words of a shell say."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    return subprocess.run(
        ["/bin/bash", "-o", "pipefail", "-c", words, "-", *command(body, result=result)],
        capture_output=True,
        encoding="utf-8",
        env=environment,
        check=False,
    )


@pytest.mark.parametrize(
    ("error", "code", "says"),
    [
        (OSError(errno.EMFILE, "Too many open files"), ExitCode.UNFIT, "ulimit -n"),
        (OSError(errno.ENFILE, "File table overflow"), ExitCode.UNFIT, "open files"),
        (OSError(errno.EAGAIN, "Try again"), ExitCode.UNFIT, "ulimit -u"),
        (OSError(errno.ENOMEM, "Cannot allocate memory"), ExitCode.UNFIT, "memory"),
        (OSError(errno.ENOLCK, "No locks available"), ExitCode.UNFIT, "XDG_RUNTIME_DIR"),
        (MemoryError(), ExitCode.UNFIT, "memory"),
        (RuntimeError("can't start new thread"), ExitCode.UNFIT, "ulimit -u"),
        (PermissionError(errno.EACCES, "no access", "a/b"), ExitCode.UNFIT, "a/b: no access"),
        (FileNotFoundError(errno.ENOENT, "is not there", "c"), ExitCode.UNFIT, "c: is not there"),
        (NotADirectoryError(errno.ENOTDIR, "no folder", "d"), ExitCode.UNFIT, "d: no folder"),
        (OSError(errno.ENOSPC, "No space left", "e"), ExitCode.NO_OUTPUT, "e: No space left"),
        (OSError(errno.EROFS, "Read-only", "f"), ExitCode.NO_OUTPUT, "f: Read-only"),
        (OSError(errno.EDQUOT, "Quota exceeded", "g"), ExitCode.NO_OUTPUT, "g: Quota exceeded"),
        (OSError(errno.EIO, "I/O error"), ExitCode.NO_OUTPUT, "a file: I/O error"),
        (OSError(errno.ENAMETOOLONG, "name too long", "h"), ExitCode.BAD_INPUT, "h: name too"),
        (OSError(errno.ELOOP, "many links", "i"), ExitCode.BAD_INPUT, "i: many links"),
        (RuntimeError("Symlink loop from 'j'"), ExitCode.BAD_INPUT, "link loop"),
        (type("PanicException", (BaseException,), {})("no"), ExitCode.UNFIT, "Zenoh"),
        (OutputError(errno.ENOSPC, "No space left"), ExitCode.NO_OUTPUT, "standard output: No"),
        (socket.gaierror(-2, "Name not known"), ExitCode.NO_NETWORK, "Name not known"),
        (OSError(errno.EADDRNOTAVAIL, "Cannot assign"), ExitCode.NO_NETWORK, "Cannot assign"),
        (ConnectionRefusedError(errno.ECONNREFUSED, "refused"), ExitCode.NO_NETWORK, "refused"),
    ],
)
def test_what_the_system_refuses_is_a_line_and_a_code(
    error: BaseException, code: ExitCode, says: str
) -> None:
    found = system_trouble(error)
    assert found is not None
    assert found[0] == code
    assert says in found[1]
    assert len(found[1].splitlines()) == 1


@pytest.mark.parametrize("error", [RuntimeError("of ours"), ValueError(), AssertionError()])
def test_what_the_system_did_not_refuse_keeps_its_traceback(error: Exception) -> None:
    assert system_trouble(error) is None


@pytest.mark.parametrize(
    ("words", "body", "code", "says"),
    [
        ('"$@" >/dev/full', "print('result')", 6, "cannot write to standard output: No space left"),
        ('"$@" 2>/dev/full', "print('way', file=sys.stderr)", 3, ""),
        ('"$@" >&-', "print('result')", 3, ""),
        ('"$@" 2>&-', "print('way', file=sys.stderr)", 3, ""),
        ('"$@" | head -n 1 >/dev/null', "print('line\\n' * 10**6)", 3, ""),
        ('ulimit -n 16; "$@"', "pass", 9, "ulimit -n"),
        ('D=$(mktemp -d); cd $D; rmdir $D; "$@"', "pass", 9, "the working folder"),
        ('"$@"', "open('/proc/none/x', 'w')", 9, "cannot use /proc/none/x: No such file"),
        ('"$@"', "sys.exit(5)", 5, ""),
    ],
)
def test_a_process_ends_with_its_code_and_at_most_one_line(
    words: str, body: str, code: int, says: str
) -> None:
    ended = shell(words, body)
    assert ended.returncode == code
    assert says in ended.stderr
    assert len(ended.stderr.splitlines()) == bool(says)
    assert ended.stdout == ""


def test_what_boards_and_plant_print_is_no_result_and_ends_nothing() -> None:
    ended = shell('"$@" >/dev/full', "print('said by a controller')", result=False)
    assert (ended.returncode, ended.stderr) == (3, "")


@pytest.mark.parametrize(
    ("encoding", "shown"),
    [
        ("ascii", "a ? ?\n"),
        ("latin-1", "a ? ?\n"),
        ("utf-8", "a \u2014 ?\n"),
        ("ascii:backslashreplace", "a \\u2014 \\udcff\n"),
    ],
)
def test_a_character_that_the_encoding_lacks_is_shown_as_another(encoding: str, shown: str) -> None:
    """Also half of one, as in a file name that is not UTF-8."""
    ended = shell(f'PYTHONIOENCODING={encoding} "$@"', "print('a \\u2014 \\udcff')")
    assert (ended.returncode, ended.stdout, ended.stderr) == (3, shown, "")


def test_json_is_utf8_whatever_the_terminal_is() -> None:
    ended = shell('PYTHONIOENCODING=ascii "$@"', "write_utf8(); print('\\u2014')")
    assert (ended.returncode, ended.stdout) == (3, "\u2014\n")


def test_a_child_writes_utf8_whatever_its_parent_was_told(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONIOENCODING", "ascii")
    ended = subprocess.run(
        command("print('\\u2014')"),
        env=child_environment(PYTHONPATH=str(ROOT)),
        capture_output=True,
        check=False,
    )
    assert ended.stdout == "\u2014\n".encode()


def test_a_closed_descriptor_is_given_to_no_other_file() -> None:
    """Else what a library writes to standard output would be written into a recording."""
    ended = shell('"$@" >&- 2>&-', "open('/dev/null').fileno() > 2 or sys.exit(1)")
    assert ended.returncode == 3


RUDE = """
    import atexit, os, threading, time
    threading.Thread(target=lambda: time.sleep(600)).start()
    atexit.register(lambda: 1 / 0)
    sys.stdout.close()
    os.close(1)
    os.chdir("/")
    print("still", "here")
    print("on the way", file=sys.stderr)
    {more}
"""
RUN_AMONG = (
    "from protocol.process.os_errors import run_among_controllers; run_among_controllers(main)"
)


@pytest.mark.parametrize(
    ("more", "code", "error"),
    [("pass", 3, "on the way\n"), ("raise ValueError('of ours')", 1, "ValueError: of ours\n")],
)
def test_what_a_controller_does_to_its_process_does_not_keep_it_from_ending(
    more: str, code: int, error: str
) -> None:
    """Neither its threads, nor what it has registered for the end, nor a stream that it closes."""
    process = command(RUDE.format(more=more), result=False)
    process[-1] = process[-1].replace("run_at_edge(main, output_is_result=False)", RUN_AMONG)
    ended = subprocess.run(
        process,
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert (ended.returncode, ended.stdout) == (code, "still here\n")
    assert ended.stderr.endswith(error)
    assert "ZeroDivisionError" not in ended.stderr


def test_what_is_printed_beside_a_process_own_words_goes_to_standard_error() -> None:
    body = "from protocol.process.streams import output_apart\n    own = output_apart()\n"
    body += "    print('theirs'); import os; os.system('echo program'); print('ours', file=own)"
    ended = shell('"$@"', body)
    assert (ended.stdout, sorted(ended.stderr.split())) == ("ours\n", ["program", "theirs"])


def test_descriptors_are_allowed_as_far_as_the_system_lets_us() -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (64, hard))
        allow_descriptors(32)
        assert resource.getrlimit(resource.RLIMIT_NOFILE)[0] == 64
        allow_descriptors(96)
        assert resource.getrlimit(resource.RLIMIT_NOFILE) == (96, hard)
        if hard != resource.RLIM_INFINITY:
            with pytest.raises(OSError, match=str(hard + 1)):
                allow_descriptors(hard + 1)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
