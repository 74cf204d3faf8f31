"""Every operating system error becomes one line and an exit code."""

import errno
import os
import resource
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from protocol.process.exit_codes import ExitCode
from protocol.process.os_errors import allow_descriptors, classify_system_error
from protocol.process.streams import OutputError, child_environment
from tests.decmesh.emulation import needs_linux

PROCESS = """
import sys
from protocol.process.os_errors import run_main
from protocol.process.streams import write_utf8

def main():
    {body}
    return {code}

run_main(main, output_is_result={result})
"""
ROOT = Path(__file__).parents[3]


def command(body: str, *, code: int = 3, result: bool = True) -> list[str]:
    return [sys.executable, "-c", PROCESS.format(body=body, code=code, result=result)]


def shell(script: str, body: str, *, result: bool = True) -> subprocess.CompletedProcess[str]:
    """Run a shell script in which `"$@"` starts a process that executes `body`."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    return subprocess.run(
        ["/bin/bash", "-o", "pipefail", "-c", script, "-", *command(body, result=result)],
        capture_output=True,
        encoding="utf-8",
        env=environment,
        check=False,
    )


@pytest.mark.parametrize(
    ("error", "code", "message"),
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
        (type("PanicException", (BaseException,), {})("no"), ExitCode.UNFIT, "Zenoh"),
        (OutputError(errno.ENOSPC, "No space left"), ExitCode.NO_OUTPUT, "standard output: No"),
        (socket.gaierror(-2, "Name not known"), ExitCode.NO_NETWORK, "Name not known"),
        (OSError(errno.EADDRNOTAVAIL, "Cannot assign"), ExitCode.NO_NETWORK, "Cannot assign"),
        (ConnectionRefusedError(errno.ECONNREFUSED, "refused"), ExitCode.NO_NETWORK, "refused"),
    ],
)
def test_system_error_maps_to_one_line_and_an_exit_code(
    error: BaseException, code: ExitCode, message: str
) -> None:
    classified = classify_system_error(error)
    assert classified is not None
    assert classified[0] == code
    assert message in classified[1]
    assert len(classified[1].splitlines()) == 1


@pytest.mark.parametrize("error", [RuntimeError("of ours"), ValueError(), AssertionError()])
def test_other_errors_keep_their_traceback(error: Exception) -> None:
    assert classify_system_error(error) is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("script", "body", "code", "message"),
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
    script: str, body: str, code: int, message: str
) -> None:
    if "/dev/full" in script and sys.platform != "linux":
        pytest.skip("needs Linux for /dev/full")
    finished = shell(script, body)
    assert finished.returncode == code
    assert message in finished.stderr
    assert len(finished.stderr.splitlines()) == bool(message)
    assert finished.stdout == ""


@needs_linux("/dev/full")
def test_write_error_is_ignored_if_output_is_not_the_result() -> None:
    finished = shell('"$@" >/dev/full', "print('said by a controller')", result=False)
    assert (finished.returncode, finished.stderr) == (3, "")


@pytest.mark.parametrize(
    ("encoding", "expected"),
    [
        ("ascii", "a ? ?\n"),
        ("latin-1", "a ? ?\n"),
        ("utf-8", "a \u2014 ?\n"),
        ("ascii:backslashreplace", "a \\u2014 \\udcff\n"),
    ],
)
def test_unencodable_character_is_replaced(encoding: str, expected: str) -> None:
    """This includes a lone surrogate, as in a file name that is not UTF-8."""
    finished = shell(f'PYTHONIOENCODING={encoding} "$@"', "print('a \\u2014 \\udcff')")
    assert (finished.returncode, finished.stdout, finished.stderr) == (3, expected, "")


def test_json_is_utf8_in_any_terminal_encoding() -> None:
    finished = shell('PYTHONIOENCODING=ascii "$@"', "write_utf8(); print('\\u2014')")
    assert (finished.returncode, finished.stdout) == (3, "\u2014\n")


def test_child_writes_utf8_regardless_of_parent_encoding(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONIOENCODING", "ascii")
    finished = subprocess.run(
        command("print('\\u2014')"),
        env=child_environment(PYTHONPATH=str(ROOT)),
        capture_output=True,
        check=False,
    )
    assert finished.stdout == "\u2014\n".encode()


def test_closed_standard_descriptor_is_not_reused() -> None:
    """Otherwise a library's standard output could end up in a recording."""
    finished = shell('"$@" >&- 2>&-', "open('/dev/null').fileno() > 2 or sys.exit(1)")
    assert finished.returncode == 3


MISBEHAVING_CONTROLLER = """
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
RUN_WITH_HARD_EXIT = (
    "from protocol.process.os_errors import run_main_with_hard_exit; run_main_with_hard_exit(main)"
)


@pytest.mark.parametrize(
    ("extra_code", "code", "error"),
    [("pass", 3, "on the way\n"), ("raise ValueError('of ours')", 1, "ValueError: of ours\n")],
)
def test_misbehaving_controller_does_not_block_the_exit(
    extra_code: str, code: int, error: str
) -> None:
    """The controller starts a thread, registers an exit handler and closes a stream."""
    process = command(MISBEHAVING_CONTROLLER.format(more=extra_code), result=False)
    process[-1] = process[-1].replace("run_main(main, output_is_result=False)", RUN_WITH_HARD_EXIT)
    finished = subprocess.run(
        process,
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert (finished.returncode, finished.stdout) == (code, "still here\n")
    assert finished.stderr.endswith(error)
    assert "ZeroDivisionError" not in finished.stderr


def test_reserving_stdout_redirects_other_output_to_stderr() -> None:
    body = "from protocol.process.streams import reserve_stdout\n    own = reserve_stdout()\n"
    body += "    print('theirs'); import os; os.system('echo program'); print('ours', file=own)"
    finished = shell('"$@"', body)
    assert (finished.stdout, sorted(finished.stderr.split())) == ("ours\n", ["program", "theirs"])


def test_descriptor_limit_is_raised_up_to_the_hard_limit() -> None:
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
